#include <algorithm>
#include <iterator>
#include <string>
#include <unordered_set>
#include <utility>

#include "base/check.h"
#include "base/host/fault_domain.h"
#include "base/limits.h"
#include "base/memory.h"
#include "engine/watch/hub_impl.h"

// Feeds new changes to synced watchers, and past changes to watchers that are
// behind. Both are read a bounded number at a time, without the mutex.
namespace strata::engine {
namespace {

constexpr Revision kNoEnd(INT64_MAX);
// To notify more streams than this, first let the feeder's other tasks run.
constexpr int kMaxNotifiedInline = 16;
// One turn of a client notifies streams with about this many events in all.
constexpr size_t kTurnEvents = 256;
// A step ends at the first revision after it has given this many events to
// watchers, which bounds its time under the mutex.
constexpr uint64_t kMaxStepEvents = 1 << 19;
// Below both of these, watchers may wait for a burst (kBurstEvents).
constexpr uint64_t kFewPendingEvents = 64 << 10;
constexpr uint64_t kFewPrevBytes = 2 * limits::kWatchWindowBytes;
// A response costs as much as several events. So a step through the past takes
// more than the usual changes, up to kMaxStepFactor times as many, until its
// watchers average kEventsEach events.
constexpr uint64_t kUsualStep = 1000;
constexpr uint64_t kMaxStepFactor = 8;
constexpr uint64_t kEventsEach = 8;
// A step through the history is larger than the CPU cache, so each change is
// prefetched this many changes before it is matched.
constexpr size_t kAhead = 4;
// Watchers that are behind with more ranges than this, or longer ones, share a
// scan of all changes.
constexpr size_t kMaxCoveredRanges = 1024;
constexpr size_t kMaxCoveredBytes = 256 << 10;

// The CPU prefetches the rest of a larger value by itself.
void Prefetch(const Change& change) {
  PrefetchLines(change.kv.data(), std::min<size_t>(change.kv.size(), 512));
}

}  // namespace

void WatchHubImpl::Published() {
  // This call and Wake() both write awake_, one after the other, so either this
  // call sees that the hub is awake, or Wake() sees the change.
  bool awake = false;
  if (!awake_.compare_exchange_strong(awake, false)) Post();
}

void WatchHubImpl::Post() {
  if (posted_.exchange(true)) return;
  tasks_.Post([this] { Run(); });
}

void WatchHubImpl::Run() {
  posted_.store(false);
  // Posting lets the feeder's other tasks run in between.
  if (FeedNew()) Post();
  const Revision compacted = store_->compact_revision();
  const MutexLock lock(&mutex_);
  if (compacted > compacted_) NoticeCompaction(compacted);
  if (behind_.size() > 0) PostBehind();
}

// A separate task: the thread that publishes changes may feed them to watchers
// (Run), but must not be made to read past changes.
void WatchHubImpl::PostBehind() {
  if (posted_behind_.exchange(true)) return;
  tasks_.Post([this] { RunBehind(); });
}

void WatchHubImpl::RunBehind() {
  posted_behind_.store(false);
  if (FeedBehind()) PostBehind();
}

// --- new changes ---

// True if there may be more.
bool WatchHubImpl::FeedNew() {
  if (new_large_ != nullptr) {
    FeedLarge(&new_large_);
    return true;
  }
  ChangeRequest request{.end = kNoEnd, .held = true};
  {
    const MutexLock lock(&mutex_);
    if (watchers_ == 0) return false;
    request.from = fed_ + 1;
  }
  bool sieved = false;
  StatusOr<ChangeList> list = ReadChanges(request, /*live=*/true, &sieved);
  if (list.ok()) {
    new_large_ = LargeRevision::Take(&*list, request.from, /*live=*/true,
                                     sieved, &large_events_);
    if (new_large_ != nullptr) return true;
  }
  Fed fed;
  {
    const MutexLock lock(&mutex_);
    if (watchers_ == 0 || fed_ + 1 != request.from) return true;  // hub slept
    if (sieved && !SievedForAll(request.from, /*live=*/true)) return true;
    if (list.status().code() == Code::kOutOfRange) {
      LeaveBehind();
    } else if (!list.ok()) {
      RefuseDamaged(list.status(), Watchers(), &fed);
    } else {
      // Under the lock, so that no reader sees a half-added event.
      FaultDomain::Critical([&]() NO_THREAD_SAFETY_ANALYSIS {
        list->next = DeliverNew(*list, &fed);
      });
      window_.EndStep();
      fed_ = list->next - 1;
    }
    TouchProgress(&fed);
  }
  Finish(&fed);
  return list.ok() && list->next <= store_->revision();
}

// The store's content was replaced by one in which the next revision is
// compacted: all watchers are behind, and will get that error.
void WatchHubImpl::LeaveBehind() {
  const Revision lost = fed_ + 1;
  fed_ = store_->revision();
  for (Watcher* watcher : Watchers()) {
    if (watcher->behind || watcher->next > fed_) continue;
    watcher->next = std::max(watcher->next, lost);
    behind_.Add(watcher);
  }
}

Revision WatchHubImpl::DeliverNew(const ChangeList& list, Fed* fed) {
  const uint64_t too_many = pending_events_ + kMaxStepEvents;
  if (window_.size() == 0) prev_bytes_ = 0;
  Revision last;
  for (const Change& change : list.changes) {
    const Revision main = change.id.main;
    if (pending_events_ >= too_many && main != last) return main;
    Match(change, /*live=*/true, /*header=*/main, fed);
    last = main;
  }
  return list.next;
}

// A watcher with too many pending events continues from the store, but not in
// the middle of a revision. The more watchers share a key, the sooner: new
// changes are matched in order, so other clients wait for that work.
bool WatchHubImpl::KeepsUp(Watcher* watcher, Revision revision) {
  const size_t pending = watcher->pending.size();
  const size_t most =
      pending_events_ < kFewPendingEvents && prev_bytes_ < kFewPrevBytes
          ? burst_events_
          : limits::kWatchPendingEvents;
  if ((pending < most &&
       pending * watcher->interest->watchers.size() < kMaxStepEvents) ||
      watcher->pending_header == revision) {
    return true;
  }
  watcher->next = revision;
  behind_.Add(watcher);
  return false;
}

void WatchHubImpl::Match(const Change& change, bool live, Revision header,
                         Fed* fed) {
  std::string_view key;
  CHECK(DecodeKey(change.kv, &key));
  takers_.clear();
  interests_.ForEach(key, [&](const Interest& interest) {
    mutex_.AssertHeld();
    // A watcher that falls behind leaves its slot to the last synced one.
    for (size_t i = live ? 0 : interest.synced;
         i < interest.synced + interest.chosen;) {
      Watcher* const watcher = interest.watchers[i];
      if (watcher->Wants(change)) {
        if (live && !KeepsUp(watcher, change.id.main)) continue;
        takers_.push_back(watcher);
      }
      ++i;
    }
  });
  if (takers_.empty()) return;
  auto event = std::make_shared<const WatchEvent>(change, live);
  bool prev_wanted = false;
  const uint64_t number = window_.Add(event, takers_.size());
  for (Watcher* watcher : takers_) {
    AddPending(watcher, number, change.id.main, live, header, fed);
    prev_wanted = prev_wanted || watcher->prev_kv;
  }
  if (prev_wanted) fed->prev_wanted.push_back(std::move(event));
}

void WatchHubImpl::AddPending(Watcher* watcher, uint64_t number,
                              Revision revision, bool live, Revision header,
                              Fed* fed) {
  Stream* const stream = watcher->stream;
  if (watcher->pending.empty()) {
    watcher->pending_from = revision;
    stream->ready.PushBack(watcher);
  }
  watcher->pending.push_back(number);
  watcher->pending_header = header;
  ++stream->pending_events;
  ++pending_events_;
  if (!live && !watcher->fed) {
    watcher->fed = true;
    ++stream->fed;
  }
  Touch(stream, fed);
}

void WatchHubImpl::Touch(Stream* stream, Fed* fed) {
  if (!stream->idle) return;
  stream->idle = false;
  fed->ready.push_back(stream->weak_from_this());
}

void WatchHubImpl::TouchProgress(Fed* fed) {
  for (Stream* stream : progress_wanted_) {
    if (fed_ >= *stream->progress_wanted && stream->behind == 0) {
      Touch(stream, fed);
    }
  }
}

// Reads previous values while the store still holds them, then lets compaction
// continue.
void WatchHubImpl::Finish(Fed* fed) {
  uint64_t prev_bytes = 0;
  for (const auto& event : fed->prev_wanted) {
    event->ReadPrev(*store_)
        .IgnoreError();  // the event keeps it for its takers
    prev_bytes += event->prev_kv().size();
  }
  StreamList streams;
  streams.reserve(fed->ready.size());
  {
    const MutexLock lock(&mutex_);
    prev_bytes_ += prev_bytes;
    if (watchers_ > 0) store_->HoldChanges(fed_ + 1);
    for (const auto& weak : fed->ready) {
      std::shared_ptr<Stream> stream = weak.lock();
      if (stream == nullptr) continue;
      const size_t events =
          std::clamp<size_t>(stream->pending_events, 1, kTurnEvents);
      streams.push_back({.stream = std::move(stream), .events = events});
    }
  }
  NotifyInTurns(std::move(streams));
}

// A few streams with little to send are notified immediately, ahead of any
// backlog. The others wait for their client's turns.
void WatchHubImpl::NotifyInTurns(StreamList streams) {
  const auto place = [](const ReadyStream& ready) {
    const WatchOutlet& outlet = ready.stream->outlet;
    return std::pair(outlet.client, outlet.id);
  };
  if (streams.size() <= 1) return NotifyStreams(streams);
  std::ranges::stable_sort(streams, {}, place);
  const auto is_light = [](const ReadyStream& ready) {
    return ready.events <= kTurnEvents / kMaxNotifiedInline;
  };
  if (std::ranges::count_if(streams, is_light) <= kMaxNotifiedInline) {
    StreamList light;
    std::ranges::copy_if(streams, std::back_inserter(light), is_light);
    std::erase_if(streams, is_light);
    NotifyStreams(light);
  }
  for (auto at = streams.begin(); at != streams.end();) {
    const uint64_t client = at->stream->outlet.client;
    StreamList turn;
    for (size_t events = 0; at != streams.end() && events < kTurnEvents &&
                            at->stream->outlet.client == client;
         ++at) {
      events += at->events;
      turn.push_back(std::move(*at));
    }
    QueueStep([turn = std::move(turn)] { NotifyStreams(turn); }, client);
  }
}

// REQUIRES: the streams of an outlet are adjacent
void WatchHubImpl::NotifyStreams(const StreamList& streams) {
  for (size_t at = 0, flushed = 0; at < streams.size(); ++at) {
    const Stream& stream = *streams[at].stream;
    stream.on_ready();
    if (at + 1 < streams.size() &&
        streams[at + 1].stream->outlet.id == stream.outlet.id) {
      continue;
    }
    for (; flushed <= at; ++flushed) {
      const WatchOutlet& outlet = streams[flushed].stream->outlet;
      if (outlet.flush != nullptr) outlet.flush();
    }
  }
}

// The store is damaged: cancel the watchers rather than leave them silent.
void WatchHubImpl::RefuseDamaged(const Status& status,
                                 const std::vector<Watcher*>& watchers,
                                 Fed* fed) {
  logger_->Error("cannot read changes for watchers", {{"error", status}});
  for (Watcher* watcher : watchers) {
    Stream* const stream = watcher->stream;
    stream->controls.push_back({.id = watcher->id,
                                .revision = fed_,
                                .canceled = true,
                                .cancel_reason = status.message()});
    RemoveWatcher(watcher);
    Touch(stream, fed);
  }
}

std::vector<Watcher*> WatchHubImpl::Watchers() const {
  std::vector<Watcher*> watchers;
  for (const auto& stream : streams_) {
    for (const auto& [id, watcher] : stream->watchers) {
      watchers.push_back(watcher.get());
    }
  }
  return watchers;
}

// --- watchers that are behind ---

// One step; true if there was something to do. The step starts at the watcher
// furthest behind, and also feeds the watchers that it passes.
bool WatchHubImpl::FeedBehind() {
  if (behind_large_ != nullptr) {
    FeedLarge(&behind_large_);
    return true;
  }
  ChangeRequest request;
  {
    const MutexLock lock(&mutex_);
    const std::vector<Watcher*> chosen =
        behind_.Choose(Revision(INT64_MIN), kNoEnd);
    if (behind_.size() == 0) behind_reader_.reset();
    if (chosen.empty()) return false;
    Cover(chosen);
    request.from = kNoEnd;
    for (const Watcher* watcher : chosen) {
      request.from = std::min(request.from, watcher->next);
    }
    request.end = fed_ + 1;
    request.max_changes = kUsualStep * step_factor_;
    request.max_bytes *= (step_factor_ + 1) / 2;
  }
  const Revision now = store_->revision();
  bool sieved = false;
  StatusOr<ChangeList> list = ReadChanges(request, /*live=*/false, &sieved);
  if (list.ok()) {
    behind_large_ = LargeRevision::Take(&*list, request.from, /*live=*/false,
                                        sieved, &large_events_);
    if (behind_large_ != nullptr) return true;
  }
  Fed fed;
  {
    const MutexLock lock(&mutex_);
    if (sieved && !SievedForAll(request.from, /*live=*/false)) return true;
    if (list.ok()) {
      DeliverBehind(*list, request.from, now, &fed);
    } else if (list.status().code() == Code::kOutOfRange) {
      RefuseCompacted(&fed);
    } else if (step_factor_ > 1) {
      step_factor_ = 1;  // a short step may end before the damage
    } else {
      // Watchers at later revisions may be past the damage.
      RefuseDamaged(list.status(),
                    behind_.Choose(request.from, request.from + 1), &fed);
    }
    TouchProgress(&fed);
  }
  Finish(&fed);
  return true;
}

void WatchHubImpl::Cover(const std::vector<Watcher*>& chosen) {
  if (behind_reader_ && std::ranges::all_of(chosen, &Watcher::covered)) return;
  behind_reader_.reset();
  std::unordered_set<const Interest*> seen;
  std::vector<KeyRange> ranges;
  size_t bytes = 0;
  for (const Watcher* watcher : chosen) {
    if (!seen.insert(watcher->interest).second) continue;
    const KeyRange range = ranges.emplace_back(watcher->interest->range());
    bytes += range.key.size() + range.end.size();
    if (ranges.size() > kMaxCoveredRanges || bytes > kMaxCoveredBytes) return;
  }
  behind_.Cover(chosen);
  behind_reader_.emplace(ranges);
}

void WatchHubImpl::DeliverBehind(const ChangeList& list, Revision from,
                                 Revision now, Fed* fed) {
  std::vector<Watcher*> chosen = behind_.Choose(from, list.next);
  if (behind_reader_ && behind_reader_->narrowed()) {
    std::erase_if(chosen, [](const Watcher* each) { return !each->covered; });
  }
  for (Watcher* watcher : chosen) JoinChosen(watcher);
  const uint64_t enough = pending_events_ + kEventsEach * chosen.size();
  const uint64_t too_many = pending_events_ + kMaxStepEvents;
  Revision next = list.next;
  size_t used = 0;
  for (; used < list.changes.size(); ++used) {
    const Change& change = list.changes[used];
    if (pending_events_ >=
            (used >= kUsualStep ? std::min(enough, too_many) : too_many) &&
        change.id.main != list.changes[used - 1].id.main) {
      next = change.id.main;
      break;
    }
    if (used + kAhead < list.changes.size())
      Prefetch(list.changes[used + kAhead]);
    Match(change, /*live=*/false, /*header=*/now, fed);
  }
  for (Watcher* watcher : chosen) watcher->interest->chosen = 0;
  window_.EndStep();
  step_factor_ = std::clamp<uint64_t>(
      pending_events_ < enough ? step_factor_ + 1 : used / kUsualStep, 1,
      kMaxStepFactor);
  Advance(chosen, next, fed);
}

void WatchHubImpl::Advance(const std::vector<Watcher*>& chosen, Revision next,
                           Fed* fed) {
  for (Watcher* watcher : chosen) {
    watcher->next = std::max(watcher->next, next);
    if (watcher->next <= fed_) continue;
    behind_.Remove(watcher);
    // The watcher has caught up. While it was behind, it could not get the
    // progress notification that follows a compaction, so it gets that now.
    if (watcher->seen + 1 < compacted_) SetProgressDue(watcher, fed);
  }
}

void WatchHubImpl::RefuseCompacted(Fed* fed) {
  const Revision compacted = store_->compact_revision();
  for (Watcher* watcher : behind_.Choose(Revision(INT64_MIN), compacted)) {
    Stream* const stream = watcher->stream;
    // etcd sets no header revision in this response.
    stream->controls.push_back(
        {.id = watcher->id, .canceled = true, .compact_revision = compacted});
    RemoveWatcher(watcher);
    Touch(stream, fed);
  }
}

}  // namespace strata::engine
