#pragma once

#include <atomic>
#include <cstdint>

#include "base/histogram.h"

namespace strata::raft {

// The metrics of a Raft member. The histograms have etcd's bucket bounds, in
// seconds. Thread-safe.
struct ShellCounters {
  static constexpr auto kSyncBounds = DoublingBounds<14>(0.001);
  static constexpr auto kReceivedBounds = DoublingBounds<10>(0.1);

  std::atomic<uint64_t> log_bytes{0};
  Histogram log_sync{kSyncBounds};
  Histogram snap_save{kSyncBounds};
  Histogram snap_write{kSyncBounds};
  std::atomic<uint64_t> proposals_failed{0};
  std::atomic<uint64_t> late_heartbeats{0};
  std::atomic<uint64_t> reads_refused{0};
  std::atomic<uint64_t> reads_timed_out{0};
  std::atomic<bool> installing{false};
  Histogram received_save{kReceivedBounds};
  Histogram received_sync{kSyncBounds};
};

}  // namespace strata::raft
