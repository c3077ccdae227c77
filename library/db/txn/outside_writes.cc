#include "library/db/txn/outside_writes.h"

#include <atomic>
#include <new>
#include <string>

#include "base/shortage.h"
#include "library/db/txn/turn_queue.h"

namespace strata::api {

uint64_t OpenAttempts::Open(bool has_turn) {
  // Of the process, because a function may also write to another Db.
  static std::atomic<uint64_t> last_id = 0;
  const uint64_t id = ++last_id;
  uint64_t free = 0;
  if (!has_turn && SlotOf(id).compare_exchange_strong(free, id)) return id;
  const MutexLock lock(&mutex_);
  has_turn_[id] = has_turn;
  return id;
}

void OpenAttempts::Close(uint64_t id) {
  if (SlotOf(id) == id) return SlotOf(id).store(0, std::memory_order_release);
  const MutexLock lock(&mutex_);
  has_turn_.erase(id);
}

bool OpenAttempts::IsOpen(uint64_t id) {
  if (id != 0 && SlotOf(id) == id) return true;
  const MutexLock lock(&mutex_);
  return has_turn_.contains(id);
}

bool OpenAttempts::HasTurn(uint64_t id) {
  const MutexLock lock(&mutex_);
  const auto at = has_turn_.find(id);
  return at != has_turn_.end() && at->second;
}

Status RefuseOutsideWrite(Db* db) try {
  if ((current_attempt & kOutsideBit) != 0) return Status::Ok();
  std::string prefix;
  if (!TurnQueue::Of(db, &prefix)->attempts().IsOpen(current_attempt))
    return Status::Ok();
  return FailedPreconditionError(
             "a transaction's function has tried to write past the "
             "transaction, and that write would stay if the transaction "
             "failed; write through the transaction, and for a mapping use "
             "within(txn). If that is deliberate, make the write under "
             "OutsideTransaction (C++), STRATA_OUTSIDE_TRANSACTION (C) or "
             "strata.outside_transaction() (Python)")
      .WithReason(Reason::kOwnWrite);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

}  // namespace strata::api
