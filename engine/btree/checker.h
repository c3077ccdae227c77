#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/btree/cursor.h"
#include "engine/btree/freelist.h"
#include "engine/btree/page/meta.h"

namespace strata::engine::btree {

// How much of a file a walk checks.
enum class CheckDepth {
  // The branches, and that no page has two parents. Leaves are not read, so
  // this is cheap enough for an open that knows the free pages.
  kBranches,
  // Each header and element: bounds, number and kind; the order of keys on a
  // page and between a branch and its children; that the elements' bytes are
  // consecutive; and that no page is reached twice.
  kAll,
  // Also that a branch has two children and each child's first key, as both
  // bbolt and Strata write it. A file that fails this can still be read.
  kStrict,
};

// Walks the pages that a meta reaches. Reads pages of a pinned state. Used by
// one thread.
class Checker {
 public:
  // Receives each fault as a DataLoss. Returning false ends the walk.
  using Report = std::function<bool(const Status& fault)>;

  // A branch or leaf as the walk meets it: parents before children, keys in
  // order. Its elements are not checked yet. Valid during the call.
  struct Visit {
    PageId id;  // of an inline bucket, the page that holds it
    const Page& page;
    bool is_inline;
    int depth;
    // The names from the outermost bucket on; empty in the bucket of buckets.
    const std::vector<std::string_view>& bucket;
  };
  using Visitor = std::function<void(const Visit&)>;

  Checker(const PageSource& source, const Meta& meta, CheckDepth depth,
          Report report);

  // Sets the visitor that Walk() of kAll or kStrict calls for each page.
  void SetVisitor(Visitor visitor) { visitor_ = std::move(visitor); }

  // Also compares the pages with what `mark` knows of them.
  void Walk(const Mark& mark = {});

  // Each page below the high water mark must be in the tree or in `free`, not
  // in both. After Walk() of kAll or kStrict.
  void CompareFreelist(const std::vector<PageRun>& free);

  // Checks that no page in `free` was reached. Call after Walk().
  void ExpectUnreached(const std::vector<PageRun>& free);

  // The pages that Walk() of kAll or kStrict did not reach.
  std::vector<PageRun> Unreached() const { return RunsWithout(reached_); }

  // The pages that Walk() of any depth reached, by number, without their
  // overflow pages.
  const std::vector<bool>& heads() const { return heads_; }

 private:
  // A subtree's keys are in [low, high); no high: no end.
  struct Bounds {
    std::string_view low;
    std::optional<std::string_view> high;
    uint32_t link = 0;  // to its top page
  };

  void WalkTree(const PageRef& root, int depth);
  void WalkPage(PageId id, const Bounds& bounds, int depth);
  // Walks only the branches of a tree.
  void WalkBranchesOf(const PageRef& root);
  void WalkBranchLevel(PageId id, const Bounds& bounds, int levels_below);
  // How many levels are below `root`, along one edge; -1 after a fault.
  int LevelsBelow(PageId root, bool left);
  void WalkBranch(PageId id, const Page& page, const Bounds& bounds, int depth);
  void WalkLeaf(PageId id, const Page& page, const Bounds& bounds, int depth);
  void WalkBucket(PageId id, const Item& item, int depth);
  void Show(PageId id, const Page& page, bool is_inline, int depth) const;
  // Checks the page but not its children, before any descent.
  bool CheckItems(PageId id, const Page& page, const Bounds& bounds,
                  std::vector<Item>* items);
  // False, after a fault, if one of the pages was reached before.
  bool Reach(PageId first, uint64_t count);
  void WalkFreelist(PageId id);
  bool Fault(PageId page, std::string_view what);
  bool Fault(const Status& fault);

  const PageSource source_;
  const Meta meta_;
  const CheckDepth depth_;
  const Report report_;
  Visitor visitor_;
  std::vector<std::string_view> bucket_;  // the one being walked
  std::vector<bool> reached_;
  std::vector<bool> heads_;
  bool faultless_ = true;
  bool stopped_ = false;
  int leaf_depth_ = -1;  // of the tree being walked, once a leaf was met
};

}  // namespace strata::engine::btree
