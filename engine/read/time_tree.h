#pragma once

#include <functional>
#include <memory>

#include "base/sharded_pointer.h"
#include "base/status.h"
#include "base/types.h"

namespace strata::engine {

struct TimeSpan;   // engine/index/time_block.h
class TimeSearch;  // engine/read/time_search.h

// Summarizes the stored summaries of times, so that a search reads only those
// around its time. Up to 16,384 summaries are leaves themselves, which saves
// reading them, and takes 1 MiB for 4 million revisions. With more, a leaf has
// 8 of them. A node has 8 children. With good clocks, a search enters one node
// on each level for its time, and one for each end of its revisions.
//
// A tree is of one state. The first search of another state builds it again,
// from all summaries. Thread-safe.
class TimeTree {
 public:
  using Visit = std::function<StatusOr<bool>(const TimeSpan& summary)>;
  struct Source {
    std::shared_ptr<const void> state;  // replaced when the summaries change
    // Visits the summaries in order, at least those that end from `from` on,
    // while `visit` returns true.
    std::function<Status(Revision from, const Visit& visit)> for_each;
    // Adds the times of these revisions of one summary to the search.
    std::function<Status(Revision first, Revision last)> add_each;
  };

  // Adds the times of the revisions from `first` to `last`.
  Status Search(const Source& source, Revision first, Revision last,
                TimeSearch* search);

 private:
  struct Levels;
  class Walk;
  StatusOr<std::shared_ptr<const Levels>> LevelsOf(const Source& source);

  // Searches share it, and may still read it when it is replaced.
  AtomicShardedPointer<const Levels> levels_;
};

}  // namespace strata::engine
