#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/btree/page/node.h"
#include "engine/btree/page/page_buffers.h"

namespace strata::engine::btree {

// A change to one key. The bytes are borrowed.
struct Change {
  std::string_view key;
  std::string_view value;
  bool erase = false;
  uint32_t flags = 0;  // of the element: kBucketFlag or 0
  // The key is unchanged, but its leaf is rewritten, merged with the neighbours
  // that are also marked this way.
  bool touch = false;
  uint32_t link = 0;  // to a bucket's root
};

// Receives the nodes that a merge builds, and the pages that it frees.
class NodeSink {
 public:
  virtual ~NodeSink() = default;
  virtual StatusOr<PageRef> WritePiece(const Piece& piece) = 0;
  // A page as it is now: WritePiece() may have made it.
  virtual StatusOr<Page> ReadPage(const PageRef& ref) = 0;
  // The page is no longer part of the tree. Bytes read from it stay valid.
  virtual void FreePage(PageId id) = 0;
};

// Merges a batch of changes into one copy-on-write tree, in one walk from the
// root: each page that a change belongs to is decoded once, merged with its
// changes, joined with a sibling if it became too small, split if it became too
// large, and written to new pages. Nothing is written in place. Used by one
// thread.
//
//   merge(branch) = for each child with changes: merge(child)
//                   join small children, and neighbours that lost items;
//                   split and write the changed ones
//                   -> the branch as a node, which its own parent writes
class TreeMerge {
 public:
  // `fill`: how full the pages of a split are, 0.1 to 1. With `dense`, leaves
  // keep no space for inserts, because their rows are rewritten in bulk.
  TreeMerge(const PageSource* source, NodeSink* sink, PageBuffers* buffers,
            double fill, bool dense = false)
      : source_(source),
        sink_(sink),
        buffers_(buffers),
        fill_(fill),
        dense_(dense) {}

  // The tree's new root as a node not yet written; nothing if no change made a
  // difference. REQUIRES: `changes` sorted by key, no key twice.
  StatusOr<std::optional<Node>> Merge(const PageRef& root,
                                      std::span<const Change> changes);

  // The same for a bucket that is one leaf inside a value on page `id`.
  StatusOr<std::optional<Node>> MergeInline(PageId id, const Page& leaf,
                                            std::span<const Change> changes);

  // Writes the result of a merge, and returns the root page.
  StatusOr<PageRef> WriteRoot(Node root);

 private:
  // The changes that belong to one child of a branch.
  struct Part {
    int child;
    PageRef page;
    std::span<const Change> changes;
  };
  // The new children of a branch, built from left to right.
  struct Children {
    std::vector<Item> done;  // as pages
    // The newest one, while it may still be joined with the next.
    std::optional<Node> open;
    int gone = 0;  // dropped, or joined with a neighbour
  };

  StatusOr<std::optional<Node>> MergePage(const PageRef& ref,
                                          std::span<const Change> changes,
                                          bool rightmost, int depth);
  StatusOr<std::optional<Node>> MergeLeaf(PageId id, const Page& page,
                                          std::span<const Change> changes);
  StatusOr<std::optional<Node>> MergeBranch(PageId id, const Page& page,
                                            std::span<const Change> changes,
                                            bool rightmost, int depth);
  StatusOr<std::vector<Part>> Divide(PageId id, const Page& page,
                                     std::span<const Change> changes);

  // Adds the children of `page` from `from` to before `to` as they are.
  Status AddPages(PageId id, const Page& page, int from, int to,
                  Children* children);
  // Adds one that changed: joined with the one before if one of them became too
  // small, or if that fills pages which are written anyway; dropped if empty.
  Status AddNode(Node node, Children* children);
  // The branch with these children, the changed ones written.
  StatusOr<Node> Close(Children children);
  Status CloseOpen(Children* children);
  // Decodes the newest page, and joins it with the open node after it.
  Status JoinBefore(Children* children);

  bool TooSmall(const Node& node) const;
  StatusOr<Node> JoinNodes(Node left, Node right);
  Status JoinInside(Node* left, Node* right);
  StatusOr<Node> TakeEdge(Node* node, bool last);
  StatusOr<Node> TakeApart(const Item& child);

  bool IsOnePiece(const Node& node) const;
  Status WritePieces(const Node& node, std::vector<Item>* items);
  std::vector<Piece> Pieces(const Node& node) const;

  const PageSource* const source_;
  NodeSink* const sink_;
  PageBuffers* const buffers_;
  const double fill_;
  const bool dense_;
};

}  // namespace strata::engine::btree
