// Db::Update and Db::Increment, which are transactions on one key.
#include <optional>
#include <string>

#include "base/shortage.h"
#include "base/status.h"
#include "library/db/txn/attempt.h"
#include "library/db/txn/local_access.h"
#include "library/db/txn/priority.h"
#include "library/db/txn/turn_queue.h"
#include "strata/db.h"
#include "strata/transaction.h"

namespace strata {

StatusOr<Revision> Db::Update(std::string_view key, const Edit& edit,
                              int attempts_max) try {
  if (edit == nullptr) {
    return InvalidArgumentError("Update needs an edit function");
  }
  if (attempts_max < 1) return api::TooManyConflicts(attempts_max);
  std::optional<Revision> unchanged;
  const auto body = [&](Transaction& txn) -> Status {
    ASSIGN_OR_RETURN(const std::optional<Record> now, txn.Get(key));
    const std::optional<std::string> value =
        now ? edit((*now)->value) : edit(std::nullopt);
    if (value.has_value()) {
      // ignore_lease is an error for a key that does not exist.
      txn.Put({.key = key, .value = *value, .ignore_lease = now.has_value()});
    } else {
      unchanged = now ? (*now)->mod_revision : Revision();
    }
    return Status::Ok();
  };
  ASSIGN_OR_RETURN(const Revision written,
                   Transact(this, body, {.attempts_max = attempts_max}));
  return unchanged.value_or(written);
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

StatusOr<int64_t> Db::Increment(std::string_view key, int64_t delta,
                                std::optional<Duration> ttl) try {
  if (const api::LocalAccess local(this); local.store() != nullptr) {
    // It must not overtake a transaction that waits for its turn.
    std::string prefix;
    api::TurnQueue* const queue = api::TurnQueue::Of(this, &prefix);
    if (queue->empty() &&
        !api::Priority::MayHaveClaims(this, queue, queue->Now())) {
      ASSIGN_OR_RETURN(const auto added, local.TryAdd(key, delta, ttl));
      if (added.has_value()) return *added;
    }
  }
  int64_t sum = 0;
  const auto body = [&](Transaction& txn) -> Status {
    ASSIGN_OR_RETURN(sum, txn.Increment(key, delta, ttl));
    return Status::Ok();
  };
  RETURN_IF_ERROR(Transact(this, body).status());
  return sum;
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

}  // namespace strata
