// The exported functions for transactions that read, decide and write.
#include "library/c/transactions.h"

#include <chrono>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/mutex.h"
#include "library/c/poller.h"
#include "library/c/requests.h"
#include "library/c/results.h"
#include "library/c/store.h"
#include "library/c/undo.h"
#include "strata/c_many.h"
#include "strata/keys.h"
#include "strata/transaction.h"

namespace strata::c {
namespace {

// `body` takes a Transaction* and returns a Status.
template <typename Body>
const strata_error* WithTransaction(strata_transaction* handle,
                                    const Body& body) {
  return With<OpenTransaction>(
      handle, [&](const std::shared_ptr<OpenTransaction>& open) -> Status {
        const MutexLock lock(open->mutex.get());
        return body(open->txn.get());
      });
}

ResultOr ReadInTransaction(Transaction* txn, const strata_op& op,
                           const KeyRange& range) {
  RETURN_IF_ERROR(CheckFlags(op.flags, STRATA_PREFIX | STRATA_DESCENDING));
  if (op.revision != 0 || op.sort_by != STRATA_KEY ||
      op.min_mod_revision != 0 || op.max_mod_revision != 0 ||
      op.min_create_revision != 0 || op.max_create_revision != 0) {
    return InvalidArgumentError(
        "a range in a strata_transaction takes only keys, a limit and "
        "STRATA_DESCENDING");
  }
  if (range.single()) return PublishRecord(txn->Get(range.key));
  ASSIGN_OR_RETURN(
      const std::vector<Record> records,
      txn->Range({.range = range,
                  .limit = op.limit,
                  .reverse = (op.flags & STRATA_DESCENDING) != 0}));
  const auto result = std::make_shared<Result>();
  for (const Record& record : records) result->Add(record);
  return Publish(result);
}

Status ExecuteInTransaction(Transaction* txn, const strata_op& op,
                            const strata_result** result) {
  RequestBuilder builder;
  ASSIGN_OR_RETURN(const Op request, builder.ToOp(op));
  if (const auto* range = std::get_if<RangeRequest>(&request)) {
    if (result == nullptr) return NullError("the output argument");
    ASSIGN_OR_RETURN(*result, ReadInTransaction(txn, op, range->range));
  } else if (const auto* put = std::get_if<PutRequest>(&request)) {
    RETURN_IF_ERROR(
        CheckFlags(op.flags & (STRATA_PREVIOUS | STRATA_IGNORE_VALUE), 0));
    txn->Put(*put);
  } else if (const auto* gone = std::get_if<DeleteRangeRequest>(&request)) {
    RETURN_IF_ERROR(CheckFlags(op.flags, STRATA_PREFIX | STRATA_WITHIN));
    txn->DeleteRange(gone->range);
  } else {
    return InvalidArgumentError("a strata_transaction takes no STRATA_TXN");
  }
  return Status::Ok();
}

// `target` is a Db or a Transaction.
template <typename Target>
Status IncrementIn(Target* target, strata_bytes key, int64_t delta,
                   int64_t ttl_ms, int64_t* sum) {
  ASSIGN_OR_RETURN(const std::string_view name, ToView(key, "key"));
  if (ttl_ms < 0 || ttl_ms > kTtlMax / std::chrono::milliseconds(1)) {
    return InvalidArgumentError("ttl_ms must be from 0 to 100 years");
  }
  std::optional<Duration> ttl;
  if (ttl_ms > 0) ttl = std::chrono::milliseconds(ttl_ms);
  ASSIGN_OR_RETURN(const int64_t number, target->Increment(name, delta, ttl));
  if (sum != nullptr) *sum = number;
  return Status::Ok();
}

int ToCommitState(Transaction::Outcome::Kind kind) {
  using Kind = Transaction::Outcome::Kind;
  if (kind == Kind::kCommitted) return STRATA_COMMITTED;
  return kind == Kind::kRetry ? STRATA_RETRY : STRATA_WAITING;
}

const strata_error* BeginTransaction(strata_db* db,
                                     const TransactionOptions& options,
                                     strata_transaction** txn) {
  return With<Store>(
      db, txn, [&](const StorePtr& store) -> StatusOr<strata_transaction*> {
        ASSIGN_OR_RETURN(auto begun, Transaction::Begin(store->db(), options));
        return NewHandle<OpenTransaction>(store, std::move(begun));
      });
}

}  // namespace

extern "C" {

const strata_error* strata_transaction_new(strata_db* db, int attempts,
                                           strata_transaction** txn) {
  TransactionOptions options;
  if (attempts != 0) options.attempts_max = attempts;
  return BeginTransaction(db, options, txn);
}

const strata_error* strata_transaction_new_exclusive(strata_db* db,
                                                     strata_transaction** txn) {
  return BeginTransaction(db, {.exclusive = true}, txn);
}

const strata_error* strata_transaction_execute(strata_transaction* txn,
                                               const strata_op* op,
                                               const strata_result** result) {
  if (result != nullptr) *result = nullptr;
  return WithTransaction(txn, [&](Transaction* found) {
    if (op == nullptr) return NullError("op");
    return ExecuteInTransaction(found, *op, result);
  });
}

const strata_error* strata_transaction_get_many(strata_transaction* txn,
                                                const strata_bytes* keys,
                                                size_t count,
                                                const strata_result** result) {
  if (result != nullptr) *result = nullptr;
  return WithTransaction(txn, [&](Transaction* found) -> Status {
    if (result == nullptr) return NullError("the output argument");
    ASSIGN_OR_RETURN(const auto names, ToKeyViews(keys, count));
    ASSIGN_OR_RETURN(*result, PublishRecords(found->GetMany(names)));
    return Status::Ok();
  });
}

const strata_error* strata_transaction_clear(strata_transaction* txn,
                                             strata_bytes prefix) {
  return WithTransaction(txn, [&](Transaction* found) -> Status {
    ASSIGN_OR_RETURN(const std::string_view keys, ToView(prefix, "prefix"));
    return found->DeleteExceptLocks(KeysWithPrefix(keys).range());
  });
}

const strata_error* strata_transaction_revert(
    strata_transaction* txn, const strata_revert_options* options,
    int* outdated, const strata_revert_result** result) {
  if (outdated != nullptr) *outdated = 0;
  if (result != nullptr) *result = nullptr;
  return WithTransaction(txn, [&](Transaction* found) -> Status {
    if (result == nullptr) return NullError("the output argument");
    ASSIGN_OR_RETURN(const RevertOptions revert, ToRevertOptions(options));
    StatusOr<RevertResult> done = found->Revert(revert);
    if (outdated != nullptr) *outdated = found->outdated() ? 1 : 0;
    ASSIGN_OR_RETURN(*result, PublishRevert(std::move(done)));
    return Status::Ok();
  });
}

const strata_error* strata_transaction_attempt(strata_transaction* txn,
                                               uint64_t* attempt) {
  if (attempt != nullptr) *attempt = 0;
  return WithTransaction(txn, [&](Transaction* found) {
    if (attempt == nullptr) return NullError("the output argument");
    *attempt = found->attempt();
    return Status::Ok();
  });
}

uint64_t strata_set_attempt(uint64_t attempt) {
  return Transaction::SetCurrentAttempt(attempt);
}

const strata_error* strata_transaction_require(strata_transaction* txn,
                                               const strata_compare* compare) {
  return WithTransaction(txn, [&](Transaction* found) -> Status {
    if (compare == nullptr) return NullError("compare");
    RequestBuilder builder;
    ASSIGN_OR_RETURN(const Compare condition, builder.ToCompare(*compare));
    found->Require(condition);
    return Status::Ok();
  });
}

const strata_error* strata_transaction_increment(strata_transaction* txn,
                                                 strata_bytes key,
                                                 int64_t delta, int64_t ttl_ms,
                                                 int64_t* sum) {
  if (sum != nullptr) *sum = 0;
  return WithTransaction(txn, [&](Transaction* found) {
    return IncrementIn(found, key, delta, ttl_ms, sum);
  });
}

const strata_error* strata_transaction_commit(strata_transaction* txn,
                                              int64_t timeout_ms,
                                              strata_commit* commit) {
  if (commit != nullptr) *commit = {};
  using Open = std::shared_ptr<OpenTransaction>;
  return With<OpenTransaction>(txn, [&](const Open& open) -> Status {
    if (commit == nullptr) return NullError("the output argument");
    const MutexLock lock(open->mutex.get());
    ASSIGN_OR_RETURN(const Transaction::Outcome outcome,
                     open->txn->Commit(ToTimeout(timeout_ms)));
    if (!outcome.unchanged) open->written = outcome.revision.value();
    *commit = {
        .state = ToCommitState(outcome.kind),
        .revision = outcome.revision.value(),
        .pause_ms = std::chrono::ceil<std::chrono::milliseconds>(outcome.pause)
                        .count()};
    return Status::Ok();
  });
}

const strata_error* strata_transaction_revision(strata_transaction* txn,
                                                int64_t* revision) {
  return With<OpenTransaction>(
      txn, revision,
      [](const std::shared_ptr<OpenTransaction>& open) -> StatusOr<int64_t> {
        return open->written.load();
      });
}

const strata_error* strata_poller_arm_transaction(strata_poller* poller,
                                                  strata_transaction* txn,
                                                  uint64_t tag) {
  return WithTransaction(txn, [&](Transaction* found) -> Status {
    ASSIGN_OR_RETURN(const auto queue, Find<Poller>(poller));
    found->NotifyWhenReady(queue->Reporter(tag));
    return Status::Ok();
  });
}

const strata_error* strata_increment(strata_db* db, strata_bytes key,
                                     int64_t delta, int64_t ttl_ms,
                                     int64_t* sum) {
  if (sum != nullptr) *sum = 0;
  return With<Store>(db, [&](const StorePtr& store) {
    return IncrementIn(store->db(), key, delta, ttl_ms, sum);
  });
}

}  // extern "C"
}  // namespace strata::c
