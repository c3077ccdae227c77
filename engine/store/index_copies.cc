#include "engine/store/index_copies.h"

#include <algorithm>
#include <chrono>

#include "engine/read/selection.h"
#include "engine/store/restore_batch.h"

namespace strata::engine {

void OverwriteBurst::Note(const Counts& now, uint64_t live_keys) {
  constexpr double kShortestSeconds = 0.02;
  constexpr double kLeastBytesPerSecond = 16 << 20;
  constexpr double kTurnoverSeconds = 10;
  if (until_ && now.at >= *until_) End();
  // A rebuilt index counts its changes from zero again.
  if (!last_ || now.changes < last_->changes) last_ = now;
  const double seconds =
      std::chrono::duration<double>(now.at - last_->at).count();
  if (seconds < kShortestSeconds) return;
  const auto rate = [seconds](uint64_t amount) {
    return static_cast<double>(amount) / seconds;
  };
  if (rate(now.written_bytes - last_->written_bytes) >= kLeastBytesPerSecond &&
      rate(now.changes - last_->changes) * kTurnoverSeconds >=
          static_cast<double>(live_keys)) {
    until_ = now.at + pause_;
    written_bytes_ += now.written_bytes - last_->written_bytes;
  }
  last_ = now;
}

ConversionCost ConversionCost::Of(LayerSpan layers, size_t value_bytes,
                                  const BackendSizes& database,
                                  uint64_t live_keys) {
  ConversionCost cost;
  uint64_t lacking = 0;
  for (const auto& layer : layers) {
    const ValueCopies copies = layer->copies();
    const uint64_t keys = layer->summary().keys;
    if (copies.Lacks(value_bytes)) lacking += keys;
    const uint64_t bytes = uint64_t{copies.kibibytes} << 10;
    cost.dropped_bytes += bytes - std::min(bytes, keys * value_bytes);
  }
  const uint64_t rows = std::max(database.in_use_bytes + database.saved_bytes,
                                 database.uncompressed_bytes);
  cost.added_bytes = std::min(lacking * value_bytes, rows);
  cost.read_bytes =
      rows / std::max<uint64_t>(1, live_keys) * std::min(lacking, live_keys);
  return cost;
}

size_t CopySource::AddValue(KeyRecord* record) {
  if (state_ == nullptr) state_ = ForOneRange(keyspace_->CurrentState());
  const StatusOr<std::string_view> row = state_->Value(record->newest);
  if (!row.ok()) return 0;
  const StatusOr<KeyRecord> read =
      RestoreBatch::RowOf(record->newest.id, /*tombstone=*/false, *row);
  if (read.ok() && read->detail == RowDetail::kValue) {
    record->lease = read->lease;
    record->value = read->value;
    record->detail = RowDetail::kValue;
  }
  return row->size();
}

}  // namespace strata::engine
