#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/index/key_record.h"
#include "engine/key_value.h"

namespace strata::engine {

// A part of the key table that an open is loading into the index: read in
// revision order, and inserted in key order. Building the index in key order is
// much faster than in revision order, where every insert misses the CPU caches.
//
// A value, for one thread at a time; it borrows its bytes from the view, or has
// copies of them if they do not stay valid there.
class RestoreBatch {
 public:
  // Keeps values of up to `value_bytes`.
  explicit RestoreBatch(size_t value_bytes = 0) : value_bytes_(value_bytes) {}

  // This many rows take 4 MB, which the CPU caches hold.
  static constexpr size_t kUsualRows = 32 << 10;
  // A batch has fewer rows if the values that it keeps reach this size.
  static constexpr size_t kMaxKeptBytes = 8 << 20;

  // The row of a change, which borrows `value`, its encoded KeyValue.
  static StatusOr<KeyRecord> RowOf(ChangeId id, bool tombstone,
                                   std::string_view value);

  // Replaces the rows with the next `max_rows` changes, at least one, and the
  // rest of their last revision, unless that makes them more than twice the
  // usual size.
  // DataLoss for a record that is not a valid change.
  Status Read(View::Iterator* iterator, size_t max_rows);
  bool ends_revision() const { return ends_revision_; }
  // Whether the rows are what a range delete leaves: consecutive tombstones of
  // one revision, in key order.
  bool IsRangeDelete() const;
  bool empty() const { return rows_.empty(); }
  size_t size() const { return rows_.size(); }
  uint64_t bytes() const { return bytes_; }  // of the rows in the table
  // The rows in key order; those of one key in revision order.
  const KeyRecord& operator[](size_t i) const { return rows_[order_[i].row]; }
  // The same, and prefetches later rows, which are not adjacent in memory.
  const KeyRecord& Warm(size_t i) const {
    if (i + 2 * kAhead < size()) {
      PrefetchLines(&(*this)[i + 2 * kAhead], sizeof(KeyRecord));
      const KeyRecord& soon = (*this)[i + kAhead];
      PrefetchLines(soon.key.data(), 1);
      PrefetchLines(soon.value.data(), soon.value.size());
    }
    return (*this)[i];
  }

 private:
  // `head` is the 8 bytes of the key after the prefix shared with its
  // neighbours, as a number that sorts like those bytes.
  struct Item {
    uint64_t head;
    uint32_t row;
  };

  static constexpr size_t kAhead = 16;

  void Sort();
  void SortGroup(std::span<Item> items, size_t common, int depth);
  void SortByKey(std::span<Item> items);
  size_t CommonBytes(std::span<const Item> items, size_t known) const;

  size_t value_bytes_;
  std::vector<KeyRecord> rows_;
  uint64_t bytes_ = 0;
  bool ends_revision_ = true;
  Arena copies_;
  std::vector<Item> order_;
};

}  // namespace strata::engine
