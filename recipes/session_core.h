#ifndef STRATA_RECIPES_SESSION_CORE_H_
#define STRATA_RECIPES_SESSION_CORE_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/loop.h"
#include "base/mutex.h"
#include "recipes/at_once.h"
#include "strata.h"

namespace strata {

// What a session shares with its locks and elections, which may outlive it.
// They reach the store through it alone, so that none does when the session is
// closed. Thread-safe.
class SessionCore : public std::enable_shared_from_this<SessionCore> {
 public:
  // Who waits, until when, and whether somebody has put an end to it.
  struct Waiter {
    Time deadline = Time::max();
    // The core's mutex guards these two. An annotation cannot name it, as a
    // waiter does not know its core.
    bool stopped = false;
    WatchReader* reader = nullptr;  // what it sleeps in
  };

  // `db` and `loop` are not used after Close.
  SessionCore(Db* db, Loop* loop, LeaseId lease, std::function<void()> on_lost)
      : db_(db), loop_(loop), lease_(lease), on_lost_(std::move(on_lost)) {}

  // Begins to renew the lease, which got its time by a call sent at `sent`.
  void Begin(Time sent, int64_t ttl_seconds);
  // Ends what waits, and waits until it has.
  void Close();

  LeaseId lease() const { return lease_; }
  bool lost() const;
  Duration left() const;
  // The store says that there is no such lease.
  void LeaseIsGone();

  // `timeout` from now; Duration::max() is never.
  Time Deadline(Duration timeout) const;

  // What is left of a wait, as a timeout of a client's call: 0 is no end.
  Duration Remaining(const Waiter& waiter) const;
  // Why nothing is held any more.
  static Status Lost();

  // Makes a transaction, and calls `done` once: here and now, or on a thread of
  // the store. A session that is lost still may; one that is closed gives an
  // error. `timeout` is as in TxnAtOnce.
  void Txn(const TxnRequest& request, Duration timeout,
           Answered<TxnResult> done);
  // Waits until `key` may have been deleted, at `revision` or later.
  Status AwaitChange(Waiter* waiter, std::string_view key, Revision revision);

  // Waits for `done`, which is called with the mutex held. Else why not:
  // DeadlineExceeded, Canceled by Stop, FailedPrecondition if the session is
  // lost.
  Status Await(const Waiter& waiter, const std::function<bool()>& done);
  // Waits a moment before something is tried again.
  Status Pause(const Waiter& waiter);
  // Changes what an Await waits for.
  void Update(const std::function<void()>& change);
  void Stop(Waiter* waiter);

  // Waits until nobody in this session has `name`, and takes it: the key of a
  // session tells its locks apart from those of others, not from each other.
  Status Reserve(const Waiter& waiter, const std::string& name);
  void Free(const std::string& name);

  // Runs `function` on the loop after a moment, unless the session is closed.
  void TryLater(std::function<void()> function);

 private:
  // False if it is closed. Else the store may be called until Leave.
  bool Enter();
  void Leave();

  bool LostNow() const REQUIRES(mutex_);
  Status WhyEnded(const Waiter& waiter) const REQUIRES(mutex_);
  void EndWaits() REQUIRES(mutex_);
  Status AwaitNext(Waiter* waiter, WatchReader* reader);

  // The lease has its time since `sent`.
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
  Duration ttl_ GUARDED_BY(mutex_){};
  Time end_ GUARDED_BY(mutex_){};  // of the lease, at the earliest
  Loop::TimerId renewal_ GUARDED_BY(mutex_) = 0;
  Loop::TimerId check_ GUARDED_BY(mutex_) = 0;
  bool gone_ GUARDED_BY(mutex_) = false;     // the store has said so
  bool told_ GUARDED_BY(mutex_) = false;     // all who wait, and on_lost
  bool telling_ GUARDED_BY(mutex_) = false;  // on_lost runs
  bool closed_ GUARDED_BY(mutex_) = false;
  int calls_ GUARDED_BY(mutex_) = 0;  // between Enter and Leave
  std::set<WatchReader*> readers_ GUARDED_BY(mutex_);
  std::set<std::string> names_ GUARDED_BY(mutex_);
};

}  // namespace strata

#endif  // STRATA_RECIPES_SESSION_CORE_H_
