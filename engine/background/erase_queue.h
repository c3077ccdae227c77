#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "engine/index/key_record.h"

namespace strata::engine {

// Changes that the index has dropped, and that are still to be erased from the
// key table. They enter in key order and leave in revision order.
//
// A large store has millions, and flushes wait while the compactor works. So
// they are kept in buckets of revisions, and no call sorts or moves more than
// one bucket. A value.
class EraseQueue {
 public:
  static constexpr int64_t kBucketRevisions = 1 << 15;

  uint64_t size() const { return size_; }

  // REQUIRES: no Front() since the queue was last empty
  void Add(const RemovedChange& change) {
    buckets_[change.main.value() / kBucketRevisions].push_back(change);
    ++size_;
  }

  // Some of the oldest changes, in order; none only if the queue is empty.
  std::span<const RemovedChange> Front() {
    if (taken_ == front_.size() && !buckets_.empty()) {
      front_ = std::move(buckets_.extract(buckets_.begin()).mapped());
      std::sort(front_.begin(), front_.end());
      taken_ = 0;
    }
    return std::span(front_).subspan(taken_);
  }

  // REQUIRES: count <= Front().size()
  void Pop(size_t count) {
    taken_ += count;
    size_ -= count;
  }

 private:
  std::vector<RemovedChange> front_;  // sorted
  size_t taken_ = 0;                  // popped from front_
  std::map<int64_t, std::vector<RemovedChange>> buckets_;
  uint64_t size_ = 0;
};

}  // namespace strata::engine
