#ifndef STRATA_ENGINE_BTREE_ZSTD_WALK_H_
#define STRATA_ENGINE_BTREE_ZSTD_WALK_H_

#include <optional>
#include <string_view>

#include "engine/btree/cursor.h"
#include "engine/btree/page/descent.h"

namespace strata::engine::btree {

enum class WalkOrder { kAscending, kDescending };

// Calls `Status visit(PageId leaf, const Item&)` for each element of `bucket`,
// whether it is a value or a nested bucket. Stops at the first error.
template <typename Visit>
Status WalkItems(const PageSource& source, const Bucket& bucket,
                 WalkOrder order, const Visit& visit, int depth = 0) {
  if (!bucket.exists) return Status::Ok();
  const PageId id = bucket.root == 0 ? bucket.where : PageId(bucket.root);
  if (depth > kMaxDepth) return source.Damaged(id, "the tree is too deep");
  ASSIGN_OR_RETURN(Page page, source.Read(id));
  if (bucket.root == 0) page = bucket.leaf;
  for (int i = 0; i < page.count(); ++i) {
    const int at = order == WalkOrder::kAscending ? i : page.count() - 1 - i;
    Item item;
    if (!page.Get(at, &item)) return source.Damaged(id, kOutside);
    RETURN_IF_ERROR(page.is_leaf()
                        ? visit(id, item)
                        : WalkItems(source, Bucket::AtRoot(item.child), order,
                                    visit, depth + 1));
  }
  return Status::Ok();
}

// The last value of `bucket` whose key is at most `key`. It is on the leaf that
// a search for `key` reaches, because a branch has its children's first keys.
inline StatusOr<std::optional<Item>> FindFloor(const PageSource& source,
                                               const Bucket& bucket,
                                               std::string_view key) {
  if (!bucket.exists) return std::optional<Item>();
  PageId id = bucket.root == 0 ? bucket.where : PageId(bucket.root);
  Descent descent(key);
  for (int depth = 0; depth <= kMaxDepth; ++depth) {
    ASSIGN_OR_RETURN(Page page, source.Read(id));
    if (bucket.root == 0) page = bucket.leaf;
    if (page.is_leaf() && page.count() == 0) return std::optional<Item>();
    const int at = page.is_leaf() ? page.ChildFor(key) : descent.Enter(page);
    Item item;
    if (at < 0 || !page.Get(at, &item)) return source.Damaged(id, kOutside);
    if (page.is_leaf()) {
      const bool found = item.flags == 0 && !KeyLess(key, item.key);
      return found ? std::optional(item) : std::nullopt;
    }
    id = item.child;
  }
  return source.Damaged(id, "the tree is too deep");
}

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_ZSTD_WALK_H_
