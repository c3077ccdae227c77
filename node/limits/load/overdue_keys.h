#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/requests.h"
#include "engine/store/pinned_reader.h"

namespace strata::node {

// Finds the keys of a range whose deadlines have passed, for a store that
// cannot delete them and so leaves them out of its reads of the present. It
// visits every key of the range, in steps.
//
// Used by one thread at a time. The reader and the bytes of the range or the
// compare are borrowed until Step has returned true.
class OverdueKeys {
 public:
  // Both look at reader->revision(). The second also evaluates `compare` for
  // the other keys of its range.
  OverdueKeys(const engine::PinnedReader* reader, const KeyRange& range,
              Timestamp now)
      : reader_(reader), now_(now), next_(range.key), end_(range.end) {}
  OverdueKeys(const engine::PinnedReader* reader, const Compare* compare,
              Timestamp now)
      : OverdueKeys(reader, compare->range, now) {
    compare_ = compare;
  }

  // Like RangeScan::Step.
  StatusOr<bool> Step(size_t* work);
  uint64_t memory_bytes() const { return memory_bytes_; }

  // The rest REQUIRES that Step has returned true.

  // Whether the compare holds.
  bool holds() const { return holds_; }
  // The limit with which to read, so that `limit` keys remain after Hide.
  int64_t Widen(int64_t limit) const;
  // Takes the overdue keys out of a result for the range, and out of its count.
  // Then cuts it to `limit` keys, if that is positive.
  Status Hide(int64_t limit, RangeResult* result) const;

 private:
  Status ReadPage(size_t* work);

  const engine::PinnedReader* const reader_;
  const Timestamp now_;
  const Compare* compare_ = nullptr;
  std::string next_;  // where the next page begins
  const std::string_view end_;
  bool done_ = false;
  bool found_live_ = false;
  bool holds_ = true;
  std::vector<std::string> keys_;  // sorted
  uint64_t memory_bytes_ = 0;
};

}  // namespace strata::node
