#include "strata/bulk_loader.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/shortage.h"
#include "base/status.h"
#include "library/db/batch_ops.h"
#include "library/db/txn/local_access.h"

namespace strata {
namespace {

// Batches are collected once this many keys have ascended. A large put counts
// as several.
constexpr uint64_t kAscendingPuts = 2048;
constexpr uint64_t kBytesPerExtraPut = 512, kMostExtraPuts = 31;
// A piece is written at either size. Other writers wait for that.
constexpr uint64_t kPieceBytes = 8 << 20;
constexpr uint64_t kPiecePuts = 256 << 10;
// A piece below both sizes does not repay the syncs of writing it directly.
constexpr uint64_t kLeastPieceBytes = 1 << 20;
constexpr uint64_t kLeastPiecePuts = 4096;

}  // namespace

// Batches whose keys ascend throughout.
struct BulkLoader::Piece {
  explicit Piece(Db* db) : access(db) {}

  const api::LocalAccess access;
  std::string ops;                        // never grows beyond its capacity
  std::vector<std::string_view> batches;  // in `ops`
  uint64_t puts = 0;
  uint64_t batch_puts = 0;  // of the largest
};

BulkLoader::BulkLoader(Db* db, const BulkLoadOptions& options)
    : db_(db), options_(options) {
  if (db == nullptr) status_ = InvalidArgumentError("BulkLoader: db is null");
}

BulkLoader::~BulkLoader() = default;

// A full batch is written only when the next put comes, so that Finish has a
// write to sync with.
Status BulkLoader::Put(std::string_view key, std::string_view value) try {
  RETURN_IF_ERROR(status_);
  const uint64_t bytes = key.size() + value.size();
  if (!pending_.empty() && (pending_.size() >= options_.batch_puts ||
                            pending_.bytes() + bytes > options_.batch_bytes)) {
    RETURN_IF_ERROR(Collect());
    if (!pending_.empty()) {
      RETURN_IF_ERROR(Write(&pending_, /*sync=*/false).status());
    }
  }
  const uint64_t puts = 1 + std::min(bytes / kBytesPerExtraPut, kMostExtraPuts);
  ascending_ = key > last_key_ ? ascending_ + puts : 0;
  last_key_ = key;
  pending_.Put(key, value);
  return Status::Ok();
} catch (const std::bad_alloc&) {
  return status_ = OutOfMemoryError();
}

StatusOr<Revision> BulkLoader::Finish() try {
  RETURN_IF_ERROR(status_);
  if (piece_ != nullptr && piece_->puts > 0) {
    RETURN_IF_ERROR(Collect());
    RETURN_IF_ERROR(WritePiece());
  }
  piece_ = nullptr;
  ASSIGN_OR_RETURN(const Revision revision, Write(&pending_, /*sync=*/true));
  status_ = FailedPreconditionError("the bulk load is finished");
  return revision;
} catch (const std::bad_alloc&) {
  return status_ = OutOfMemoryError(Code::kUnavailable);
}

Status BulkLoader::Collect() {
  const std::string_view ops = api::BatchOps::Of(pending_);
  // At least what the batch has counted, so all of its keys must have ascended.
  const uint64_t own = pending_.size() + ops.size() / kBytesPerExtraPut;
  if (ascending_ < kAscendingPuts + own || ops.size() > kPieceBytes)
    return WritePiece();
  if (piece_ == nullptr) piece_ = std::make_unique<Piece>(db_);
  Piece& piece = *piece_;
  if (piece.puts >= kPiecePuts || piece.ops.size() + ops.size() > kPieceBytes) {
    RETURN_IF_ERROR(WritePiece());
  }
  if (piece.puts == 0) {
    if (piece.access.store() == nullptr) return Status::Ok();
    const StatusOr<bool> takes = piece.access.TryLoad({});
    if (!takes.ok() || !*takes) return Status::Ok();
    piece.ops.reserve(kPieceBytes);
  }
  const size_t begin = piece.ops.size();
  piece.batches.push_back(
      std::string_view(piece.ops.append(ops)).substr(begin));
  piece.puts += pending_.size();
  piece.batch_puts = std::max<uint64_t>(piece.batch_puts, pending_.size());
  pending_.Clear();
  return Status::Ok();
}

Status BulkLoader::WritePiece() {
  if (piece_ == nullptr || piece_->puts == 0) return Status::Ok();
  Piece& piece = *piece_;
  StatusOr<bool> loaded = false;
  if (piece.puts >= kLeastPiecePuts || piece.ops.size() >= kLeastPieceBytes) {
    loaded =
        piece.access.TryLoad({{piece.batches, piece.puts}, piece.batch_puts});
  }
  if (!loaded.ok()) return status_ = loaded.status();
  if (*loaded) {
    written_ += piece.puts;
  } else {
    WriteBatch batch;
    for (std::string_view ops : piece.batches) {
      for (engine::PlainOp put; engine::ConsumeOp(&ops, &put);) {
        batch.Put(put.key, put.value);
      }
      RETURN_IF_ERROR(Write(&batch, /*sync=*/false).status());
    }
  }
  piece.ops.clear();
  piece.batches.clear();
  piece.puts = piece.batch_puts = 0;
  return Status::Ok();
}

StatusOr<Revision> BulkLoader::Write(WriteBatch* batch, bool sync) {
  const StatusOr<WriteResult> result = db_->Write(*batch, {.sync = sync});
  status_ = result.status();
  RETURN_IF_ERROR(status_);
  written_ += batch->size();
  batch->Clear();
  return result->revision;
}

}  // namespace strata
