#ifndef STRATA_DB_PRIORITY_H_
#define STRATA_DB_PRIORITY_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "db/turn_queue.h"
#include "strata/db.h"

namespace strata::api {

// The lease of the transaction that has priority. Tickets have the IDs that
// follow it. All releases must agree on these; see db/README.md.
inline constexpr LeaseId kPriorityLease(0x7374'7261'0000'0000);
inline constexpr int64_t kTicketsMax = int64_t{1} << 32;

// Keeps other processes from starving a transaction. While the priority lease
// exists, the transactions of other processes delay their commits. It uses
// leases, not keys, so that it needs no permission, and no range, watch or
// revision shows it. Like the TurnQueue it is only about fairness, so after any
// error the transaction simply continues without it.
//
//   idle      -> queued    takes the ticket after the highest that exists
//   queued    -> settling  all lower tickets are gone, and it grants the lease
//   settling  -> held      commits that missed the lease have had time to end
//   any state -> idle      Release, or an error
//
// Each wait is bounded: a lease is renewed only by a caller that makes
// progress. Used by one thread at a time. Methods that return a Duration return
// 0 if the caller may continue, and otherwise when to call again.
class Priority {
 public:
  Priority(Db* db, TurnQueue* queue) : db_(db), queue_(queue) {}
  ~Priority() { Release(); }
  Priority(const Priority&) = delete;
  Priority& operator=(const Priority&) = delete;

  // Call before a commit. Waits for the transaction that has priority.
  Duration Yield();
  // Waits for priority, which then lasts for `patience`. The holder renews it.
  Duration Acquire(Duration patience);
  void Release();
  bool held() const { return state_ == State::kHeld; }

 private:
  enum class State { kIdle, kQueued, kSettling, kHeld };

  bool TakeTicket();
  bool IsFirst(Time now);
  Duration Grant(Duration patience);
  void HoldUntil(Time end);
  void Revoke(LeaseId lease);

  Db* const db_;
  TurnQueue* const queue_;
  State state_ = State::kIdle;
  Time since_{};    // kQueued: since when. kSettling: until when.
  Time expires_{};  // of the priority lease, at the earliest
  LeaseId ticket_;
  Time ticket_renewed_{};
  std::vector<LeaseId> earlier_;  // tickets, in ascending order
  std::optional<Time> yielding_since_;
  Time yielding_until_{};
};

}  // namespace strata::api

#endif  // STRATA_DB_PRIORITY_H_
