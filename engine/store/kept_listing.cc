#include "engine/store/kept_listing.h"

#include <algorithm>

#include "engine/store/past_reader.h"

namespace strata::engine {
namespace {

// Reading a listed change takes about this much work, so a scan that takes no
// more to find one has wasted nothing.
constexpr size_t kKeptChangeWork = 128;
// These bound a call's time and memory.
constexpr size_t kWalkWorkMax = 1 << 20;
constexpr size_t kListedBytesMax = 4 << 20;
constexpr size_t kListedKeyOverhead = 64;

}  // namespace

Status KeptChanges::ListMore(PastReader* past, Revision limit) {
  if (wasted_ > 2 * tried_ && tried_ < kWalkWorkMax) {
    tried_ = wasted_;
    ASSIGN_OR_RETURN(const bool complete, ListByKey(past, limit, tried_));
    if (complete) return Status::Ok();
  }
  const size_t before = past->work();
  ASSIGN_OR_RETURN(
      until_, past->ScanChanges(until_, limit,
                                [this](ChangeId id, std::string_view key) {
                                  if (keys_.Contains(key))
                                    listed_.push_back({id, std::string(key)});
                                }));
  const size_t work = past->work() - before;
  wasted_ += work - std::min(work, listed_.size() * kKeptChangeWork);
  return Status::Ok();
}

StatusOr<bool> KeptChanges::ListByKey(PastReader* past, Revision limit,
                                      size_t work) {
  const size_t end = past->work() + work;
  std::deque<Listed> found;
  size_t bytes = 0;
  const auto affordable = [&] {
    return past->work() <= end && bytes <= kListedBytesMax;
  };
  for (keep::KeySpan rest = keys_; !rest.empty();) {
    ASSIGN_OR_RETURN(const auto keys, past->NextKeys(&rest));
    for (const std::string& key : keys) {
      RETURN_IF_ERROR(past->ForEachChange(
          key, EndOf(limit), [&](ChangeId id, const PastChange& /*change*/) {
            if (id.main <= until_) return false;
            found.push_back({id, key});
            bytes += kListedKeyOverhead + key.size();
            return affordable();
          }));
      if (!affordable()) return false;
    }
  }
  std::ranges::sort(found, {}, &Listed::id);
  listed_ = std::move(found);
  until_ = limit;
  return true;
}

Status KeptDiffKeys::Search(PastReader* past) {
  RETURN_IF_ERROR(past->CheckFloors(rest_, after_));
  const size_t before = past->work();
  if (credit_ <= 0 || changed_bytes_ > kListedBytesMax) {
    ASSIGN_OR_RETURN(listed_, past->NextKeys(&rest_));
    // Comparing the keys takes twice as much again.
    credit_ += 3 * static_cast<int64_t>(past->work() - before);
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(
      scanned_,
      past->ScanChanges(
          scanned_, until_, [this](ChangeId /*id*/, std::string_view key) {
            if (rest_.Contains(key) && changed_.emplace(key).second)
              changed_bytes_ += kListedKeyOverhead + key.size();
          }));
  credit_ -= static_cast<int64_t>(past->work() - before);
  if (scanned_ < until_) return Status::Ok();
  // The scan does not show a purged key, whose comparison must fail.
  ASSIGN_OR_RETURN(const auto gaps, past->Gaps(rest_, after_, 1));
  if (!gaps.empty()) changed_.insert(gaps.front().begin);
  changed_.erase(changed_.begin(), changed_.lower_bound(rest_.begin));
  listed_.swap(changed_);
  rest_.end = rest_.begin;
  return Status::Ok();
}

}  // namespace strata::engine
