#include "engine/store/pinned_reader.h"

#include <algorithm>
#include <string_view>

#include "engine/key_value.h"
#include "engine/store/compare.h"
#include "engine/store/deadlines.h"

namespace strata::engine {

// "Nothing has changed since" holds for every older key, and for an empty
// range.
RangeRequest CompareScan::KeysToCompare(const Compare& compare) {
  RangeRequest request = {.range = compare.range, .uncounted = true};
  if (compare.result != CompareResult::kLess || compare.number <= 0)
    return request;
  const Revision bound(compare.number);
  if (compare.target == CompareTarget::kMod) request.min_mod_revision = bound;
  if (compare.target == CompareTarget::kCreate)
    request.min_create_revision = bound;
  return request;
}

StatusOr<bool> CompareScan::Step(size_t* work) {
  // Small chunks, because the values of a chunk are read without a pause.
  constexpr size_t kChunkKeys = 64;
  while (*work > 0) {
    const size_t granted = std::min(*work, kChunkKeys);
    size_t left = granted;
    ASSIGN_OR_RETURN(const bool done, selection_.Step(&left));
    *work -= granted - left;
    uint64_t matches = 0;
    for (const KeyState& key : selection_.TakeKeys(&matches)) {
      found_any_ = true;
      ASSIGN_OR_RETURN(holds_, HoldsForKey(key, work));
      if (!holds_) return true;
    }
    if (!done) continue;
    holds_ = found_any_ || HoldsForNoKey(compare_);
    return true;
  }
  return false;
}

StatusOr<bool> CompareScan::HoldsForKey(const KeyState& key,
                                        size_t* work) const {
  if (compare_.target != CompareTarget::kValue &&
      compare_.target != CompareTarget::kLease) {
    return HoldsFor(compare_, WithoutValue(key));
  }
  // A view that copies values keeps them, so each value gets a view of its own.
  const auto state = ForOneRange(selection_.state());
  ASSIGN_OR_RETURN(const std::string_view bytes, keyspace_.Value(*state, key));
  *work -= std::min(*work, 1 + bytes.size() / RangeScan::kBytesPerWork);
  ASSIGN_OR_RETURN(const KeyValue kv, DecodeKeyValue(bytes));
  return HoldsFor(compare_, kv);
}

PinnedReader::PinnedReader(const Keyspace& keyspace, const Deadlines* deadlines)
    : keyspace_(keyspace), deadlines_(deadlines) {
  const ReaderLock lock(&keyspace.lock);
  pin_.emplace(&keyspace.pins, keyspace.compacted);
  revision_ = keyspace.revision();
}

std::unique_ptr<RangeScan> PinnedReader::Scan(const RangeRequest& request,
                                              std::optional<Revision> current,
                                              uint32_t changes) const {
  const ReadPoint point = {
      .current = current, .changes = changes, .compacted = compacted()};
  return std::make_unique<RangeScan>(keyspace_, request, point, owner_);
}

std::unique_ptr<CompareScan> PinnedReader::Scan(const Compare& compare) const {
  const ReadPoint point = {.current = revision_, .compacted = compacted()};
  return std::make_unique<CompareScan>(keyspace_, compare, point);
}

bool PinnedReader::has_deadlines() const { return deadlines_->count() > 0; }

StatusOr<std::optional<Timestamp>> PinnedReader::ReadDeadline(
    std::string_view key, Revision revision) const {
  ASSIGN_OR_RETURN(const auto deadline, keyspace_.damage->Run([&] {
    return deadlines_->Find(key, revision);
  }));
  return std::optional<Timestamp>(deadline);
}

StatusOr<RangeResult> PinnedReader::Range(const RangeRequest& request) const {
  CountRanges(1);
  if (owner_ == nullptr)
    return ReadRange(keyspace_, request, current_, compacted());
  const std::unique_ptr<RangeScan> scan = Scan(request, current_);
  size_t work = SIZE_MAX;
  RETURN_IF_ERROR(scan->Step(&work).status());
  return scan->Take();
}

void PinnedReader::CountRanges(uint64_t ranges) const {
  keyspace_.CountRanges(ranges);
}

}  // namespace strata::engine
