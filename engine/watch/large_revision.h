#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/limits.h"
#include "engine/read/changes.h"
#include "engine/watch/interest.h"
#include "engine/watch/watch_hub.h"

// A revision with very many changes comes from deleting a range or revoking a
// lease, so its changes are in key order, in a few segments. A watcher's share
// of a segment is then one run, found by binary search. Delivery costs
// O(changes + watchers) in time and memory, not their product.
namespace strata::engine {

// The events of one large revision, built only where a watcher needs them.
// Changed by the feeder only; a built event may be read by any thread.
struct LargeEvents {
  enum class Depth : uint8_t { kNone, kEvents, kWithPrev };

  EventList events;          // null where not built
  std::vector<Depth> built;  // for each block of events
  size_t bytes = 0;          // in memory, previous values included
};

// The LargeEvents that are still in use, so that a watcher that reaches a
// revision later shares them. Used by the feeder only.
struct LargeEventsCache {
  uint64_t Limit();  // max_bytes, looked up if necessary

  // Previous values are not read once all of them together take this much.
  // 0: half of the memory, which is slow to look up, and so only when needed.
  uint64_t max_bytes = UINT64_MAX;
  std::map<Revision, std::weak_ptr<LargeEvents>> by_revision = {};
};

// Which watcher gets which events of a large revision.
struct LargeDelivery {
  Revision revision;
  std::vector<Watcher*> watchers;  // in a deterministic order
  std::unordered_map<const Watcher*, std::vector<EventRun>> runs;
  // Events whose previous value is wanted singly, and is still to be read.
  EventList prev_wanted;
  // Watchers that get nothing: their previous values do not fit in memory.
  std::vector<Watcher*> refused;
};

// A large revision while it is prepared for delivery, in short steps. Used by
// the feeder only.
class LargeRevision {
 public:
  // A revision with more changes than this is large.
  static constexpr size_t kChanges = limits::kMaxTxnOps;

  // If `list` begins with a large revision, takes that from it. Otherwise
  // returns null, and shortens `list` to end before any large revision. `from`
  // is where the list was read from; `live` is as for WatchEvent. A `sieved`
  // list has only some of the changes, so it shares no events.
  static std::unique_ptr<LargeRevision> Take(ChangeList* list, Revision from,
                                             bool live, bool sieved,
                                             LargeEventsCache* cache);

  Revision from() const { return from_; }
  Revision revision() const { return list_.changes.front().id.main; }
  bool live() const { return live_; }
  bool sieved() const { return sieved_; }
  size_t bytes() const { return events_->bytes; }

  // Matches the changes with the watchers for which `takes` is true. The result
  // may be delivered only if building() is false afterwards.
  LargeDelivery Match(const InterestIndex& interests,
                      const std::function<bool(const Watcher&)>& takes);

  // Whether events that Match has handed out remain to be built.
  bool building() const { return !missing_.empty(); }
  // Builds up to a thousand events, or a few megabytes. REQUIRES: building()
  void BuildSome(const Store& store);
  // Whether that has found a damaged previous value.
  bool met_damage() const { return met_damage_; }

 private:
  using Depth = LargeEvents::Depth;

  LargeRevision(Revision from, bool live, bool sieved)
      : from_(from), live_(live), sieved_(sieved) {}

  // False if the changes are too unordered to be matched by segments.
  bool FindSegments(const std::vector<Change>& changes);
  void ShareEvents(LargeEventsCache* cache);
  // Notes what must be built for the watcher; false if that cannot be done.
  bool Want(const Watcher& watcher, const std::vector<EventRun>& runs,
            EventList* prev_wanted);
  void BuildBlock(size_t block, const Store& store);

  const Revision from_;
  const bool live_;
  const bool sieved_;
  bool met_damage_ = false;
  ChangeList list_;
  std::vector<std::string_view> keys_;  // of list_.changes
  std::vector<size_t> segment_ends_;
  std::shared_ptr<LargeEvents> events_;
  uint64_t room_bytes_ = 0;  // that events_ may take
  bool out_of_room_ = false;
  std::vector<Depth> wanted_;    // for each block
  std::vector<size_t> missing_;  // blocks that are not built as wanted
};

}  // namespace strata::engine
