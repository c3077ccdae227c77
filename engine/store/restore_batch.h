#ifndef STRATA_ENGINE_STORE_RESTORE_BATCH_H_
#define STRATA_ENGINE_STORE_RESTORE_BATCH_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/key_value.h"

namespace strata::engine {

// A stretch of the key table on its way into the index at open: read in
// revision order, handed on in key order. Building the index in key order is
// much faster than in revision order, where every insert misses the CPU caches.
//
// A value, for one thread at a time; it borrows its keys from the view, or has
// copies of them if the view's keys do not stay valid.
class RestoreBatch {
 public:
  struct Row {
    std::string_view key;
    ChangeId id;
    int64_t create = 0;
    int64_t version = 0;
    LeaseId lease{};
    bool tombstone = false;
    uint32_t checksum = 0;  // see KeyState
  };

  // So many rows take 5 MB, which caches hold.
  static constexpr size_t kUsualRows = 64 << 10;

  // The row of a change, which borrows `value`, its encoded KeyValue.
  static StatusOr<Row> RowOf(ChangeId id, bool tombstone,
                             std::string_view value);

  // Replaces the rows with the next `max_rows` changes, or as many as there
  // are. DataLoss for a record that is not a valid change.
  Status Read(View::Iterator* iterator, size_t max_rows);
  bool empty() const { return rows_.empty(); }
  size_t size() const { return rows_.size(); }
  // The key of the row that ForEach visits as number `i`.
  std::string_view key(size_t i) const { return rows_[order_[i].row].key; }
  // REQUIRES: !empty()
  Revision newest() const { return rows_.back().id.main; }

  // Calls `visit` for each row, by key; those of one key in revision order.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    for (size_t i = 0; i < order_.size(); ++i) {
      // Neither the rows nor the keys are side by side in this order.
      if (i + 2 * kAhead < order_.size()) {
        __builtin_prefetch(&rows_[order_[i + 2 * kAhead].row]);
        __builtin_prefetch(rows_[order_[i + kAhead].row].key.data());
      }
      visit(rows_[order_[i].row]);
    }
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

  std::vector<Row> rows_;
  std::deque<std::string> copies_;
  std::vector<Item> order_;
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_RESTORE_BATCH_H_
