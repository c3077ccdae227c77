#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/loop.h"

namespace strata {

// Limits a delay or timeout to between zero and a hundred years, so that adding
// it to a clock reading cannot overflow. Duration::max() then means "never",
// and a negative value "now". Every Loop::After does this by itself.
constexpr Duration BoundedDelay(Duration delay) {
  return std::clamp<Duration>(delay, Duration::zero(),
                              std::chrono::hours(100 * 365 * 24));
}

// The timers of a loop, ordered by due time and then by insertion. Used by one
// thread at a time. Holds at most 16 million.
class TimerQueue {
 public:
  Loop::TimerId Add(Time due, Loop::Function function);
  // Returns the timer's function, so that the caller can destroy it outside a
  // lock, or an empty function if the timer is unknown.
  Loop::Function Cancel(Loop::TimerId timer);

  bool empty() const { return heap_.empty(); }
  // When the next timer is due.
  std::optional<Time> NextDue() const;
  // Takes the next timer if it is due at `now`, or else an empty function.
  Loop::Function PopDue(Time now);

 private:
  // A timer's id packs a sequence number, from 1, and its index in slots_.
  static constexpr int kSlotBits = 24;
  static constexpr uint64_t kSlotMask = (uint64_t{1} << kSlotBits) - 1;

  struct Slot {
    Loop::TimerId timer = 0;  // 0: free
    Loop::Function function = {};
  };
  struct Entry {
    Time due;
    Loop::TimerId timer;

    // Reversed, so that the earliest timer is at the top of the heap.
    friend bool operator<(const Entry& a, const Entry& b) {
      return a.due != b.due ? a.due > b.due : a.timer > b.timer;
    }
  };

  bool Waits(Loop::TimerId timer) const {
    return slots_[timer & kSlotMask].timer == timer;
  }
  Loop::Function Take(Loop::TimerId timer);
  void DropFirst();
  // Drops dead entries from the top of heap_, and all of them if they are many.
  void Tidy();

  std::vector<Entry> heap_;  // may include cancelled timers
  std::vector<Slot> slots_;
  std::vector<uint64_t> free_;  // unused indexes of slots_
  uint64_t last_ = 0;
};

}  // namespace strata
