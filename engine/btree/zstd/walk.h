#ifndef STRATA_ENGINE_BTREE_ZSTD_WALK_H_
#define STRATA_ENGINE_BTREE_ZSTD_WALK_H_

#include "engine/btree/cursor.h"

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

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_ZSTD_WALK_H_
