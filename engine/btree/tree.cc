#include "engine/btree/tree.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/memory.h"
#include "engine/btree/page/checksum.h"

namespace strata::engine::btree {
namespace {

// A node that lost items joins its neighbour below this share of a page. With
// half a page, many pairs would be joined that packing (leaf_pass.h) then
// skips.
constexpr double kSmall = 0.45;
// The fill of a split in the middle of a tree: both halves get free space.
constexpr double kMiddleFill = 0.5;

Item ChildItem(std::string_view first_key, const PageRef& child) {
  Item item;
  item.key = first_key;
  item.child = child.id;
  item.link = child.link;
  return item;
}

// Whether neighbouring leaves, which are rewritten in any case, fill their
// pages with each other's items. A leaf with an insert keeps space for more.
bool FillTogether(const Node& left, const Node& right) {
  const bool shrunk =
      left.shrunk && right.shrunk && !left.grown && !right.grown;
  return left.leaf && right.leaf && (shrunk || (left.touched && right.touched));
}

// A page that is decoded is read whole, for its checksum.
void Prefetch(const PageSource& source, PageId id) {
  constexpr uint32_t kMostBytes = 4096;  // the CPU prefetches the rest
  if (id >= source.high_water()) return;
  PrefetchLines(source.at(id), std::min(source.page_size(), kMostBytes));
}

// Whether the changes come after a leaf with overflow, which a split would
// only write again as it is.
bool FollowFullLeaf(const Page& leaf, uint32_t page_size,
                    std::span<const Change> changes) {
  std::string_view last;
  return leaf.bytes() > page_size && leaf.count() > 0 &&
         !changes.front().touch && leaf.Key(leaf.count() - 1, &last) &&
         KeyLess(last, changes.front().key);
}

Status KindMismatch(const Change& change) {
  return FailedPreconditionError(
      change.flags != 0
          ? Format("expected bucket {}, found a value", Printable(change.key))
          : Format("expected a value, found a bucket at key {}",
                   Printable(change.key)));
}

}  // namespace

StatusOr<std::optional<Node>> TreeMerge::Merge(
    const PageRef& root, std::span<const Change> changes) {
  ASSIGN_OR_RETURN(std::optional<Node> node,
                   MergePage(root, changes, /*rightmost=*/true, 0));
  if (!node) return node;
  while (node->only_child) {
    Node child = std::move(*std::exchange(node->only_child, {}));
    *node = std::move(child);
  }
  if (node->items.empty()) node->leaf = true;
  return node;
}

StatusOr<std::optional<Node>> TreeMerge::MergeInline(
    PageId id, const Page& leaf, std::span<const Change> changes) {
  ASSIGN_OR_RETURN(std::optional<Node> node, MergeLeaf(id, leaf, changes));
  if (node) node->rightmost = true;
  return node;
}

StatusOr<PageRef> TreeMerge::WriteRoot(Node root) {
  for (;;) {
    if (!root.leaf && root.items.size() == 1) {
      return PageRef{root.items[0].child, root.items[0].link};
    }
    const std::vector<Piece> pieces = Pieces(root);
    if (pieces.size() == 1) {
      StatusOr<PageRef> page = sink_->WritePiece(pieces[0]);
      buffers_->GiveItems(std::move(root.items));
      return page;
    }
    Node parent;
    parent.leaf = false;
    parent.rightmost = true;
    for (const Piece& piece : pieces) {
      ASSIGN_OR_RETURN(const PageRef page, sink_->WritePiece(piece));
      parent.items.push_back(ChildItem(piece.items[0].key, page));
    }
    root = std::move(parent);
  }
}

StatusOr<std::optional<Node>> TreeMerge::MergePage(
    const PageRef& ref, std::span<const Change> changes, bool rightmost,
    int depth) {
  const PageId id = ref.id;
  if (depth > kMaxDepth) return source_->Damaged(id, "the tree is too deep");
  ASSIGN_OR_RETURN(Page page, sink_->ReadPage(ref));
  std::optional<Node> node;
  if (page.is_leaf()) {
    const bool follows = rightmost && depth > 0 && !dense_ &&
                         FollowFullLeaf(page, source_->page_size(), changes);
    ASSIGN_OR_RETURN(node, MergeLeaf(id, follows ? Page() : page, changes));
    if (node) {
      node->rightmost = rightmost;
      node->follows = follows;
    }
  } else {
    ASSIGN_OR_RETURN(node, MergeBranch(id, page, changes, rightmost, depth));
  }
  if (node && !node->follows) sink_->FreePage(id);
  return node;
}

StatusOr<std::optional<Node>> TreeMerge::MergeLeaf(
    PageId id, const Page& page, std::span<const Change> changes) {
  Node node;
  node.items = buffers_->TakeItems();
  node.items.reserve(page.count() + changes.size());
  int next = 0;  // of the page's items
  Item item;
  for (const Change& change : changes) {
    node.touched |= change.touch;
    if (change.touch) continue;
    for (; next < page.count(); ++next) {
      if (!GetLinked(page, next, &item)) return source_->Damaged(id, kOutside);
      if (!KeyLess(item.key, change.key)) break;
      node.items.push_back(item);
    }
    const bool found = next < page.count() && item.key == change.key;
    if (found && item.flags != change.flags) return KindMismatch(change);
    if (found) ++next;
    if (change.erase) {
      node.shrunk |= found;
    } else {
      const bool smaller = found && change.value.size() < item.value.size();
      (smaller ? node.shrunk : node.grown) = true;
      node.items.push_back(
          {change.flags, change.key, change.value, {}, change.link});
    }
  }
  if (!node.shrunk && !node.grown && !node.touched) {
    return std::optional<Node>();
  }
  if (!AppendItems(page, &node.items, next)) {
    return source_->Damaged(id, kOutside);
  }
  return std::optional<Node>(std::move(node));
}

StatusOr<std::optional<Node>> TreeMerge::MergeBranch(
    PageId id, const Page& page, std::span<const Change> changes,
    bool rightmost, int depth) {
  ASSIGN_OR_RETURN(const std::vector<Part> parts, Divide(id, page, changes));
  Children children;
  children.done = buffers_->TakeItems();
  int next = 0;
  for (const Part& part : parts) {
    if (&part != &parts.back()) Prefetch(*source_, (&part + 1)->page.id);
    const bool last = part.child + 1 == page.count();
    ASSIGN_OR_RETURN(
        std::optional<Node> node,
        MergePage(part.page, part.changes, rightmost && last, depth + 1));
    if (!node) continue;
    const int kept_end = part.child + (node->follows ? 1 : 0);
    RETURN_IF_ERROR(AddPages(id, page, next, kept_end, &children));
    RETURN_IF_ERROR(AddNode(std::move(*node), &children));
    next = part.child + 1;
  }
  if (next == 0) return std::optional<Node>();
  RETURN_IF_ERROR(AddPages(id, page, next, page.count(), &children));
  const bool shrunk = children.gone > 0;
  ASSIGN_OR_RETURN(Node node, Close(std::move(children)));
  node.rightmost = rightmost;
  node.shrunk = shrunk;
  node.grown = node.items.size() > static_cast<size_t>(page.count());
  return std::optional<Node>(std::move(node));
}

// A child has the changes before the next one's first key.
StatusOr<std::vector<TreeMerge::Part>> TreeMerge::Divide(
    PageId id, const Page& page, std::span<const Change> changes) {
  if (page.count() == 0)
    return source_->Damaged(id, "a branch has no children");
  std::vector<Part> parts;
  while (!changes.empty()) {
    const int child = page.ChildFor(changes.front().key);
    PageRef ref;
    if (!RefToChild(page, child, &ref)) return source_->Damaged(id, kOutside);
    size_t count = changes.size();
    if (child + 1 < page.count()) {
      for (count = 0; count < changes.size(); ++count) {
        if (!KeyLess(changes[count].key, ref.high)) break;
      }
    }
    if (count == 0 || (!parts.empty() && child <= parts.back().child)) {
      return source_->Damaged(id, "keys are out of order");
    }
    parts.push_back({child, ref, changes.first(count)});
    changes = changes.subspan(count);
  }
  return parts;
}

Status TreeMerge::AddPages(PageId id, const Page& page, int from, int to,
                           Children* children) {
  for (int i = from; i < to; ++i) {
    Item item;
    if (!GetLinked(page, i, &item)) return source_->Damaged(id, kOutside);
    if (children->open && TooSmall(*children->open)) {
      ASSIGN_OR_RETURN(Node node, TakeApart(item));
      ASSIGN_OR_RETURN(children->open,
                       JoinNodes(std::move(*children->open), std::move(node)));
      ++children->gone;
    } else {
      RETURN_IF_ERROR(CloseOpen(children));
      children->done.push_back(item);
    }
  }
  return Status::Ok();
}

Status TreeMerge::AddNode(Node node, Children* children) {
  std::optional<Node>& open = children->open;
  if (node.count() == 0) {
    ++children->gone;
  } else if (open && ((dense_ && node.leaf) || FillTogether(*open, node) ||
                      TooSmall(*open) || TooSmall(node))) {
    ASSIGN_OR_RETURN(open, JoinNodes(std::move(*open), std::move(node)));
    ++children->gone;
  } else {
    RETURN_IF_ERROR(CloseOpen(children));
    const bool join = !children->done.empty() && TooSmall(node);
    open = std::move(node);
    if (join) return JoinBefore(children);
  }
  return Status::Ok();
}

StatusOr<Node> TreeMerge::Close(Children children) {
  while (children.open && TooSmall(*children.open) && !children.done.empty()) {
    RETURN_IF_ERROR(JoinBefore(&children));
  }
  Node node;
  node.leaf = false;
  if (children.open && children.done.empty() && IsOnePiece(*children.open)) {
    node.only_child = std::make_unique<Node>(std::move(*children.open));
    return node;
  }
  RETURN_IF_ERROR(CloseOpen(&children));
  node.items = std::move(children.done);
  return node;
}

Status TreeMerge::CloseOpen(Children* children) {
  if (!children->open) return Status::Ok();
  Node node = std::move(*std::exchange(children->open, {}));
  RETURN_IF_ERROR(WritePieces(node, &children->done));
  buffers_->GiveItems(std::move(node.items));
  return Status::Ok();
}

Status TreeMerge::JoinBefore(Children* children) {
  const Item before = children->done.back();
  children->done.pop_back();
  ASSIGN_OR_RETURN(Node node, TakeApart(before));
  ASSIGN_OR_RETURN(children->open,
                   JoinNodes(std::move(node), std::move(*children->open)));
  ++children->gone;
  return Status::Ok();
}

// A branch must not have only one child.
bool TreeMerge::TooSmall(const Node& node) const {
  if (!node.leaf && node.count() < 2) return true;
  return node.shrunk && NodeBytes(node) < source_->page_size() * kSmall;
}

StatusOr<Node> TreeMerge::JoinNodes(Node left, Node right) {
  if (left.leaf != right.leaf) {
    return source_->Damaged(PageId(0), "a leaf and a branch are siblings");
  }
  left.shrunk |= right.shrunk;
  left.grown |= right.grown;
  left.rightmost |= right.rightmost;
  left.touched |= right.touched;
  if (left.only_child || right.only_child) {
    RETURN_IF_ERROR(JoinInside(&left, &right));
  }
  left.items.insert(left.items.end(), right.items.begin(), right.items.end());
  buffers_->GiveItems(std::move(right.items));
  return left;
}

// One of the two has an only child, which needs a sibling: the children at
// their boundary are merged, and so on downwards. The result is appended to
// `left`, or becomes its only child.
Status TreeMerge::JoinInside(Node* left, Node* right) {
  ASSIGN_OR_RETURN(Node inner, TakeEdge(left, /*last=*/true));
  while (right->count() > 0 && (inner.count() < 2 || right->only_child)) {
    ASSIGN_OR_RETURN(Node next, TakeEdge(right, /*last=*/false));
    ASSIGN_OR_RETURN(inner, JoinNodes(std::move(inner), std::move(next)));
  }
  while (left->count() > 0 && !inner.leaf && inner.count() < 2) {
    ASSIGN_OR_RETURN(Node before, TakeEdge(left, /*last=*/true));
    ASSIGN_OR_RETURN(inner, JoinNodes(std::move(before), std::move(inner)));
  }
  if (left->count() == 0 && right->count() == 0 && IsOnePiece(inner)) {
    left->only_child = std::make_unique<Node>(std::move(inner));
    return Status::Ok();
  }
  return WritePieces(inner, &left->items);
}

// Takes a node's first or last child out.
StatusOr<Node> TreeMerge::TakeEdge(Node* node, bool last) {
  if (node->only_child) {
    Node child = std::move(*std::exchange(node->only_child, {}));
    return child;
  }
  const auto edge = last ? node->items.end() - 1 : node->items.begin();
  const Item child = *edge;
  node->items.erase(edge);
  return TakeApart(child);
}

StatusOr<Node> TreeMerge::TakeApart(const Item& child) {
  const PageId id = child.child;
  ASSIGN_OR_RETURN(Page page, sink_->ReadPage({id, child.link, child.key}));
  if (!page.is_leaf() && page.count() == 0) {
    return source_->Damaged(id, "a branch has no children");
  }
  Node node;
  node.leaf = page.is_leaf();
  if (!AppendItems(page, &node.items)) return source_->Damaged(id, kOutside);
  sink_->FreePage(id);
  return node;
}

bool TreeMerge::IsOnePiece(const Node& node) const {
  return node.only_child || node.items.size() < 2 ||
         NodeBytes(node) <= RoomIn(source_->page_size());
}

Status TreeMerge::WritePieces(const Node& node, std::vector<Item>* items) {
  if (!node.leaf && node.items.size() < 2) {
    return DataLossError(
        Format("{}: a branch has only one child", source_->path()));
  }
  for (const Piece& piece : Pieces(node)) {
    ASSIGN_OR_RETURN(const PageRef page, sink_->WritePiece(piece));
    items->push_back(ChildItem(piece.items[0].key, page));
  }
  return Status::Ok();
}

std::vector<Piece> TreeMerge::Pieces(const Node& node) const {
  if (dense_ && node.leaf) return SplitDensely(node, source_->page_size());
  const bool middle = node.grown && !node.rightmost;
  return Split(node, source_->page_size(), middle ? kMiddleFill : fill_);
}

}  // namespace strata::engine::btree
