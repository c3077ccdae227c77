#ifndef STRATA_SERVER_REPLICATION_SHARED_LOG_FOLLOWER_H_
#define STRATA_SERVER_REPLICATION_SHARED_LOG_FOLLOWER_H_

#include <future>
#include <optional>

#include "base/status.h"
#include "server/replication/shared/appender.h"
#include "server/replication/shared/read_barrier.h"
#include "server/replication/shared/read_entries.h"
#include "server/replication/shared/shared_context.h"
#include "server/replication/shared/shared_leases.h"

namespace strata::server {

// Keeps the store up to date: reads the log and applies it, or installs the
// log's snapshot if the next entry was trimmed. Sets SharedContext::trouble,
// and retries after every error. Bound to the loop.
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
  // Cancels the timer.
  void Stop();
  // Waits for the read or the installation in progress. Not on the loop.
  // REQUIRES: the context has stopped.
  void Join();

 private:
  void OnRead(bool verified, ReadOutcome outcome);
  void PollAfter(Duration delay);
  Status Apply(ReadEntry* read);
  void Fetch();
  void OnFetched(const StatusOr<LogState>& fetched);
  void Install(const LogState& state);
  void Failed(const Status& why, Duration pause);

  SharedContext* const context_;
  Appender* const appender_;
  ReadBarrier* const barrier_;
  SharedLeases* const leases_;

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

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_SHARED_LOG_FOLLOWER_H_
