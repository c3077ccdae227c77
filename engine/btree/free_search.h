#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/btree/free_runs.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// Incrementally finds the free pages of a state that has the mark, while
// commits continue. The branches name all pages in use except the overflow
// pages of leaves. So a leaf is read only if the page after it is not known to
// be in use:
//
//   page       2 3 4 5 6 7 8 9
//   named by   b L L . . L b L     b: a branch, L: a leaf, '.': no page
//                  ^               is read: 5 may belong to it, or 5 and 6
//
// With small values the search reads one page in a hundred, and the neighbours
// of free pages. If values take many pages, it reads nearly all.
//
// The search must meet no damage and find as many pages in use as the mark
// counts, and each branch must begin with its parent's key for it. On any
// anomaly it walks the whole state in one step, which identifies the fault.
//
// Used by one thread. The state's pages must stay as they are until it is done.
class FreeSearch {
 public:
  // REQUIRES: the state has a mark that counts the pages
  explicit FreeSearch(const FoundMeta& found);

  const Meta& meta() const { return found_.meta; }

  // Reads about this many more pages, or until it is done. Returns the number
  // read.
  // REQUIRES: `source` is that of the state, and checks each use
  uint64_t Step(const PageSource& source, uint64_t pages);
  bool done() const { return done_; }

  // The first hundred faults, each a DataLoss. If there is any, no page may be
  // treated as free.
  const std::vector<Status>& faults() const { return faults_; }
  // Reports the faults that have not been reported yet.
  void ReportFaults(const std::function<void(const std::string&)>& report);

  // Once done: the pages below the high water mark that it did not reach.
  std::vector<PageRun> Unreached() const { return RunsWithout(reached_); }

 private:
  // A page to read. In a bucket's tree it is a branch, this many levels above
  // the leaves; in the bucket of buckets it may be a leaf.
  struct Todo {
    PageId id;
    int levels;
    std::string key = {};  // its parent's key; "" for a root
    uint32_t link;
  };
  static constexpr int kNames = -1;

  // These read one page, and return its length in pages.
  uint64_t Read(const PageSource& source, const Todo& todo);
  uint64_t ReadLeaf(const PageSource& source, PageId id);

  void NameChildren(const Todo& todo, const Page& branch);
  void NameBuckets(const PageSource& source, PageId id, const Page& leaf);
  void Name(const PageRef& page, int levels);
  void Reach(PageId first, uint64_t count);
  // The next leaf that is to be read; the high water mark if there is none.
  PageId NextOpenLeaf();
  void Finish(const PageSource& source);
  void WalkAll(const PageSource& source);

  const FoundMeta found_;
  std::vector<Todo> todo_;
  std::vector<bool> reached_;
  std::vector<bool> leaves_;  // named, and not read
  uint64_t next_leaf_ = 0;    // those before it are done
  uint64_t used_ = 0;         // pages reached
  bool odd_ = false;
  std::vector<Status> faults_;
  size_t told_ = 0;
  bool done_ = false;
};

}  // namespace strata::engine::btree
