#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/etcd_errors.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/loop.h"
#include "base/loop/combining_loop.h"
#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"
#include "node/common/options.h"
#include "node/replication/shared/guarded_log.h"
#include "node/replication/shared/log_state.h"
#include "node/stats/node_stats.h"
#include "raft/shell/machine.h"

namespace strata::node {

// What this instance's user calls NodeOptions::replication_timeout.
inline const char* TimeoutSetting(const NodeOptions& options) {
  return options.announce ? "--replication-timeout"
                          : "DbOptions::replication_timeout";
}

// What a SharedReplicator is made of. The pointees outlive it.
struct SharedDeps {
  const NodeOptions* options = nullptr;
  const NodeDeps* world = nullptr;
  MemberId self = {};
  Level level = Level::V3_5();
  engine::Store* store = nullptr;
  raft::Machine* machine = nullptr;
  NodeCounters* counters = nullptr;
  // As ClusterClock::WallNow.
  std::function<int64_t()> wall_now = nullptr;
  // Gives a request of this instance the permissions of root.
  std::function<void(etcdserverpb::InternalRaftRequest*)> name_root = nullptr;
  // Says whether this server does what only one should, such as compacting.
  std::function<void(bool)> set_leader_duties = nullptr;
  // Is called when the instance has lost the log.
  std::function<void()> wake_watchers = nullptr;
};

class CallThread;

// The state that the parts of a SharedReplicator have in common. Bound to the
// node's loop, except where noted.
class SharedContext {
 public:
  SharedContext(SharedDeps given, LogState loaded)
      : deps(std::move(given)),
        loop(deps.world->loop),
        logger(deps.world->logger),
        log(deps.world->replication),
        state(std::move(loaded)),
        applied(state.index().value()),
        reached_at(loop->Now()),
        written_at(reached_at) {}

  // Posts `task` to the loop, where it runs before `stopped` is set. False
  // after Close. Any thread.
  bool Submit(Loop::Function task) {
    const MutexLock lock(&mutex_);
    if (!closed_) loop->Post(std::move(task));
    return !closed_;
  }
  void Close() {  // any thread
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  bool closed() {  // any thread
    const MutexLock lock(&mutex_);
    return closed_;
  }

  // For a request that arrives now. Any thread.
  Time Deadline() const {
    return loop->Now() + deps.options->replication_timeout;
  }
  // Why a request has reached its deadline.
  Status TimeoutError() const {
    if (!trouble.ok()) return trouble;
    return UnavailableError(
        Format("timed out waiting for the replication log, which is slow or "
               "far ahead of this instance ({})",
               TimeoutSetting(*deps.options)));
  }
  // What a caller gets for an error of the log. A remote client must not take
  // the log's login or data for its own, and should try another instance. Any
  // thread.
  Status ForCaller(const Status& error) const {
    if (!deps.options->announce || error.ok() || IsEtcdReason(error.reason())) {
      return error;
    }
    return Status(Code::kUnavailable, error.message(), error.reason());
  }
  // Whether the store takes entries: it is not damaged, and its disk keeps up.
  bool CanApply() const {
    return deps.machine->HasRoom() &&
           deps.store->memtable_bytes() <= limits::kMemtableBytesMax;
  }
  // Whether waiting for the next attempt to read the log is pointless.
  bool stuck() const {
    return !trouble.ok() && trouble.code() != Code::kUnavailable;
  }

  // Sets `trouble` to an error.
  void SetTrouble(const Status& why);
  void ClearTrouble();
  // The trouble, if it says that the log is lost (lost_log.h). Any thread.
  Status lost() const;
  // Clients may have been unable to renew leases from `since` until now.
  void Interrupt(Time since) {
    interruption = Interval{
        .from = interruption ? std::min(interruption->from, since) : since,
        .until = loop->Now()};
  }
  // Every entry that was committed before `time` has been read.
  void CaughtUpTo(Time time) {
    caught_up_to = std::max(caught_up_to.value_or(time), time);
  }
  // Logs an error of the plug-in, unless one was just logged with the same
  // `message`, which must be a literal. Returns whether it did.
  bool Report(std::string_view message, const Status& error);

  // Any thread.
  const SharedDeps deps;
  Loop* const loop;
  Logger* const logger;
  GuardedLog log;

  // After the last entry that has been read.
  LogState state;
  // The store's last entry; any later ones are quiet (LogFollower). Any thread.
  std::atomic<uint64_t> applied;
  std::atomic<uint64_t> entries_read = 0;  // any thread
  std::atomic<bool> leading = false;       // any thread reads
  // OK while the log is readable, and known to be the one that the store
  // copies. Otherwise nothing is appended, and no read is confirmed.
  Status trouble = UnavailableError("the replication log has not responded");
  std::optional<Time> caught_up_to;  // empty while old entries are replayed
  // When the log was last known to respond, and to take writes.
  Time reached_at;
  Time written_at;
  struct Interval {
    Time from;
    Time until;
  };
  // Covers the interruptions for which the leases have not been extended.
  std::optional<Interval> interruption;
  // Counts the times at which the log may have lost renewals.
  uint64_t failovers = 0;
  bool stopped = false;
  // Whether another server runs, or that is not known yet.
  bool may_have_peers = false;
  // If set, is called for each entry that has taken effect.
  std::function<void(const Envelope&)> on_applied;
  // Says that the log has entries to apply. `idle` may be null, or a thread
  // that is awake and has nothing to do.
  std::function<void(CallThread* idle)> on_grown = [](CallThread*) {};

 private:
  struct Reported {
    Code code = Code::kOk;
    Time at = {};
    uint64_t omitted = 0;  // errors since then
  };

  std::map<std::string_view, Reported> reported_;
  std::atomic<bool> is_lost_ = false;
  mutable Mutex mutex_;
  Status lost_ GUARDED_BY(mutex_);
  bool closed_ GUARDED_BY(mutex_) = false;
};

// A thread for blocking calls of the plug-in, one at a time. Bound to the loop.
class CallThread {
 public:
  CallThread(SharedContext* context, const std::string& name)
      : context_(context), thread_(NewLazyLoop(name)) {}

  bool busy() const { return busy_; }

  // Runs `work` on the thread, then passes its result to `done` on the loop,
  // unless the context has stopped. REQUIRES: !busy()
  template <typename Work, typename Done>
  void Run(Work work, Done done) {
    if (context_->stopped) return;
    busy_ = true;
    thread_->Post([this, work = std::move(work), done = std::move(done)] {
      auto result = work();
      // Running the loop here saves a thread switch.
      RunAfter(context_->loop, [&] {
        context_->loop->Post(
            [this, done, result = std::move(result)]() mutable {
              busy_ = false;
              if (!context_->stopped) done(std::move(result));
            });
      });
    });
  }

  // Waits for the work. Not on the loop. REQUIRES: the context has stopped.
  void Join() { thread_.reset(); }

 private:
  SharedContext* const context_;
  bool busy_ = false;
  std::unique_ptr<Loop> thread_;
};

}  // namespace strata::node
