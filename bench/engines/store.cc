#include "bench/engines/store.h"

#include <algorithm>

namespace strata::bench {

Status StoreReader::GetMany(std::span<const std::string_view> keys,
                            const Visit& visit) {
  for (const std::string_view key : keys) {
    ASSIGN_OR_RETURN(const auto value, Get(key));
    if (value.has_value()) visit(key, *value);
  }
  return Status::Ok();
}

Status Store::LoadSorted(uint64_t count, const SortedPuts& put_at) {
  constexpr uint64_t kBatch = 1000;
  std::vector<std::string> keys(kBatch);
  std::vector<Change> batch;
  for (uint64_t at = 0; at < count; at += kBatch) {
    batch.resize(std::min(kBatch, count - at));
    for (size_t i = 0; i < batch.size(); ++i) {
      batch[i] = put_at(at + i);
      batch[i].key = keys[i].assign(batch[i].key);
    }
    RETURN_IF_ERROR(Write(batch));
  }
  return Status::Ok();
}

}  // namespace strata::bench
