#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "base/status.h"
#include "engine/read/range.h"
#include "engine/read/selection.h"
#include "engine/requests.h"

namespace strata::engine {

class Deadlines;  // engine/store/deadlines.h

// Evaluates one compare of a transaction in steps, with memory that does not
// grow with its range. Used by one thread at a time. The keyspace and the
// compare must outlive it.
class CompareScan {
 public:
  CompareScan(const Keyspace& keyspace, const Compare& compare,
              const ReadPoint& point)
      : keyspace_(keyspace),
        compare_(compare),
        request_(KeysToCompare(compare)),
        selection_(keyspace, request_, point) {}

  // Like RangeScan::Step.
  StatusOr<bool> Step(size_t* work);
  // REQUIRES: Step has returned true
  bool holds() const { return holds_; }

 private:
  static RangeRequest KeysToCompare(const Compare& compare);
  StatusOr<bool> HoldsForKey(const KeyState& key, size_t* work) const;

  const Keyspace& keyspace_;
  const Compare& compare_;
  const RangeRequest request_;
  Selection selection_;
  bool found_any_ = false;
  bool holds_ = true;
};

// Reads that span several calls. Every revision that was readable when the
// reader was made stays readable through it, whatever is compacted later. Such
// a compaction frees no space until the reader is destroyed, so keep it short.
//
// Thread-safe. It must outlive the selection of its scans, and be destroyed
// before its store.
class PinnedReader {
 public:
  PinnedReader(const Keyspace& keyspace, const Deadlines* deadlines);

  // Keeps `owner` alive as long as this reader, its scans and their results.
  // Call before the reader is used.
  void KeepAlive(std::shared_ptr<const void> owner) {
    owner_ = std::move(owner);
  }

  // Lets it read the revisions that are withheld now (Store::Withhold). Call
  // before the reader is used.
  void IncludeWithheld() { current_ = revision_ = keyspace_.written(); }
  // See ReadPoint. Set only by IncludeWithheld.
  std::optional<Revision> current() const { return current_; }

  // The store's revisions when the reader was made.
  Revision revision() const { return revision_; }
  Revision compacted() const { return pin_->compacted(); }

  // `current` and `changes`: see ReadPoint.
  std::unique_ptr<RangeScan> Scan(const RangeRequest& request,
                                  std::optional<Revision> current,
                                  uint32_t changes = 0) const;
  // Compares at revision().
  std::unique_ptr<CompareScan> Scan(const Compare& compare) const;
  // For a RangeCursor.
  const Keyspace* keyspace() const { return &keyspace_; }
  const Deadlines* deadlines() const { return deadlines_; }

  // Like Store::Range.
  StatusOr<RangeResult> Range(const RangeRequest& request) const;
  // Whether any put has ever had a deadline.
  bool has_deadlines() const;
  // Like Store::ReadDeadline. REQUIRES: this reader can read `revision`
  StatusOr<std::optional<Timestamp>> ReadDeadline(std::string_view key,
                                                  Revision revision) const;
  // Adds to StoreStats::ranges, which scans do not.
  void CountRanges(uint64_t ranges) const;

 private:
  std::shared_ptr<const void> owner_;  // released after the pin
  const Keyspace& keyspace_;
  const Deadlines* const deadlines_;
  std::optional<HistoryPins::Pin> pin_;  // always set
  Revision revision_;
  std::optional<Revision> current_;
};

}  // namespace strata::engine
