#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/read/keyspace.h"
#include "engine/read/selection.h"
#include "engine/requests.h"

namespace strata::engine {

// Serves a range as etcd does. Any thread; never waits for the disk's writes.
// `current` overrides the newest revision: readers pass nullopt; the apply
// thread sets it, because its own changes are not published yet. `compacted`:
// see ReadPoint.
//
// OutOfRange if the request names a compacted or future revision, DataLoss if
// the backend is damaged. A damaged index is rebuilt first: see ReadPoint.
StatusOr<RangeResult> ReadRange(const Keyspace& keyspace,
                                const RangeRequest& request,
                                std::optional<Revision> current,
                                std::optional<Revision> compacted = {});

// A range that is read in steps, so that its reader can take turns with others,
// account for the memory, and stop. It first selects keys in the index, then
// locates the values that it has not copied from there.
//
// Work is counted in units: one for an index entry, one for a value, and one
// for each kBytesPerWork of a value.
//
// Used by one thread at a time. The keyspace and the bytes that the request
// borrows must outlive it.
class RangeScan {
 public:
  static constexpr size_t kBytesPerWork = 1024;

  // `owner`, which may be null, is kept as long as the scan or a result.
  RangeScan(const Keyspace& keyspace, const RangeRequest& request,
            const ReadPoint& point, std::shared_ptr<const void> owner = nullptr)
      : owner_(std::move(owner)),
        keyspace_(keyspace),
        request_(request),
        selection_(keyspace, request_, point) {
    selection_.CopyRows();
  }

  // Both continue the scan and subtract from `*work`; they return false if it
  // is used up before they are done. After Select has returned true, the scan
  // needs no HistoryPins::Pin any more. Step includes Select.
  StatusOr<bool> Select(size_t* work);
  StatusOr<bool> Step(size_t* work);

  // The number and total size of the key-values located so far.
  uint64_t keys() const { return result_.kvs.size(); }
  uint64_t bytes() const { return bytes_; }
  // An estimate of the memory that the scan holds.
  uint64_t memory_bytes() const;

  // Returns the key-values located since the last call. Their copies are freed
  // with the result, and no longer count in memory_bytes().
  RangeResult Take();

 private:
  using Copies = std::deque<std::string>;

  // Adds the next key-value to the result, and returns its stored size.
  StatusOr<size_t> AddNext(std::string_view located);
  void Append(std::string_view kv);

  const std::shared_ptr<const void> owner_;
  const Keyspace& keyspace_;
  const RangeRequest request_;
  Selection selection_;
  bool selected_ = false;
  std::vector<KeyState> keys_;
  size_t next_ = 0;  // in keys_
  RangeResult result_;
  uint64_t bytes_ = 0;
  std::shared_ptr<Copies> copies_;  // shared with the result
  uint64_t copied_bytes_ = 0;       // there, or by the backend's view
  uint64_t index_row_bytes_ = 0;    // kept by selection_
  // Reads the values of the next result, and goes with it.
  std::shared_ptr<const ReadState> state_;
  bool view_copies_ = false;
};

// The first `max` keys of the range that exist, the open transaction's changes
// included. For the apply thread. The keys point into `copies`.
StatusOr<std::vector<std::string_view>> LiveKeys(const Keyspace& keyspace,
                                                 const KeyRange& range,
                                                 size_t max, Arena* copies);

}  // namespace strata::engine
