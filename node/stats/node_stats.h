#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <string>

#include "base/histogram.h"
#include "base/mutex.h"
#include "engine/store_stats.h"
#include "node/stats/request_times.h"
#include "raft/shell/counters.h"

namespace strata::node {

// A member's statistics since it was opened. A value; durations in seconds.
struct NodeStats {
  engine::StoreStats store = {};

  uint64_t log_bytes = 0;           // written
  HistogramValue log_sync = {};     // a batch, written and synced
  HistogramValue snap_save = {};    // a .snap file
  HistogramValue snap_encode = {};  // the encoding part of snap_save
  HistogramValue snap_write = {};   // the write and sync part of snap_save

  uint64_t leader_changes = 0;  // changes to a different leader
  uint64_t proposals_pending = 0;
  uint64_t proposals_failed = 0;
  uint64_t slow_applies = 0;
  int64_t quota_bytes = 0;

  // The following apply to a cluster of several members.
  Duration clock_skew = {};      // see ClockPoller::skew
  uint64_t late_heartbeats = 0;  // as the leader; one to each other member
  uint64_t reads_refused = 0;    // linearizable ones
  uint64_t reads_timed_out = 0;
  uint64_t promotions = 0;  // of learners, as the leader
  std::map<std::string, uint64_t> promotions_refused = {};  // by etcd's reasons
  bool installing = false;            // a snapshot of another member
  HistogramValue received_save = {};  // its database, until it is durable
  HistogramValue received_sync = {};  // the sync part of received_save

  uint64_t leases_granted = 0;
  uint64_t leases_revoked = 0;
  uint64_t leases_renewed = 0;
  uint64_t leases_expired = 0;
  HistogramValue lease_ttl = {};

  bool avoids_leadership = false;  // NodeOptions::avoid_leadership
};

// Counts rare events by names not known in advance. Thread-safe.
class NamedCounts {
 public:
  void Add(const std::string& name) {
    const MutexLock lock(&mutex_);
    ++counts_[name];
  }
  std::map<std::string, uint64_t> Read() const {
    const MutexLock lock(&mutex_);
    return counts_;
  }

 private:
  mutable Mutex mutex_;
  std::map<std::string, uint64_t> counts_ GUARDED_BY(mutex_);
};

// The live counters behind NodeStats, with etcd's bucket bounds. Thread-safe.
struct NodeCounters : raft::ShellCounters {
  static constexpr auto kTtlBounds = DoublingBounds<24>(1);

  Histogram snap_encode{kSyncBounds};
  std::atomic<uint64_t> leader_changes{0};
  std::atomic<uint64_t> leases_granted{0};
  std::atomic<uint64_t> leases_revoked{0};
  Histogram lease_ttl{kTtlBounds};
  RequestTimes request_times;
  std::atomic<uint64_t> promotions{0};
  NamedCounts promotions_refused;
};

}  // namespace strata::node
