#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "base/shortage.h"
#include "base/status.h"
#include "db/batch_txn.h"
#include "db/reads.h"
#include "strata/db.h"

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
    return WriteResult{.revision = current};
  }
  ASSIGN_OR_RETURN(const TxnResult result, Txn(txn));
  return WriteResult{.revision = result.revision};
}

StatusOr<Revision> Db::Update(std::string_view key, const Edit& edit,
                              int attempts_max) try {
  if (edit == nullptr) {
    return InvalidArgumentError("Update needs an edit function");
  }
  ASSIGN_OR_RETURN(std::optional<Record> now, Get(key));
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    const std::optional<std::string> value =
        now ? edit((*now)->value) : edit(std::nullopt);
    const Revision seen = now ? (*now)->mod_revision : Revision();
    if (!value.has_value()) return seen;
    TxnRequest txn;
    txn.compare.push_back({.range = {.key = key},
                           .target = CompareTarget::kMod,
                           .number = seen.value()});
    // ignore_lease is an error for a key that does not exist.
    txn.success.emplace_back(PutRequest{
        .key = key, .value = *value, .ignore_lease = now.has_value()});
    txn.failure.emplace_back(RangeRequest{.range = {.key = key}});
    ASSIGN_OR_RETURN(TxnResult result, Txn(txn));
    if (result.succeeded) return result.revision;
    RangeResult* const read =
        result.responses.empty()
            ? nullptr
            : std::get_if<RangeResult>(&result.responses.front());
    if (read == nullptr) {
      return InternalError("the transaction's response lacks its range");
    }
    ASSIGN_OR_RETURN(now, api::FirstRecord(std::move(*read)));
  }
  return Status(Code::kAborted, "another writer changed the key in each of " +
                                    std::to_string(attempts_max) + " attempts");
} catch (const std::bad_alloc&) {
  return OutOfMemoryError(Code::kUnavailable);
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<EraseResult> Db::EraseCompacted(const EraseWatch& /*progress*/) {
  return UnimplementedError("this Db does not implement EraseCompacted");
}

}  // namespace strata
