#include "engine/btree/page/descent.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "base/random.h"
#include "engine/btree/page/node.h"

namespace strata::engine::btree {
namespace {

std::string NumberedKey(uint64_t number, std::string_view rest) {
  std::string key;
  AppendBig64(&key, number);
  return key.append(rest);
}

// The page borrows `bytes`.
Page PageOfKeys(const std::set<std::string>& keys, bool leaf,
                std::string* bytes) {
  Node node;
  node.leaf = leaf;
  for (const std::string& key : keys) node.items.push_back({0, key, {}, {}});
  bytes->resize(NodeBytes(node));
  EncodePiece(WholeNode(node), PageId(2), 0, bytes->data());
  Page page;
  const char* reason = nullptr;
  CHECK(Page::Parse(*bytes, &page, &reason)) << reason;
  return page;
}

// The keys are dense, sparse or in one corner, and some share their number.
TEST(DescentTest, FindsWhatABinarySearchDoes) {
  Random random(1);
  std::string root_bytes, branch_bytes, leaf_bytes;
  const Page root = PageOfKeys({NumberedKey(100, ""), NumberedKey(160, "")},
                               false, &root_bytes);
  for (int round = 0; round < 500; ++round) {
    std::set<std::string> keys;
    const uint64_t width = 1 + random.Below(60);
    for (uint64_t left = 1 + random.Below(100); left > 0; --left) {
      keys.insert(NumberedKey(100 + random.Below(width),
                              random.Below(4) == 0 ? "b" : "a"));
    }
    const Page branch = PageOfKeys(keys, false, &branch_bytes);
    const Page leaf = PageOfKeys(keys, true, &leaf_bytes);
    for (uint64_t number = 98; number < 162; ++number) {
      for (const char* const rest : {"", "a", "b", "c"}) {
        const std::string key = NumberedKey(number, rest);
        Descent descent(key);
        ASSERT_EQ(descent.Enter(root), root.ChildFor(key));
        ASSERT_EQ(descent.LowerBound(leaf), leaf.LowerBound(key)) << round;
        ASSERT_EQ(descent.Enter(branch), branch.ChildFor(key)) << round;
      }
    }
  }
}

// With revisions of any size, the first element tried is the right one.
TEST(DescentTest, GuessesTheRowsOfALeafThatSpansTwoRevisions) {
  const auto row = [](uint64_t main, uint64_t sub) {
    return NumberedKey(main, "_" + NumberedKey(sub, ""));
  };
  std::set<std::string> keys;
  for (uint64_t sub = 90; sub < 100; ++sub) keys.insert(row(5, sub));
  for (uint64_t sub = 0; sub < 14; ++sub) keys.insert(row(6, sub));
  std::string root_bytes, leaf_bytes;
  const Page root = PageOfKeys({row(5, 90), row(6, 14)}, false, &root_bytes);
  const Page leaf = PageOfKeys(keys, true, &leaf_bytes);
  int at = 0;
  for (const std::string& key : keys) {
    Descent descent(key);
    ASSERT_EQ(descent.Enter(root), 0);
    EXPECT_EQ(descent.Guess(leaf), at);
    EXPECT_EQ(descent.LowerBound(leaf), at++);
  }
}

TEST(DescentTest, ABranchWithoutChildrenLeadsNowhere) {
  std::string bytes;
  EXPECT_EQ(Descent("a").Enter(PageOfKeys({}, false, &bytes)), -1);
}

}  // namespace
}  // namespace strata::engine::btree
