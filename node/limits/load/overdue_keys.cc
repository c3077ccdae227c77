#include "node/limits/load/overdue_keys.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "engine/key_value.h"
#include "engine/store/compare.h"

namespace strata::node {

StatusOr<bool> OverdueKeys::Step(size_t* work) {
  while (!done_ && *work > 0) RETURN_IF_ERROR(ReadPage(work));
  return done_;
}

Status OverdueKeys::ReadPage(size_t* work) {
  RangeRequest request = {.range = {next_, end_},
                          .limit = 256,
                          .keys_only = compare_ == nullptr,
                          .uncounted = true};
  request.max_bytes = 1 << 20;
  const auto scan = reader_->Scan(request, reader_->revision());
  size_t unlimited = SIZE_MAX;
  RETURN_IF_ERROR(scan->Step(&unlimited).status());
  const RangeResult page = scan->Take();
  *work -= std::min(*work, SIZE_MAX - unlimited + page.kvs.size());
  for (const std::string_view encoded : page.kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
    ASSIGN_OR_RETURN(const std::optional<Timestamp> deadline,
                     reader_->ReadDeadline(kv.key, reader_->revision()));
    next_.assign(kv.key).push_back('\0');
    if (!deadline.has_value() || *deadline > now_) {
      found_live_ = true;
      holds_ = holds_ && (!compare_ || engine::HoldsFor(*compare_, kv));
    } else if (compare_ == nullptr) {
      keys_.emplace_back(kv.key);
      memory_bytes_ += sizeof(std::string) + kv.key.size();
    }
  }
  done_ = !page.more || !holds_;
  if (done_ && compare_ != nullptr && !found_live_)
    holds_ = engine::HoldsForNoKey(*compare_);
  return Status::Ok();
}

int64_t OverdueKeys::Widen(int64_t limit) const {
  if (limit <= 0) return limit;
  return limit + std::min<int64_t>(std::ssize(keys_), INT64_MAX - limit);
}

Status OverdueKeys::Hide(int64_t limit, RangeResult* result) const {
  size_t kept = 0;
  for (const std::string_view encoded : result->kvs) {
    ASSIGN_OR_RETURN(const KeyValue kv, engine::DecodeKeyValue(encoded));
    if (!std::ranges::binary_search(keys_, kv.key, std::less<>()))
      result->kvs[kept++] = encoded;
  }
  if (limit > 0 && std::cmp_greater(kept, limit)) {
    kept = static_cast<size_t>(limit);
    result->more = true;
  }
  result->kvs.resize(kept);
  result->count -= std::min<int64_t>(result->count, std::ssize(keys_));
  return Status::Ok();
}

}  // namespace strata::node
