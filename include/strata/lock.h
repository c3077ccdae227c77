#ifndef STRATA_INCLUDE_STRATA_LOCK_H_
#define STRATA_INCLUDE_STRATA_LOCK_H_

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "strata/session.h"

namespace strata {

class QueuePlace;

// A distributed lock, identified by name. `etcdctl lock` and a server's Lock
// service use the same keys. The lock is released when its session ends.
//
//   NamedLock lock(**session, "jobs/nightly");
//   if (Status got = lock.Lock(std::chrono::seconds(10)); !got.ok()) ...
//   ...                   // exclusive while the session lives
//   lock.Unlock();        // or the destructor
//
// A program that was paused may not know yet that its session is lost and that
// another program holds the lock. So make writes conditional on the lock:
//
//   Txn().If(lock.StillHeld()).Then(Put("report", text)).Commit(db);
//   txn.Require(lock.StillHeld());  // in Transact, of <strata/transaction.h>
//
// For other resources, use revision() as a fencing token: each holder has a
// greater one than all earlier holders.
//
// Not thread-safe, except for Stop. Two locks with one name exclude each other
// even within one session. Calls also return the store's errors, and
// FailedPrecondition if the session is lost.
class NamedLock {
 public:
  NamedLock(const Session& session, std::string_view name);
  // Starts to unlock, without waiting for the result.
  ~NamedLock();

  // Waits for the lock; waiters get it in order of arrival. DeadlineExceeded
  // after `timeout` and Canceled after Stop; neither leaves a key behind.
  Status Lock(Duration timeout = kForever);
  // Returns false, without waiting, if the lock is held.
  StatusOr<bool> TryLock(Duration timeout = kForever);
  // Joins the queue, and needs no thread to wait. Unless this fails, `done` is
  // called once: with OK when the lock is held, or with the error that ends the
  // wait, such as Reason::kLockNameInUse. That happens before this returns, or
  // on the keeper's thread, and not after the session is closed. It must not
  // block, throw or call the library. In any state, Unlock leaves the queue,
  // and drops a `done` that has not begun.
  Status BeginLock(std::function<void(const Status&)> done);
  // Releases the lock; does nothing if it is not held. After DeadlineExceeded
  // the release continues in the background.
  Status Unlock(Duration timeout = kForever);
  // Cancels a waiting Lock and all later ones. Thread-safe.
  void Stop();

  // Whether the lock is held and the session is not lost. If another caller
  // deletes its key, a watch reports that shortly afterwards.
  bool held() const;
  // A condition that is true while this lock is held. Borrows from the lock.
  Compare StillHeld() const;
  // The lock's key, and the revision that created it.
  const std::string& key() const;
  Revision revision() const;

 private:
  const std::string name_;
  const std::unique_ptr<QueuePlace> place_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_LOCK_H_
