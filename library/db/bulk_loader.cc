#include "strata/bulk_loader.h"

#include "base/shortage.h"
#include "base/status.h"

namespace strata {

BulkLoader::BulkLoader(Db* db, const BulkLoadOptions& options)
    : db_(db), options_(options) {
  if (db == nullptr) status_ = InvalidArgumentError("BulkLoader: db is null");
}

// A full batch is written only when the next put comes, so that Finish has a
// write to sync with.
Status BulkLoader::Put(std::string_view key, std::string_view value) try {
  RETURN_IF_ERROR(status_);
  const uint64_t bytes = key.size() + value.size();
  if (!pending_.empty() && (pending_.size() >= options_.batch_puts ||
                            pending_.bytes() + bytes > options_.batch_bytes)) {
    RETURN_IF_ERROR(WritePending(/*sync=*/false).status());
  }
  pending_.Put(key, value);
  return Status::Ok();
} catch (const std::bad_alloc&) {
  return status_ = OutOfMemoryError();
}

StatusOr<Revision> BulkLoader::Finish() try {
  RETURN_IF_ERROR(status_);
  ASSIGN_OR_RETURN(const Revision revision, WritePending(/*sync=*/true));
  status_ = FailedPreconditionError("the bulk load is finished");
  return revision;
} catch (const std::bad_alloc&) {
  return status_ = OutOfMemoryError(Code::kUnavailable);
}

StatusOr<Revision> BulkLoader::WritePending(bool sync) {
  const StatusOr<WriteResult> result = db_->Write(pending_, {.sync = sync});
  status_ = result.status();
  RETURN_IF_ERROR(status_);
  written_ += pending_.size();
  pending_.Clear();
  return result->revision;
}

}  // namespace strata
