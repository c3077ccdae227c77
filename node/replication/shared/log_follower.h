#pragma once

#include <cstddef>
#include <deque>
#include <future>
#include <optional>
#include <utility>

#include "base/status.h"
#include "node/replication/shared/appender.h"
#include "node/replication/shared/read_barrier.h"
#include "node/replication/shared/read_entries.h"
#include "node/replication/shared/shared_context.h"
#include "node/replication/shared/shared_leases.h"

namespace strata::node {

// Keeps the store up to date: reads the log and applies it, or installs the
// log's snapshot if the next entry was trimmed. Sets SharedContext::trouble,
// and retries after every error. Bound to the loop.
//
// A quiet entry takes effect in memory, and reaches the store only before the
// next entry that is not quiet. So if a failover loses only quiet entries, the
// store is still a copy of the log, and the follower reads on from there.
//
// An archive gets entries when the store does, so it lacks those too. Which are
// held depends only on the log, so archivers agree on where the archive ends.
// If one of an earlier release has gone further, StoreUpTo follows it.
class LogFollower {
 public:
  LogFollower(SharedContext* context, Appender* appender, ReadBarrier* barrier,
              SharedLeases* leases)
      : context_(context),
        appender_(appender),
        barrier_(barrier),
        leases_(leases),
        thread_(context, "strata-follow") {}

  // Starts the next read, if it is due. On `idle`, if given, it does not wait
  // for entries.
  void Poll(CallThread* idle = nullptr);
  // Holds back no entry up to `index`.
  void StoreUpTo(LogIndex index);
  // The state after the last entry that the store has.
  const LogState& stored() const {
    return stored_ ? *stored_ : context_->state;
  }
  // Cancels the timer.
  void Stop();
  // Waits for the read or the installation in progress. Not on the loop.
  // REQUIRES: the context has stopped.
  void Join();

 private:
  // Bounds the memory, and the delay of the next write.
  static constexpr size_t kMaxHeldEntries = 8192;

  void OnRead(bool verified, Time began, ReadOutcome outcome);
  void OnError(const Status& error);
  void PollAfter(Duration delay);
  bool MayHold(const ReadEntry& read) const;
  Status Apply(ReadEntry* read);
  // Passes held entries to the store until `keep` are left.
  Status Release(size_t keep);
  void PassToMachine(const raft::Entry& entry, Proposal* proposal);
  // Returns to the store's last entry.
  void DropHeld();
  void Fetch();
  void OnFetched(const StatusOr<LogState>& fetched);
  void Install(const LogState& state);
  void Failed(const Status& why, Duration pause);

  SharedContext* const context_;
  Appender* const appender_;
  ReadBarrier* const barrier_;
  SharedLeases* const leases_;

  std::deque<ReadEntry> held_;
  std::optional<LogState> stored_;  // the store's, while entries are held
  LogIndex store_up_to_;
  // The writer and the sequence of the last entry before the latest rewind, and
  // its cause until a read succeeds.
  std::pair<uint64_t, uint64_t> rewound_from_;
  Status loss_;

  bool reading_ = false;
  Time applied_own_at_ = {};
  std::optional<Loop::TimerId> timer_;  // of PollAfter
  Time retry_at_ = {};
  Time verified_at_ = {};
  LogIndex vouched_for_;   // see ReadPlan
  bool reported_ = false;  // the process's log has an error, and no recovery
  bool installing_ = false;
  std::future<void> installed_;
  CallThread thread_;
};

}  // namespace strata::node
