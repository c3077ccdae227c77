#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/env.h"
#include "engine/btree/cursor.h"
#include "engine/key_value.h"

namespace strata::engine::btree {

// The leaves of one state's key table, by their first changes: what the
// branches say, in a third of their size. A search reads one or two cache lines
// of it, instead of several pages. Immutable.
class LeafTable {
 public:
  struct Leaf {
    uint32_t main;  // from first_revision()
    uint32_t sub;
    uint32_t page;
  };

  // Reads all branches. Null if there are none, if one is damaged, or if the
  // numbers do not fit. REQUIRES: `source` starts at mapping.data()
  static std::unique_ptr<LeafTable> Build(const PageSource& source,
                                          const Bucket& bucket,
                                          const Mapping& mapping);

  Revision first_revision() const { return first_; }
  const Leaf* end() const { return leaves_.data() + leaves_.size(); }
  // Where Find begins, for a prefetch.
  const Leaf* Near(ChangeId id) const {
    return &leaves_[starts_[MainOf(id) >> shift_]];
  }
  // The last leaf that begins at or before `id`, or the first one.
  const Leaf* Find(ChangeId id) const {
    const auto order = [](uint64_t main, uint32_t sub) {
      return main << 32 | sub;
    };
    const uint64_t main = MainOf(id);
    const uint32_t* const span = &starts_[main >> shift_];
    const Leaf* leaf = &leaves_[span[0]];
    for (size_t count = span[1] - span[0] + 1; count > 1; count -= count / 2) {
      const Leaf* const middle = leaf + count / 2;
      leaf = order(middle->main, middle->sub) <= order(main, id.sub) ? middle
                                                                     : leaf;
    }
    return leaf;
  }

 private:
  uint64_t MainOf(ChangeId id) const {
    return std::clamp<int64_t>(id.main - first_, 0, leaves_.back().main + 1);
  }
  bool AddLeavesOf(const Page& branch, PageId end);
  void Index();

  Revision first_;
  std::vector<Leaf> leaves_;
  // For each span of 2^shift_ revisions, the last leaf that begins before it.
  std::vector<uint32_t> starts_;
  int shift_ = 0;
};

// Builds a state's table once its searches have cost about as much as that
// does. So neither a program that reads a few keys pays for it, nor one whose
// writes soon replace the state. Thread-safe.
class LazyLeafTable {
 public:
  static constexpr uint64_t kPagesPerSearch = 8;
  // Bounds the table's memory to 13 MiB, and the delay of the read that builds
  // it.
  static constexpr uint64_t kMaxPages = 1 << 20;

  // Null until it is built.
  const LeafTable* get() const {
    return ready_.load(std::memory_order_acquire);
  }
  void CountSearches(uint64_t count, const PageSource& source,
                     const Bucket& bucket, const Mapping& mapping);

 private:
  std::atomic<uint64_t> searches_ = 0;
  std::unique_ptr<LeafTable> table_;  // set by the thread that passes the count
  std::atomic<const LeafTable*> ready_ = nullptr;
};

}  // namespace strata::engine::btree
