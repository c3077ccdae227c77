#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/random.h"
#include "engine/requests.h"

namespace strata::engine {

struct Watcher;

// A key or a range, and the watchers of exactly that key or range.
struct Interest {
  // Borrows from this object.
  KeyRange range() const {
    return {key, open ? std::string_view("\0", 1) : std::string_view(end)};
  }

  std::string key;
  std::string end;    // empty: the one key
  bool open = false;  // no end: all from `key` on
  // First the synced ones, then those chosen for a step through the past, then
  // the rest. So a change costs nothing for watchers that will not take it now.
  std::vector<Watcher*> watchers;
  size_t synced = 0;
  size_t chosen = 0;
};

// Maps a changed key to the watchers it concerns: a hash map of single keys,
// and a treap of ranges that knows the greatest end below each node. A lookup
// costs O(log ranges) for each range that contains the key.
//
// Not thread-safe. An Interest stays where it is while it has a watcher.
class InterestIndex {
 public:
  explicit InterestIndex(uint64_t random_seed);
  ~InterestIndex();
  InterestIndex(const InterestIndex&) = delete;
  InterestIndex& operator=(const InterestIndex&) = delete;

  // The range as etcd has it (engine/requests.h). REQUIRES: it is not empty
  Interest* Add(const KeyRange& range, Watcher* watcher);
  // Takes out the watcher at `slot`; the last one takes its place and is
  // returned, or null if there is none.
  Watcher* Remove(Interest* interest, size_t slot);

  // Calls `visit(const Interest&)` for each key or range that has `key`.
  template <typename Visit>
  void ForEach(std::string_view key, const Visit& visit) const {
    if (const Interest* const single = FindSingleKey(key)) visit(*single);
    ForEachRange(key, key, visit);
  }

  // Calls `visit(const Interest&)` for each range that overlaps [first, last].
  template <typename Visit>
  void ForEachRange(std::string_view first, std::string_view last,
                    const Visit& visit) const {
    Overlap(root_.get(), first, last, visit);
  }
  bool has_single_keys() const { return !keys_.empty(); }
  // Null if no watcher has exactly this key.
  const Interest* FindSingleKey(std::string_view key) const {
    const auto found = keys_.find(key);
    return found == keys_.end() ? nullptr : &found->second;
  }

  // Aborts if an invariant is violated.
  void Check() const;

 private:
  struct Node {
    Interest interest;
    uint64_t priority = 0;
    // The node with the greatest end here and below.
    const Interest* last = nullptr;
    std::unique_ptr<Node> left, right;
  };
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view key) const {
      return std::hash<std::string_view>()(key);
    }
  };

  template <typename Visit>
  static void Overlap(const Node* node, std::string_view first,
                      std::string_view last, const Visit& visit) {
    while (node != nullptr && Ends(*node->last, first)) {
      Overlap(node->left.get(), first, last, visit);
      if (last < node->interest.key) return;
      if (Ends(node->interest, first)) visit(node->interest);
      node = node->right.get();
    }
  }

  // Whether `interest` ends after `key`.
  static bool Ends(const Interest& interest, std::string_view key) {
    return interest.open || key < interest.end;
  }
  // The order of the nodes: -1, 0 or 1.
  static int Order(const Interest& a, const Interest& b);
  static bool EndsLater(const Interest& a, const Interest& b);
  static void Update(Node* node);
  static Node* Find(Node* node, const Interest& interest);
  static void Split(std::unique_ptr<Node> node, const Interest& at,
                    std::unique_ptr<Node>* before,
                    std::unique_ptr<Node>* after);
  static std::unique_ptr<Node> Merge(std::unique_ptr<Node> a,
                                     std::unique_ptr<Node> b);
  static void Insert(std::unique_ptr<Node>* root, std::unique_ptr<Node> node);
  static void Erase(std::unique_ptr<Node>* root, const Interest& interest);
  static void CheckNode(const Node* node);

  std::unordered_map<std::string, Interest, Hash, std::equal_to<>> keys_;
  std::unique_ptr<Node> root_;
  Random random_;
};

}  // namespace strata::engine
