#pragma once

#include <algorithm>
#include <atomic>
#include <memory>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/common/options.h"
#include "node/replication/replicator.h"
#include "node/state/cluster.h"
#include "node/stats/node_stats.h"
#include "wal/wal.h"

namespace strata::node {

// Takes a raft snapshot after a set number of entries or log bytes: flushes the
// store, writes a `.snap` file with the cluster's members, records it in the
// log, then releases obsolete log segments and files. Snapshots run one at a
// time in the background, and a failed one is retried later. One is also taken
// after an entry that etcd must not read (Cluster::snapshots_wanted); the log
// up to there is then no longer sent to other members. Must be stopped, or its
// loops have ended, before it is destroyed.
class Snapshotter {
 public:
  // The pointees outlive the snapshotter; `last` is the newest snapshot's
  // index.
  Snapshotter(const NodeOptions& options, const NodeDeps& world, Level level,
              engine::Store* store, Cluster* cluster, Replicator* replicator,
              LogIndex last, NodeCounters* counters);

  // Reports the last applied entry. Bound to the node's loop.
  void Applied(LogIndex index, Term term);

  // Takes a snapshot although none is due, unless one is running or nothing was
  // applied since the last one. Bound to the node's loop.
  void TakeEarly() {
    if (applied_ > last_) TakeUnlessBusy();
  }

  // Makes a snapshot due once the entry `at` is applied. From then on, the log
  // up to `withheld` is not sent to other members. Any thread.
  void TakeAt(LogIndex at, LogIndex withheld) {
    withheld_ = std::max(withheld, withheld_.load());
    due_at_ = at;
  }

  // Returns the error of the most recent attempt to take a snapshot, if it
  // failed and was for the log index `from` or a later one. Otherwise returns
  // OK. Any thread.
  Status FailureFrom(LogIndex from);

  // Reports that another member's snapshot was installed and its file exists.
  // Bound to the node's loop.
  void Installed(LogIndex index);

  // Waits for a running snapshot and starts no more. Blocks, so it must not be
  // called on a loop of the node.
  void Stop();

  // Takes a snapshot of the last applied entry on the caller's thread, and
  // records it at the start of a new segment of `wal`, the log of a single
  // member. If `wal` is null, that entry already begins a segment, and all
  // earlier ones are released. A failure is only logged. REQUIRES: this object
  // and the replicator are stopped, and the store has flushed that entry.
  void TakeLast(Wal* wal);

 private:
  struct Point {
    LogIndex index;
    Term term;
    snapshot::Membership membership;
    raft::ConfState conf_state;
    uint64_t wanted = 0;         // snapshots_wanted() at this point
    bool withholds_log = false;  // the log up to here must not be sent
  };

  bool IsDue() const;
  void TakeUnlessBusy();
  void TakeNow();
  void Take(Point point);
  Status WriteFile(const Point& point);  // on the flusher
  // On the node's loop:
  void Record(const std::shared_ptr<const Point>& point);
  void Recorded(const Point& point, const Status& status);
  void Failed(const Point& point, const Status& status);

  void Done();
  bool Stopped();

  // Constant after construction.
  const std::string directory_;
  const uint64_t snapshot_count_;
  const uint64_t snapshot_bytes_;
  const uint64_t catch_up_entries_;
  const uint64_t max_snapshots_;
  const Level level_;
  const NodeDeps world_;
  engine::Store* const store_;
  Cluster* const cluster_;
  Replicator* const replicator_;
  NodeCounters* const counters_;

  // Bound to the node's loop.
  LogIndex applied_;
  Term applied_term_;
  LogIndex last_;            // last snapshot taken or tried
  uint64_t last_bytes_ = 0;  // log bytes written at that time
  uint64_t taken_ = 0;       // snapshots_wanted() satisfied so far
  Time retry_at_ = {};       // set when a snapshot fails

  std::atomic<LogIndex> due_at_ = LogIndex();
  std::atomic<LogIndex> withheld_ = LogIndex();

  Mutex mutex_;
  CondVar idle_;
  bool busy_ GUARDED_BY(mutex_) = false;
  bool stopped_ GUARDED_BY(mutex_) = false;
  Status failure_ GUARDED_BY(mutex_);
  LogIndex failed_at_ GUARDED_BY(mutex_);
};

}  // namespace strata::node
