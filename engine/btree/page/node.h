#pragma once

#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "engine/btree/page/link.h"
#include "engine/btree/page/page.h"

namespace strata::engine::btree {

// A branch or leaf decoded for modification, of any size: Split() divides it
// into the pieces that become pages. Its keys and values are borrowed from the
// page it came from and from the batch. Used by one thread.
struct Node {
  bool leaf = true;
  // Whether items were removed or inserted, and whether it is the last node of
  // its level.
  bool shrunk = false;
  bool grown = false;
  bool rightmost = false;
  bool touched = false;  // a leaf that is rewritten in any case
  bool follows = false;  // a new leaf after one that stays as it is
  std::vector<Item> items;
  // A branch left with one child that is itself still a node: its parent must
  // merge it with a sibling, or, at the root, put the child in its place.
  std::unique_ptr<Node> only_child;

  size_t count() const { return only_child ? 1 : items.size(); }
};

// Appends the page's items from `first` on. False if an element leads outside
// the page.
bool AppendItems(const Page& page, std::vector<Item>* items, int first = 0);

inline size_t ItemBytes(const Item& item) {
  return kElementBytes + item.key.size() + item.value.size() +
         (HasLink(item) ? kLinkBytes : 0);
}
// The size of the node when encoded as a page.
size_t NodeBytes(const Node& node);

// Neighbouring items of a node, borrowed from it, that become a page or, where
// single items are large, a page with overflow.
struct Piece {
  bool leaf;
  std::span<const Item> items;
  size_t bytes;  // of the page, as NodeBytes()
};

// REQUIRES: !node.only_child
Piece WholeNode(const Node& node);

// Splits the node into pieces of the same tree level, in order. If it fits in
// one page, with its checksum, it stays whole; else each piece but the last is
// filled to `fill` of a page. A branch piece has at least two children, if the
// node has.
std::vector<Piece> Split(const Node& node, uint32_t page_size, double fill);
// For a leaf whose items are a good part of a page, which Split would leave
// half empty. A piece takes up to three pages if that fills them better.
std::vector<Piece> SplitDensely(const Node& leaf, uint32_t page_size);

// Writes a page without its checksum: overwrites piece.bytes bytes of `out`.
// It gets links if those bytes have space for one per item.
// REQUIRES: at most kMaxElements items
void EncodePiece(const Piece& piece, PageId id, uint32_t overflow, char* out);

}  // namespace strata::engine::btree
