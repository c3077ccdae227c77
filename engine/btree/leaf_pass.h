#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/btree/cursor.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// Leaves to rewrite, by bucket: one key from each leaf, in ascending order.
struct Touches {
  std::map<std::string, std::vector<std::string>> keys;
  uint64_t pages = 0;  // that the leaves have now
};

// An incremental walk over the leaves of all buckets in key order, which
// chooses the leaves to rewrite. The tree may change between steps: the walk
// remembers no page, only the key it has reached. Used by one thread.
class LeafPass {
 public:
  // Chooses neighbours that would fit into fewer pages.
  static LeafPass Pack() { return LeafPass(std::nullopt); }
  // Chooses pages from `target` on, and one leaf below each such branch.
  static LeafPass MoveFrom(PageId target) { return LeafPass(target); }

  // Chooses the next leaves, until they have `pages` pages or the step has
  // examined enough. `root` is that of the bucket of buckets. Nested buckets
  // are not moved: etcd has none.
  StatusOr<Touches> Next(const PageSource& source, PageId root, uint64_t pages);
  // Whether all leaves have been examined.
  bool done() const { return done_; }

 private:
  struct Level {
    PageId id;
    Page page;
    int at;
  };
  // The branches from a root to a leaf's parent.
  using Path = std::vector<Level>;
  // The state of one call of Next().
  struct Step {
    const PageSource* source;
    uint64_t pages;
    uint64_t looked_at = 0;
    Touches touches = {};
    std::set<PageId> branches = {};  // that will be rewritten

    bool full() const;
  };

  explicit LeafPass(std::optional<PageId> target) : target_(target) {}

  Status WalkBucket(PageId root, Step* step);
  void FinishBucket();
  // Descends from `id` along `key`; empty if that page is a leaf.
  StatusOr<Path> Descend(const PageSource& source, PageId id,
                         std::string_view key) const;
  // Moves to the next parent of leaves; false if there is none.
  StatusOr<bool> NextParent(const PageSource& source, Path* path) const;
  // Examines the leaves of the last branch from its `at` on, and advances `at`.
  Status ChooseToPack(Path* path, Step* step);
  Status ChooseToMove(Path* path, Step* step);
  bool IsHigh(PageId id) const { return target_ && id >= *target_; }
  Status Touch(const Path& path, const Item& leaf, Step* step) const;

  std::optional<PageId> target_;
  std::string bucket_;  // being walked, or before the next
  std::string key_;     // of its next leaf
  bool done_ = false;
};

}  // namespace strata::engine::btree
