#pragma once

#include <optional>
#include <string_view>

#include "engine/btree/cursor.h"

namespace strata::engine::btree {

enum class WalkOrder { kAscending, kDescending };

// Calls `Status visit(PageId leaf, const Item&)` for each element of `bucket`,
// whether it is a value or a nested bucket. Stops at the first error.
template <typename Visit>
Status WalkItems(const PageSource& source, const Bucket& bucket,
                 WalkOrder order, const Visit& visit, int depth = 0) {
  if (!bucket.exists) return Status::Ok();
  const PageId id = bucket.top().id;
  if (depth > kMaxDepth) return source.Damaged(id, "the tree is too deep");
  ASSIGN_OR_RETURN(Page page, Follow(source, bucket.top()));
  if (bucket.root == 0) page = bucket.leaf;
  for (int i = 0; i < page.count(); ++i) {
    const int at = order == WalkOrder::kAscending ? i : page.count() - 1 - i;
    Item item;
    if (!GetLinked(page, at, &item)) return source.Damaged(id, kOutside);
    RETURN_IF_ERROR(page.is_leaf()
                        ? visit(id, item)
                        : WalkItems(source,
                                    Bucket::AtRoot(item.child, item.link),
                                    order, visit, depth + 1));
  }
  return Status::Ok();
}

// The last value of `bucket` whose key is at most `key`. It is on the leaf that
// a search for `key` reaches, because a branch has its children's first keys.
inline StatusOr<std::optional<Item>> FindFloor(const PageSource& source,
                                               const Bucket& bucket,
                                               std::string_view key) {
  if (!bucket.exists) return std::optional<Item>();
  PageId id;
  ASSIGN_OR_RETURN(const Page leaf, FindLeaf(source, bucket, key, &id));
  if (leaf.count() == 0) return std::optional<Item>();
  const int at = leaf.ChildFor(key);
  Item item;
  if (at < 0 || !leaf.Get(at, &item)) return source.Damaged(id, kOutside);
  const bool found = item.flags == 0 && !KeyLess(key, item.key);
  return found ? std::optional(item) : std::nullopt;
}

}  // namespace strata::engine::btree
