#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/limits.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "raft/options.h"
#include "raft/shell/counters.h"
#include "snapshot/snap_file.h"
#include "wal/wal.h"

namespace strata::raft {

// The part of one raft output that must be written to disk.
struct LogBatch {
  LogBatch() = default;
  // Copies what must be persisted, leaving the entries in `output`.
  explicit LogBatch(const Output& output);

  struct Record {
    LogIndex index = {};
    Term term = {};
    size_t end = 0;  // offset in `bytes` at which the entry ends
  };

  OutputSequence sequence = {};
  bool must_sync = false;
  std::optional<snapshot::RaftSnapshot> snapshot = {};
  std::optional<HardState> hard_state = {};
  std::vector<Record> records = {};
  std::string bytes = {};  // the entries, encoded
};

// Makes raft's outputs durable, on a loop of its own, so that no tick and no
// heartbeat ever waits for the disk. While one write and sync is in progress,
// the next outputs accumulate and share the next sync. A commit index alone
// does not wake the loop: it goes with the next write.
//
// A full disk is not fatal: the write is retried until it fits, and Waiting()
// shows the delay. Any other failure is fatal.
//
// Must be stopped, or its loops have ended, before it is destroyed.
class LogWriter {
 public:
  struct Options {
    Env* env = nullptr;
    Loop* log = nullptr;   // where it writes
    Loop* node = nullptr;  // where it calls back
    Logger* logger = nullptr;
    ShellCounters* counters = nullptr;
    std::string snap_directory = {};
    // The state of the existing log.
    LogIndex last_index = {};
    HardState hard_state = {};
    // Whether the log's record of a snapshot includes the membership
    // (ConfState).
    bool conf_state_in_log = true;
    // Reports that all outputs up to this one are durable. Called on `log`.
    std::function<void(OutputSequence)> persisted = nullptr;
    // Called on `node`.
    std::function<void(const Status&)> failed = nullptr;
    // Reports that a write begins or ceases to wait for space. Called on `log`;
    // may be null.
    std::function<void(bool)> blocked = nullptr;
  };

  LogWriter(std::unique_ptr<Wal> wal, Options options);

  // Called on the node's loop.
  void Write(LogBatch batch);
  // Syncs a commit index that has been queued since the previous call. Called
  // on the node's loop.
  void SyncIdleCommit();
  // Records that a `.snap` file covers the log, once all earlier batches are
  // durable, and releases old segments. `done` is called on the node's loop.
  void SnapshotTaken(const WalSnapshot& snapshot, LogIndex release,
                     uint64_t keep, std::function<void(Status)> done);
  // How long the oldest batch that is not yet durable has waited.
  Duration Waiting() const;

  // Writes pending batches and stops. Blocks; do not call on either loop.
  Status Stop();

 private:
  void Gather(LogBatch batch) REQUIRES(mutex_);
  // Writes and syncs the queued batches, up to about `max_bytes`. The rest is
  // left for another call, because a member that is catching up would otherwise
  // occupy its disk for a long time.
  void Run(uint64_t max_bytes = limits::kMaxLogBatchBytes);
  Status WriteAll();
  void Append(const LogBatch& batch);
  void AppendState(LogIndex end);
  Status SaveSnapshot(const snapshot::RaftSnapshot& snapshot);
  void TryAgain(const Status& status);
  void SetBlocked(bool blocked);
  void Fail(const Status& status);

  const Options options_;

  // Bound to options_.log.
  std::unique_ptr<Wal> wal_;
  std::vector<LogBatch> writing_;  // the batches being made durable
  LogIndex written_index_;         // the log's end after the last write
  HardState written_state_;
  LogIndex last_index_;  // the log's end, including later appends
  HardState state_;      // the newest hard state
  Status failed_;
  bool retrying_ = false;
  bool blocked_ = false;  // the last write found the disk full

  mutable Mutex mutex_;
  std::vector<LogBatch> queue_ GUARDED_BY(mutex_);
  bool posted_ GUARDED_BY(mutex_) = false;
  std::optional<Time> waiting_since_ GUARDED_BY(mutex_);
  // The batch that the previous SyncIdleCommit found queued.
  OutputSequence idle_ GUARDED_BY(mutex_) = {};
};

}  // namespace strata::raft
