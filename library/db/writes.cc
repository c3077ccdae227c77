#include <utility>

#include "base/shortage.h"
#include "base/status.h"
#include "engine/key_bounds.h"
#include "engine/store/txn_writes.h"
#include "library/db/batch_ops.h"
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

StatusOr<DeleteRangeResult> Db::DeleteWithin(
    const IteratorOptions& bounds) try {
  return DeleteRange({.range = KeyBounds::Of(bounds).range()});
} catch (const std::bad_alloc&) {
  return OutOfMemoryError();
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<WriteResult> Db::Write(const WriteBatch& batch, const WriteOptions&) {
  // A transaction may not write a key twice.
  const api::DisjointOps disjoint(batch);
  const TxnRequest txn = api::TxnOf(disjoint.ops());
  if (txn.success.empty()) {
    ASSIGN_OR_RETURN(const Revision current, CurrentRevision());
    return WriteResult{.revision = current, .unchanged = true};
  }
  ASSIGN_OR_RETURN(const TxnResult result, Txn(txn));
  return WriteResult{result.revision, !engine::HasChanged(result)};
}

// NOLINTNEXTLINE(google-default-arguments): see db.h
StatusOr<EraseResult> Db::EraseCompacted(const EraseWatch& /*progress*/) {
  return UnimplementedError("this Db does not implement EraseCompacted");
}

}  // namespace strata
