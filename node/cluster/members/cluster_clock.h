#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <span>

#include "base/loop.h"

namespace strata::node {

// The time by which a member stamps writes, expires keys and ages history: its
// own wall clock, unless a majority of the known clocks is earlier, or a
// majority is later. It is then that majority's nearest clock. Thread-safe.
//
// The other clocks are kept as offsets from the local monotonic clock, so a
// jump of the local wall clock is outvoted immediately.
class ClusterClock {
 public:
  // Smaller differences are not corrected.
  static constexpr Duration kTolerance = std::chrono::milliseconds(200);

  // Bounds of a wall clock minus Loop::Now, which a round trip leaves open.
  struct Reading {
    Duration least = {};
    Duration most = {};

    // How far a clock at `offset` is certainly ahead; negative: behind.
    Duration SkewOf(Duration offset) const;
  };

  explicit ClusterClock(const Loop* loop) : loop_(loop) {}

  // As Loop::WallNow.
  int64_t WallNow() const;
  // The local wall clock minus Loop::Now.
  Duration LocalOffset() const {
    return Duration(loop_->WallNow()) - loop_->Now();
  }

  // The local clock is outvoted outside these offsets.
  Reading Agreed() const { return {least_, most_}; }
  // Replaces the other clocks, of which `majority` outvote the local one.
  void SetOthers(std::span<const Reading> others, size_t majority);

 private:
  const Loop* const loop_;
  std::atomic<Duration> least_ = Duration::min();
  std::atomic<Duration> most_ = Duration::max();
};

}  // namespace strata::node
