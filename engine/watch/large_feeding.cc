#include <algorithm>
#include <string>
#include <utility>

#include "base/format.h"
#include "base/host/memory_reserve.h"
#include "engine/watch/hub_impl.h"
#include "engine/watch/sieve.h"

// Feeds large revisions (large_revision.h) to watchers.
namespace strata::engine {
namespace {

// A change and its event, while their lists grow.
constexpr uint64_t kBytesPerChange = 512;

}  // namespace

StatusOr<ChangeList> WatchHubImpl::ReadChanges(ChangeRequest request, bool live,
                                               bool* sieved) {
  constexpr uint32_t kSurelyFit = 1 << 14;
  request.max_of_revision = kSurelyFit;
  StatusOr<ChangeList> list = !live && behind_reader_
                                  ? behind_reader_->Read(*store_, request)
                                  : store_->ReadChanges(request);
  if (!list.ok() || list->next_sub == 0) return list;
  const Revision revision = list->next;
  if (revision > request.from) {
    std::erase_if(list->changes, [revision](const Change& change) {
      return change.id.main == revision;
    });
    return list;
  }
  const uint64_t most =
      std::min<uint64_t>(large_events_.Limit() / kBytesPerChange, UINT32_MAX);
  request.end = revision + 1;
  uint64_t fit = kSurelyFit;
  for (list = ChangeList(); fit < most; list = ChangeList()) {
    const uint64_t more = std::min(4 * fit, most);
    if (!HasMemoryFor(more * kBytesPerChange)) break;
    fit = more;
    request.max_of_revision = static_cast<uint32_t>(fit);
    list = store_->ReadChanges(request);
    if (!list.ok() || list->next_sub == 0) return list;
  }
  *sieved = true;
  return ReadWatched(request, live, fit);
}

StatusOr<ChangeList> WatchHubImpl::ReadWatched(const ChangeRequest& request,
                                               bool live, uint64_t fit) {
  for (;;) {
    Sieve sieve;
    {
      const MutexLock lock(&mutex_);
      for (Watcher* watcher : WatchersOf(request.from, live)) {
        sieve.Add(watcher->interest->range());
        watcher->sieved[live ? 1 : 0] = request.from;
      }
    }
    StatusOr<ChangeList> list = sieve.Read(*store_, request, fit);
    if (sieve.too_wide().empty()) return list;
    Fed fed;
    {
      const MutexLock lock(&mutex_);
      std::vector<Watcher*> refused = WatchersOf(request.from, live);
      std::erase_if(refused, [&](const Watcher* watcher) {
        const KeyRange own = watcher->interest->range();
        return std::ranges::none_of(
            sieve.too_wide(), [&](const KeyRange& wide) {
              return wide.key == own.key && wide.end == own.end;
            });
      });
      RefuseTooLarge(refused,
                     Format("the changes of revision {} do not fit in memory; "
                            "watch fewer keys, or from a later revision",
                            request.from),
                     &fed);
    }
    Finish(&fed);
  }
}

std::vector<Watcher*> WatchHubImpl::WatchersOf(Revision revision,
                                               bool live) const {
  std::vector<Watcher*> watchers = Watchers();
  std::erase_if(watchers, [=](const Watcher* watcher) {
    return watcher->behind == live || watcher->next > revision;
  });
  return watchers;
}

bool WatchHubImpl::SievedForAll(Revision revision, bool live) const {
  return std::ranges::all_of(WatchersOf(revision, live),
                             [=](const Watcher* each) {
                               return each->sieved[live ? 1 : 0] == revision;
                             });
}

// Watchers come and go while the events are built, so they are matched again
// afterwards.
void WatchHubImpl::FeedLarge(std::unique_ptr<LargeRevision>* large) {
  if ((*large)->building()) {
    (*large)->BuildSome(*store_);
    if ((*large)->met_damage()) large_damage_ = true;
    return;
  }
  Fed fed;
  {
    const MutexLock lock(&mutex_);
    const bool live = (*large)->live();
    if ((*large)->sieved() && !SievedForAll((*large)->revision(), live)) {
      return large->reset();  // it is read again
    }
    const bool done = live ? DeliverNewLarge(large->get(), &fed)
                           : DeliverBehindLarge(large->get(), &fed);
    if (!done) return;
    TouchProgress(&fed);
  }
  large->reset();
  Finish(&fed);
}

bool WatchHubImpl::DeliverNewLarge(LargeRevision* large, Fed* fed) {
  if (watchers_ == 0 || fed_ + 1 != large->from()) return true;  // hub slept
  LargeDelivery delivery = large->Match(
      interests_, [](const Watcher& watcher) { return !watcher.behind; });
  if (large->building()) return false;
  fed_ = large->revision();
  std::erase_if(delivery.watchers, [this](Watcher* watcher) {
    mutex_.AssertHeld();
    return !KeepsUp(watcher, fed_);
  });
  Deliver(*large, std::move(delivery), /*header=*/fed_, fed);
  return true;
}

bool WatchHubImpl::DeliverBehindLarge(LargeRevision* large, Fed* fed) {
  const Revision next = large->revision() + 1;
  const std::vector<Watcher*> chosen = behind_.Choose(large->from(), next);
  for (Watcher* watcher : chosen) watcher->chosen = true;
  LargeDelivery delivery = large->Match(
      interests_, [](const Watcher& watcher) { return watcher.chosen; });
  for (Watcher* watcher : chosen) watcher->chosen = false;
  if (large->building()) return false;
  Advance(chosen, next, fed);
  Deliver(*large, std::move(delivery), /*header=*/store_->revision(), fed);
  return true;
}

void WatchHubImpl::Deliver(const LargeRevision& large, LargeDelivery delivery,
                           Revision header, Fed* fed) {
  const std::vector<Watcher*> takers = std::exchange(delivery.watchers, {});
  // Leaving the previous values out would claim that they were compacted.
  if (!delivery.refused.empty()) {
    RefuseTooLarge(delivery.refused,
                   Format("the previous values of revision {} do not fit in "
                          "memory; watch fewer keys, or without prev_kv",
                          large.revision()),
                   fed);
  }
  fed->prev_wanted = std::exchange(delivery.prev_wanted, {});
  if (takers.empty()) return;
  const uint64_t number = window_.AddLarge(
      std::make_shared<const LargeDelivery>(std::move(delivery)), large.bytes(),
      takers.size());
  window_.EndStep();
  for (Watcher* watcher : takers) {
    AddPending(watcher, number, large.revision(), large.live(), header, fed);
  }
}

void WatchHubImpl::RefuseTooLarge(const std::vector<Watcher*>& watchers,
                                  const std::string& why, Fed* fed) {
  if (watchers.empty()) return;
  const std::string reason = Format("etcdserver: too many requests ({})", why);
  logger_->Warn("canceled watchers",
                {{"watchers", watchers.size()}, {"reason", reason}});
  for (Watcher* watcher : watchers) {
    Stream* const stream = watcher->stream;
    Cancel(stream, watcher->id, reason);
    Touch(stream, fed);
  }
}

}  // namespace strata::engine
