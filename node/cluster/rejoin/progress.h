#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace strata::node::rejoin {

enum class Step {
  // Taken by the member that starts or is replaced.
  kFounded,
  kDamageFound,
  kRefused,
  kAdmitted,
  kSetAside,
  kCompleted,
  // Taken by the leader.
  kRequestRefused,
  kMemberRemoved,
  kMemberAdded,
  // Taken by either.
  kAlarmEnded,
};

inline constexpr std::array<std::string_view, 10> kStepNames = {
    "founded",      "damage_found", "refused",         "admitted",
    "set_aside",    "completed",    "request_refused", "member_removed",
    "member_added", "alarm_ended"};

// The steps that this process has taken. Outlives the restarts of its node.
// Thread-safe.
class Progress {
 public:
  struct Event {
    int64_t wall_time = 0;  // nanoseconds since 1970
    Step step = Step::kFounded;
    std::string detail = {};  // a reason, a member or a path
  };
  static constexpr size_t kMaxEvents = 64;

  void Add(Event event) {
    const MutexLock lock(&mutex_);
    ++counts_[static_cast<size_t>(event.step)];
    if (!events_.empty() && events_.back().step == event.step &&
        events_.back().detail == event.detail) {
      return;
    }
    if (events_.size() == kMaxEvents) events_.erase(events_.begin());
    events_.push_back(std::move(event));
  }
  uint64_t Count(Step step) const {
    const MutexLock lock(&mutex_);
    return counts_[static_cast<size_t>(step)];
  }
  // The newest events, oldest first, without immediate repetitions.
  std::vector<Event> Events() const {
    const MutexLock lock(&mutex_);
    return events_;
  }

  // Whether this member is damaged, waits for an id, or is catching up.
  bool rejoining() const { return rejoining_; }
  void set_rejoining(bool rejoining) { rejoining_ = rejoining; }

 private:
  std::atomic<bool> rejoining_ = false;
  mutable Mutex mutex_;
  std::array<uint64_t, kStepNames.size()> counts_ GUARDED_BY(mutex_) = {};
  std::vector<Event> events_ GUARDED_BY(mutex_);
};

}  // namespace strata::node::rejoin
