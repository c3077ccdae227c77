#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "engine/btree/page/page.h"
#include "strata/storage_options.h"

namespace strata::engine::btree {

// Neighbouring pages [first, first + count).
struct PageRun {
  PageId first;
  uint64_t count = 0;

  PageId end() const { return first + count; }
  friend bool operator==(const PageRun&, const PageRun&) = default;
};

// The set of writable pages. Its two forms differ only in which of the fitting
// runs they choose. With n runs, taking and giving one costs O(log n) in both.
// Used by one thread.
//
//   array  a bit for each page, and a tree over the bits that knows the longest
//          run below each node; takes the lowest run that fits, so that the
//          file's end empties first; 1/8 byte of memory for each page
//   map    the runs by place and by length; takes the shortest run that fits,
//          so that long ones stay for long nodes; 100 bytes for each run
class FreeRuns {
 public:
  static std::unique_ptr<FreeRuns> New(FreelistType type);
  virtual ~FreeRuns() = default;

  // Takes `count` neighbouring pages out, if any run is long enough.
  virtual std::optional<PageId> Take(uint64_t count) = 0;
  // Takes from the lowest run that fits. The map examines one run per length.
  virtual std::optional<PageId> TakeLowest(uint64_t count) = 0;
  // Removes the run that ends at `end` and returns its length.
  // REQUIRES: no page from `end` on is in the set
  virtual uint64_t TakeTail(PageId end) = 0;
  // Adds pages to the set. Returns false if one of them is in it already; the
  // others may or may not be added then. `runs` may be in any order.
  virtual bool Give(const std::vector<PageRun>& runs) = 0;
  virtual uint64_t count() const = 0;
  // Sorted; neighbours joined. O(pages).
  virtual std::vector<PageRun> runs() const = 0;
};

// The pages whose bit is not set.
std::vector<PageRun> RunsWithout(const std::vector<bool>& pages);

// The first `pages` pages of the sorted `runs` from the page `from` on.
std::vector<PageRun> RunsFrom(const std::vector<PageRun>& runs, PageId from,
                              uint64_t pages);

// Sorts and joins neighbours. False if two runs overlap.
bool Normalize(std::vector<PageRun>* runs);

// Like Normalize(), for two lists together. The first must be sorted.
bool MergeRuns(std::vector<PageRun> sorted, std::vector<PageRun> more,
               std::vector<PageRun>* merged);

}  // namespace strata::engine::btree
