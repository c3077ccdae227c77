#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/mutex.h"
#include "recipes/at_once.h"
#include "strata/db.h"

namespace strata {

// The state that a session shares with its locks and elections, which may
// outlive it. They reach the store only through this class, so none does after
// the session is closed. Thread-safe.
class SessionCore : public std::enable_shared_from_this<SessionCore> {
 public:
  // A waiting caller's deadline and cancellation state.
  struct Waiter {
    Time deadline = Time::max();
    // The core's mutex guards these two. An annotation cannot name it, as a
    // waiter does not know its core.
    bool stopped = false;
    WatchReader* reader = nullptr;  // the watch that it blocks on
  };

  // `db` and `loop` are not used after Close.
  SessionCore(Db* db, Loop* loop, LeaseId lease, std::function<void()> on_lost)
      : db_(db), loop_(loop), lease_(lease), on_lost_(std::move(on_lost)) {}

  // Starts renewing the lease, whose TTL was set by a call sent at `sent`.
  void Begin(Time sent, int64_t ttl_seconds);
  // Cancels all waits, and blocks until they have returned.
  void Close();

  LeaseId lease() const { return lease_; }
  bool lost() const;
  Duration left() const;
  // Records that the store reported the lease as not found.
  void LeaseIsGone();

  // `timeout` from now; Duration::max() is never.
  Time Deadline(Duration timeout) const;

  // The time left of a wait, as the timeout of a client call; 0 is unlimited.
  Duration Remaining(const Waiter& waiter) const;
  // The error for a lost session.
  static Status Lost();

  // Runs a transaction and calls `done` once, synchronously or on a thread of
  // the store. Works in a lost session, but fails in a closed one. `timeout` is
  // as in TxnAtOnce.
  void Txn(const TxnRequest& request, Duration timeout,
           Answered<TxnResult> done);
  // Waits until `key` may have been deleted after the revision `seen`.
  Status AwaitChange(Waiter* waiter, std::string_view key, Revision seen);

  // Waits until `done`, which is called with the mutex held, returns true.
  // Fails with DeadlineExceeded, Canceled after Stop, or FailedPrecondition if
  // the session is lost.
  Status Await(const Waiter& waiter, const std::function<bool()>& done);
  // Sleeps briefly before a retry.
  Status Pause(const Waiter& waiter);
  // Changes state that an Await may be waiting for.
  void Update(const std::function<void()>& change);
  void Stop(Waiter* waiter);

  // Waits until no other lock of this session has `name`, and reserves it. This
  // is needed because all of a session's locks for one name use the same key.
  Status Reserve(const Waiter& waiter, const std::string& name);
  void Free(const std::string& name);

  // Runs `function` on the loop after a moment, unless the session is closed.
  void TryLater(std::function<void()> function);
  // The same after `delay`. Close waits for it, so it may call WatchDeletes and
  // read such watches.
  void RunAfter(Duration delay, std::function<void()> function);
  StatusOr<std::unique_ptr<WatchReader>> WatchDeletes(std::string_view key,
                                                      Revision from);

 private:
  // Returns false if the session is closed. Otherwise the caller may use the
  // store until Leave.
  bool Enter();
  void Leave();

  bool LostNow() const REQUIRES(mutex_);
  Status WhyEnded(const Waiter& waiter) const REQUIRES(mutex_);
  void EndWaits() REQUIRES(mutex_);
  Status AwaitNext(Waiter* waiter, WatchReader* reader, Revision seen);

  // Records that the TTL was reset no earlier than `sent`.
  void Extend(Time sent, int64_t ttl_seconds) REQUIRES(mutex_);
  void RenewAfter(Duration delay) REQUIRES(mutex_);
  void CheckAtEnd() REQUIRES(mutex_);
  // On the loop.
  void Renew();
  void Check();
  // Any thread.
  void Renewed(Time sent, const StatusOr<int64_t>& ttl_seconds);

  Db* const db_;
  Loop* const loop_;
  const LeaseId lease_;
  const std::function<void()> on_lost_;

  mutable Mutex mutex_;
  CondVar changed_;
  Duration renewal_interval_ GUARDED_BY(mutex_){};
  Time end_ GUARDED_BY(mutex_){};  // of the lease, at the earliest
  Loop::TimerId renewal_ GUARDED_BY(mutex_) = 0;
  Loop::TimerId check_ GUARDED_BY(mutex_) = 0;
  bool gone_ GUARDED_BY(mutex_) = false;           // as reported by the store
  bool loss_reported_ GUARDED_BY(mutex_) = false;  // to waiters, on_lost
  bool in_on_lost_ GUARDED_BY(mutex_) = false;
  bool closed_ GUARDED_BY(mutex_) = false;
  int calls_ GUARDED_BY(mutex_) = 0;  // between Enter and Leave
  std::set<WatchReader*> readers_ GUARDED_BY(mutex_);
  std::set<std::string> names_ GUARDED_BY(mutex_);
};

}  // namespace strata
