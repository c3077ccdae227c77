#include "strata/pieces.h"

#include <algorithm>
#include <utility>

#include "base/status.h"

namespace strata {
namespace {

// Start small: the value sizes are unknown, and each may be 1.5 MB.
constexpr int64_t kFirstKeys = 16;
// The growth limit per piece: a few small values predict little about the rest.
constexpr int64_t kGrowthMax = 8;

}  // namespace

Pieces::Pieces(const Db* db, Keys keys, const PiecesOptions& options)
    : db_(db), keys_(std::move(keys)), options_(options), limit_(kFirstKeys) {}

StatusOr<std::vector<Record>> Pieces::Next() {
  if (db_ == nullptr) return InvalidArgumentError("the Db is null");
  if (done_) return std::vector<Record>();
  ASSIGN_OR_RETURN(const RangeResult piece,
                   db_->Range({.range = keys_.range(),
                               .limit = limit_,
                               .revision = options_.revision,
                               .keys_only = options_.keys_only,
                               .uncounted = true,
                               .max_bytes = options_.piece_bytes}));
  ASSIGN_OR_RETURN(std::vector<Record> records, Decode(piece));
  if (options_.revision <= Revision()) options_.revision = piece.revision;
  done_ = !piece.more || records.empty();
  if (!done_) {
    // The smallest possible next key.
    keys_.key.assign(records.back()->key).push_back('\0');
    Guess(piece);
  }
  return records;
}

void Pieces::Guess(const RangeResult& piece) {
  uint64_t bytes = 0;
  for (const std::string_view each : piece.kvs) bytes += each.size();
  const uint64_t average = std::max<uint64_t>(bytes / piece.kvs.size(), 1);
  const auto fitting = static_cast<int64_t>(
      std::min<uint64_t>(options_.piece_bytes / average, kPieceKeysMax));
  limit_ = std::clamp<int64_t>(fitting, 1, limit_ * kGrowthMax);
}

}  // namespace strata
