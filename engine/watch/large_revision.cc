#include "engine/watch/large_revision.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/memory.h"
#include "engine/watch/watcher.h"

namespace strata::engine {
namespace {

constexpr size_t kBlockEvents = 16;
constexpr size_t kBlocksPerStep = 64;
constexpr size_t kBytesPerStep = 4 << 20;
// Twice the operations that a transaction may have by default.
constexpr size_t kMaxSegments = 256;

// The index of the first change of the first large revision, or the size.
size_t FirstLarge(const std::vector<Change>& changes) {
  constexpr size_t kApart = LargeRevision::kChanges;
  for (size_t i = 0; i + kApart < changes.size(); ++i) {
    if (changes[i].id.main == changes[i + kApart].id.main) return i;
  }
  return changes.size();
}

}  // namespace

std::unique_ptr<LargeRevision> LargeRevision::Take(ChangeList* list,
                                                   Revision from, bool live,
                                                   bool sieved,
                                                   LargeEventsCache* cache) {
  std::vector<Change>& changes = list->changes;
  const size_t first = FirstLarge(changes);
  if (first == changes.size()) return nullptr;
  const Revision revision = changes[first].id.main;
  list->next = first > 0 ? revision : revision + 1;
  while (changes.back().id.main >= list->next) changes.pop_back();
  if (first > 0) return nullptr;
  std::unique_ptr<LargeRevision> large(new LargeRevision(from, live, sieved));
  if (!large->FindSegments(changes)) return nullptr;
  large->list_ = std::move(*list);
  large->ShareEvents(cache);
  return large;
}

// A segment has ascending keys, and either puts or deletes.
bool LargeRevision::FindSegments(const std::vector<Change>& changes) {
  keys_.resize(changes.size());
  for (size_t i = 0; i < changes.size(); ++i) {
    CHECK(DecodeKey(changes[i].kv, &keys_[i]));
    if (i > 0 && (keys_[i] <= keys_[i - 1] ||
                  changes[i].tombstone != changes[i - 1].tombstone)) {
      segment_ends_.push_back(i);
    }
  }
  segment_ends_.push_back(changes.size());
  return segment_ends_.size() <= kMaxSegments;
}

uint64_t LargeEventsCache::Limit() {
  if (max_bytes == 0) {
    const uint64_t memory = AvailableMemoryBytes();
    max_bytes = memory > 0 ? memory / 2 : UINT64_MAX;
  }
  return max_bytes;
}

void LargeRevision::ShareEvents(LargeEventsCache* cache) {
  std::erase_if(cache->by_revision,
                [](const auto& each) { return each.second.expired(); });
  room_bytes_ = cache->Limit();
  for (const auto& [at, weak] : cache->by_revision) {
    const auto other = at == revision() ? nullptr : weak.lock();
    if (other) room_bytes_ -= std::min<uint64_t>(room_bytes_, other->bytes);
  }
  std::weak_ptr<LargeEvents>& cached = cache->by_revision[revision()];
  if (!sieved_) events_ = cached.lock();
  // A compaction at this revision may have removed some of its changes.
  if (events_ == nullptr || events_->events.size() != keys_.size()) {
    events_ = std::make_shared<LargeEvents>();
    events_->events.resize(keys_.size());
    events_->built.resize((keys_.size() + kBlockEvents - 1) / kBlockEvents);
    events_->bytes = keys_.size() * sizeof(EventList::value_type);
    if (!sieved_) cached = events_;
  }
}

LargeDelivery LargeRevision::Match(
    const InterestIndex& interests,
    const std::function<bool(const Watcher&)>& takes) {
  LargeDelivery delivery;
  delivery.revision = revision();
  size_t begin = 0;
  for (const size_t end : segment_ends_) {
    const auto add = [&](const Interest& interest, size_t from, size_t to) {
      for (Watcher* watcher : interest.watchers) {
        if (from < to && takes(*watcher) &&
            watcher->Wants(list_.changes[from])) {
          std::vector<EventRun>& runs = delivery.runs[watcher];
          if (runs.empty()) delivery.watchers.push_back(watcher);
          runs.push_back(
              {.list = {events_, &events_->events}, .begin = from, .end = to});
        }
      }
    };
    const auto lower_bound = [&](std::string_view key) {
      const std::string_view* const keys = keys_.data();
      return static_cast<size_t>(
          std::lower_bound(keys + begin, keys + end, key) - keys);
    };
    interests.ForEachRange(keys_[begin], keys_[end - 1],
                           [&](const Interest& range) {
                             add(range, lower_bound(range.key),
                                 range.open ? end : lower_bound(range.end));
                           });
    for (size_t i = begin; i < end && interests.has_single_keys(); ++i) {
      const Interest* const single = interests.FindSingleKey(keys_[i]);
      if (single != nullptr) add(*single, i, i + 1);
    }
    begin = end;
  }
  wanted_.assign(events_->built.size(), Depth::kNone);
  std::erase_if(delivery.watchers, [&](Watcher* watcher) {
    if (Want(*watcher, delivery.runs[watcher], &delivery.prev_wanted))
      return false;
    delivery.refused.push_back(watcher);
    return true;
  });
  // In reverse, because BuildSome takes from the back.
  missing_.clear();
  for (size_t block = wanted_.size(); block-- > 0;) {
    if (wanted_[block] > events_->built[block]) missing_.push_back(block);
  }
  return delivery;
}

bool LargeRevision::Want(const Watcher& watcher,
                         const std::vector<EventRun>& runs,
                         EventList* prev_wanted) {
  for (const EventRun& run : runs) {
    // A watcher of one key does not need the values of the whole block.
    const bool single = run.end - run.begin == 1;
    if (single && watcher.prev_kv) {
      prev_wanted->push_back(events_->events[run.begin]);
    }
    const Depth depth =
        watcher.prev_kv && !single ? Depth::kWithPrev : Depth::kEvents;
    for (size_t block = run.begin / kBlockEvents;
         block * kBlockEvents < run.end; ++block) {
      if (depth <= events_->built[block]) continue;
      if (depth == Depth::kWithPrev && out_of_room_) return false;
      wanted_[block] = std::max(wanted_[block], depth);
    }
  }
  return true;
}

void LargeRevision::BuildSome(const Store& store) {
  const size_t most = events_->bytes + kBytesPerStep;
  for (size_t i = 0; i < kBlocksPerStep && events_->bytes < most && building();
       ++i) {
    if (wanted_[missing_.back()] == Depth::kWithPrev &&
        events_->bytes >= room_bytes_) {
      out_of_room_ = true;
      return missing_.clear();  // the next Match decides what is still wanted
    }
    BuildBlock(missing_.back(), store);
    missing_.pop_back();
  }
}

void LargeRevision::BuildBlock(size_t block, const Store& store) {
  const Depth wanted = wanted_[block];
  if (wanted <= events_->built[block]) return;
  const size_t end = std::min((block + 1) * kBlockEvents, keys_.size());
  for (size_t i = block * kBlockEvents; i < end; ++i) {
    std::shared_ptr<const WatchEvent>& event = events_->events[i];
    if (event == nullptr) {
      event = std::make_shared<const WatchEvent>(list_.changes[i], live_);
      events_->bytes += event->bytes();
    }
    if (wanted != Depth::kWithPrev) continue;
    if (!event->ReadPrev(store).ok()) met_damage_ = true;
    events_->bytes += event->prev_kv().size();
  }
  events_->built[block] = wanted;
}

}  // namespace strata::engine
