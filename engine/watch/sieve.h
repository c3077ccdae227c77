#pragma once

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "engine/store/store.h"
#include "engine/watch/interest.h"

namespace strata::engine {

// Reads the watched changes of a revision that does not fit in memory as a
// whole. Used by one thread.
class Sieve {
 public:
  // Copies `range`.
  void Add(const KeyRange& range) { ranges_.Add(range, /*watcher=*/nullptr); }

  // Reads all of the revision `request.from` in parts. The result is complete
  // unless there are too_wide() ranges. Call once.
  StatusOr<ChangeList> Read(const Store& store, ChangeRequest request,
                            uint64_t max_changes);
  // If more than `max_changes` are watched, the ranges with the most of them.
  const std::vector<KeyRange>& too_wide() const { return too_wide_; }

 private:
  InterestIndex ranges_{/*random_seed=*/1};
  std::vector<KeyRange> too_wide_;
};

}  // namespace strata::engine
