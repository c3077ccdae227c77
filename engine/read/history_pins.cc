#include "engine/read/history_pins.h"

#include <algorithm>

namespace strata::engine {

// This counts itself and then looks at recent_; AddFirst removes a group from
// there, and later looks at its count. So one of them sees the other.
std::atomic<uint64_t>* HistoryPins::Add(Revision compacted) {
  for (const std::atomic<Group*>& recent : recent_) {
    Group* const group = recent;
    if (group == nullptr || group->compacted != compacted.value()) continue;
    std::atomic<uint64_t>& count = group->pins.local();
    ++count;
    if (recent == group && group->compacted == compacted.value()) return &count;
    --count;
  }
  return AddFirst(compacted);
}

std::atomic<uint64_t>* HistoryPins::AddFirst(Revision compacted) {
  const auto is_recent = [this](const Group* group) {
    return group == recent_[0] || group == recent_[1];
  };
  const MutexLock lock(&mutex_);
  Group* chosen = nullptr;
  for (Group& group : groups_) {
    if (group.compacted == compacted.value() ||
        (chosen == nullptr && !is_recent(&group) && group.pins.Sum() == 0))
      chosen = &group;
  }
  if (chosen == nullptr) chosen = &groups_.emplace_front();
  chosen->compacted = compacted.value();
  if (!is_recent(chosen)) recent_[1] = recent_[0].exchange(chosen);
  std::atomic<uint64_t>& count = chosen->pins.local();
  ++count;
  return &count;
}

bool HistoryPins::MayCompact(Revision at) const {
  const MutexLock lock(&mutex_);
  return std::ranges::all_of(groups_, [at](const Group& group) {
    return group.compacted >= at.value() || group.pins.Sum() == 0;
  });
}

}  // namespace strata::engine
