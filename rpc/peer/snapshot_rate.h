#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "base/loop.h"
#include "base/types.h"

namespace strata::rpc::peer {

// Finds the highest rate of a snapshot transfer that keeps writes fast. A value
// without a clock of its own.
//
// It times one entry after another from the leader's log until it is applied.
// That covers the disks, the network and the cores of a quorum, and the clients
// of all members. A client waits for about twice as long, because its write
// first waits for the previous batch. The slowest entry of each window decides:
//
//   within the target    the rate grows: it doubles until the first slow
//                        window, or if nothing was written; else by 5%
//   above the target     it falls by a fifth
//   above twice that     it is halved, and does not grow for two seconds
//
// The target is 20 ms, or more if even the best window was slow, as across
// regions. The rate never exceeds twice what the transfer has achieved, so a
// reduction takes effect immediately. It has a floor, so the transfer ends.
class SnapshotRate {
 public:
  static constexpr Duration kSamplePeriod = std::chrono::milliseconds(5);
  static constexpr uint64_t kLeastBytesPerSecond = 8 << 20;

  explicit SnapshotRate(Time now) : sampled_(now), window_{.began = now} {}

  // Call every kSamplePeriod, with the end of the leader's log, the last entry
  // that it has applied, and all bytes sent so far.
  void Sample(Time now, LogIndex logged, LogIndex applied, uint64_t sent_bytes);

  uint64_t bytes_per_second() const { return static_cast<uint64_t>(rate_); }

 private:
  struct TimedEntry {
    LogIndex index;
    Time logged;
  };
  struct Window {
    Time began = {};
    uint64_t sent_before = 0;
    std::optional<Duration> slowest = std::nullopt;  // unset: no writes
  };

  void Note(Duration latency);
  void EndWindow(Time now, uint64_t sent_bytes);

  double rate_ = 2 * kLeastBytesPerSecond;
  bool has_slowed_ = false;
  Time grows_from_ = Time::min();
  std::optional<Duration> best_;  // the least Window::slowest

  Time sampled_;
  std::optional<LogIndex> applied_;
  std::optional<TimedEntry> timed_;
  Window window_;
};

}  // namespace strata::rpc::peer
