#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "library/db/txn/footprint.h"
#include "library/db/txn/turn_leases.h"
#include "library/db/txn/turn_queue.h"
#include "strata/db.h"

namespace strata::api {

// Keeps other processes from starving a transaction. The transaction claims the
// keys that it reads, by granting leases with well-known IDs
// (library/db/txn/claims.h). Other transactions then delay the commits that
// would change those keys. Waiting transactions queue by tickets, which are
// leases too. Like the TurnQueue, this only provides fairness, so after any
// error the transaction simply continues without it.
//
//   idle      -> queued    takes a ticket, behind those with the same claim
//   queued    -> settling  it is first, has yielded, and grants its claims
//   settling  -> held      commits that missed the claims have had time to end
//   held      -> widening  it lost anyway, perhaps because a Db changes the
//                          keys, and queues for the global claim
//   widening  -> settling  it has that, or another holder has waived it
//   any state -> idle      Release, or an error
//
// Each wait is bounded: a lease is renewed only by a caller that makes
// progress. Used by one thread at a time. Methods that return a Duration return
// 0 if the caller may continue, and otherwise when to call again.
class Priority {
 public:
  Priority(Db* db, TurnQueue* queue)
      : db_(db), queue_(queue), ticket_(db), global_ticket_(db), leases_(db) {}
  ~Priority() { Release(); }
  Priority(const Priority&) = delete;
  Priority& operator=(const Priority&) = delete;

  // If false, no commit of `db` has to yield now.
  static bool MayHaveClaims(Db* db, TurnQueue* queue, Time now);

  // Call before a commit. Waits for the claims on what it writes.
  Duration Yield(const Footprint& keys);
  // Waits for priority, which then lasts for `patience`. The holder calls it
  // again after each conflict.
  Duration Acquire(const Footprint& keys, Duration patience);
  void Release();
  bool held() const { return state_ == State::kHeld; }
  bool idle() const { return state_ == State::kIdle; }

 private:
  enum class State { kIdle, kQueued, kSettling, kHeld, kWidening };

  std::vector<LeaseId> PossibleClaims(const Footprint& keys, Time now);
  bool IsWaived() const;
  std::optional<LeaseStatus> FindClaim(LeaseId id) const;
  // Returns false while it has to wait.
  bool Widen(int64_t ttl_seconds, Time now);
  Duration Claim(const Footprint& keys, Duration patience);
  void Unclaim(LeaseId id, Time now);
  void RaiseFlags(int64_t ttl_seconds);
  void LowerFlags();

  Db* const db_;
  TurnQueue* const queue_;
  State state_ = State::kIdle;
  Time since_{};  // of a wait. kSettling: until when.
  Ticket ticket_;
  Ticket global_ticket_;
  HeldLeases leases_;
  std::vector<LeaseId> claims_;  // each is also in KnownClaims::own

  std::vector<LeaseId> unchecked_;  // claims; it yields to the last one
  Time yielding_since_{};
  std::optional<Time> yielding_until_;
};

}  // namespace strata::api
