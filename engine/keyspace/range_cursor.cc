#include "engine/keyspace/range_cursor.h"

#include <algorithm>
#include <string_view>

#include "engine/key_value.h"

namespace strata::engine {

StatusOr<bool> RangeCursor::Read(const Source& source, const KeyRange& range,
                                 bool reverse, std::vector<KeyValue>* page) {
  ASSIGN_OR_RETURN(
      const RangeResult result,
      source({.range = range,
              .limit = limit_,
              .revision = revision_,
              .sort_order = reverse ? SortOrder::kDescend : SortOrder::kNone,
              .keys_only = keys_only_,
              .uncounted = true,
              .max_bytes = kPageBytes}));
  size_t size = 0;
  for (const std::string_view kv : result.kvs) size += kv.size();
  // The memory of one large value is not kept for the pages after it.
  if (size > bytes_.size() || bytes_.size() > std::max(2 * size, kPageBytes)) {
    bytes_ = std::vector<char>(size);
  }
  page->clear();
  char* to = bytes_.data();
  for (const std::string_view stored : result.kvs) {
    stored.copy(to, stored.size());
    ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue({to, stored.size()}));
    page->push_back(kv);
    to += stored.size();
  }
  // Keys that are selected but do not fit are wasted work.
  const auto fitting =
      static_cast<int64_t>(kPageBytes * page->size() / (size + 1));
  limit_ =
      std::clamp<int64_t>(fitting, 1, std::min(kPageKeys, kGrowth * limit_));
  return result.more;
}

}  // namespace strata::engine
