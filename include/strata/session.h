#ifndef STRATA_INCLUDE_STRATA_SESSION_H_
#define STRATA_INCLUDE_STRATA_SESSION_H_

#include <cstdint>
#include <functional>
#include <memory>

#include "strata/db.h"

namespace strata {

class Loop;
class SessionCore;

// The timeout of a call that waits without limit.
inline constexpr Duration kForever = Duration::max();

// One thread that renews the leases of any number of sessions. Thread-safe. It
// must outlive its sessions, and must not be destroyed from an `on_lost`.
//
// Renewals through a Client, with or without a prefix, are asynchronous. Any
// other Db (such as Client::With) should respond quickly, because the other
// sessions wait for it.
class SessionKeeper {
 public:
  // Starts a thread.
  SessionKeeper();
  // Borrows the program's loop. Long tasks on it delay the renewals.
  explicit SessionKeeper(Loop* loop);
  ~SessionKeeper();

  Loop* loop() const { return loop_; }

 private:
  const std::unique_ptr<Loop> owned_;
  Loop* const loop_ = owned_.get();
};

struct SessionOptions {
  // The lease's TTL. If a program exits without Close, others wait this long
  // for its locks. For those, the time counts also while a store of Db::Open
  // that is not replicated is closed.
  int64_t ttl_seconds = 60;
  // Resumes an earlier session, with its locks and keys. 0 grants a new lease.
  LeaseId lease{};
  // Called once if the lease is lost, on the keeper's thread; not after Close.
  // It may make any call, and destroy the session, but it delays the other
  // sessions.
  std::function<void()> on_lost = nullptr;
};

// A lease that is kept alive for as long as this object lives. Locks,
// candidacies and keys attached to the lease end with it.
//
//   SessionKeeper keeper;
//   auto session = Session::Open(db, &keeper, {.ttl_seconds = 10});
//   if (!session.ok()) return Fail(session.status());
//   db->Put({.key = "workers/1", .value = "here",
//            .lease = (*session)->lease()});
//   ...
//   (*session)->Close();  // workers/1 is gone
//
// The lease is renewed after a third of its TTL, and sooner after a failure, so
// an outage of half the TTL is harmless. In a longer outage the session counts
// as lost one TTL after the last successful renewal was sent. That is before
// the lease can expire, so no other program holds its locks yet, provided that
// both clocks run at the same rate.
//
// Thread-safe. Borrows the store, which must outlive it.
class Session {
 public:
  // InvalidArgument for a TTL below one second, NotFound if `lease` has ended.
  static StatusOr<std::unique_ptr<Session>> Open(Db* db, SessionKeeper* keeper,
                                                 SessionOptions options = {});

  // Stops renewing the lease without revoking it, so another session can resume
  // it. Waits only for a running `on_lost`, unless it is called from there.
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  // Revokes the lease, which releases its locks and deletes its keys. After an
  // error the lease expires with its TTL.
  Status Close();

  LeaseId lease() const;
  // True, permanently, once the lease may have expired or Close was called.
  bool lost() const;
  // How long the lease is certain to last, even if the store is unreachable.
  Duration left() const;

  // Used by locks and elections.
  const std::shared_ptr<SessionCore>& core() const { return core_; }

 private:
  Session(Db* db, std::shared_ptr<SessionCore> core)
      : db_(db), core_(std::move(core)) {}

  Db* const db_;
  const std::shared_ptr<SessionCore> core_;
};

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_SESSION_H_
