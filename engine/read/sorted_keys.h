#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/index/key_record.h"
#include "engine/index/memtable.h"
#include "engine/requests.h"

namespace strata::engine {

// The keys of a range in an order that is not that of their names: by version,
// creation, last change or value. With a limit of k it never keeps more than k:
// a heap of the best, its worst on top.
//
//   limit 2, by version, ascending      a3 b1 c2 d1  ->  b1 d1
//
// Ties keep their insertion order, ascending or descending. Used by one thread.
class SortedKeys {
 public:
  // `limit` 0: all. `state` outlives the object; it has the values.
  SortedKeys(SortTarget target, SortOrder order, int64_t limit,
             const ReadState* state);

  Status Add(const KeyState& key);
  uint64_t added() const { return added_; }
  // The size of the values that it owns, which it does if the view copies.
  uint64_t copied_bytes() const { return copied_bytes_; }
  // Returns the best keys, in order. Call once, after the last Add().
  std::vector<KeyState> Take();

 private:
  struct Row {
    int64_t number = 0;      // what is compared
    std::string_view value;  // then this; one of the two is the same in all
    uint64_t turn = 0;
    KeyState key;
    std::unique_ptr<char[]> copy;  // owns `value`, or is null
  };

  Status Fill(const KeyState& key, Row* row) const;
  Status ReadValue(Row* row) const;
  bool Before(const Row& a, const Row& b) const;

  const SortTarget target_;
  const bool descend_;
  const size_t limit_;
  const ReadState* const state_;
  uint64_t added_ = 0;
  uint64_t copied_bytes_ = 0;
  std::vector<Row> rows_;  // a heap once there are limit_
};

}  // namespace strata::engine
