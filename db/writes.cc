#include <optional>
#include <string>
#include <utility>

#include "base/shortage.h"
#include "base/status.h"
#include "db/attempt.h"
#include "db/batch_txn.h"
#include "db/outside_writes.h"
#include "engine/txn_writes.h"
#include "strata/db.h"
#include "strata/transaction.h"

// Db's default writes.
namespace strata {

StatusOr<PutResult> Db::Put(std::string_view key, std::string_view value,
                            const WriteOptions& options) try {
  if (!options.sync.has_value()) return Put(key, value);
  ASSIGN_OR_RETURN(const WriteResult written,
                   Write(WriteBatch().Put(key, value), options));
  return PutResult{.revision = written.revision, .prev = {}};
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<WriteResult> Db::Write(const WriteBatch& batch, const WriteOptions&) {
  // A transaction may not write a key twice.
  const WriteBatch disjoint = batch.WithoutOverlaps();
  const TxnRequest txn = api::TxnOf(disjoint);
  if (txn.success.empty()) {
    ASSIGN_OR_RETURN(const Revision current, CurrentRevision());
    return WriteResult{.revision = current, .unchanged = true};
  }
  ASSIGN_OR_RETURN(const TxnResult result, Txn(txn));
  return WriteResult{result.revision, !engine::HasChanged(result)};
}

StatusOr<Revision> Db::Update(std::string_view key, const Edit& edit,
                              int attempts_max) try {
  if (edit == nullptr) {
    return InvalidArgumentError("Update needs an edit function");
  }
  if (attempts_max < 1) return api::TooManyConflicts(attempts_max);
  std::optional<Revision> unchanged;
  const auto body = [&](Transaction& txn) -> Status {
    // A caller that sets the attempts gets them all, whoever causes conflicts.
    const api::AttemptScope scope(
        attempts_max == kUpdateAttemptsMax ? txn.attempt() : 0);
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

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<EraseResult> Db::EraseCompacted(const EraseWatch& /*progress*/) {
  return UnimplementedError("this Db does not implement EraseCompacted");
}

}  // namespace strata
