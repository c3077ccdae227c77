#include "strata/pieces.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/random.h"
#include "recipes/testing/make_db.h"

namespace strata {
namespace {

using Content = std::map<std::string, std::string>;

class PiecesTest : public testing::Test {
 protected:
  // Writes keys of many sizes, and some outside the range.
  Content Fill(int keys) {
    Random random(7);
    Content content;
    for (int i = 0; i < keys; ++i) {
      const std::string key = "k/" + std::to_string(random.Next());
      const std::string value(random.Below(random.OneIn(20) ? 20000 : 200),
                              'x');
      EXPECT_TRUE(db_->Put(key, value).ok());
      content[key] = value;
    }
    EXPECT_TRUE(db_->Put("k", "before").ok());
    EXPECT_TRUE(db_->Put("k0", "behind").ok());
    return content;
  }

  const std::unique_ptr<Db> db_ = MakeDb();
};

TEST_F(PiecesTest, AllOfItAtOneRevision) {
  const Content content = Fill(400);
  Pieces pieces(db_.get(), KeysWithPrefix("k/"), {.piece_bytes = 30000});
  Content read;
  int count = 0;
  while (!pieces.done()) {
    const auto piece = pieces.Next();
    ASSERT_TRUE(piece.ok()) << piece.status();
    size_t bytes = 0;
    for (const Record& each : *piece) {
      EXPECT_TRUE(read.empty() || read.rbegin()->first < each->key);
      read.emplace(each->key, each->value);
      bytes += each->value.size();
    }
    EXPECT_LT(bytes, 300000U);
    ++count;
    // Concurrent writes.
    ASSERT_TRUE(db_->DeleteRange({.range = {"k/9", "k/95"}}).ok());
    ASSERT_TRUE(db_->Put("k/1" + std::to_string(count), "new").ok());
  }
  EXPECT_EQ(read, content);
  EXPECT_GT(count, 5);
  const auto more = pieces.Next();
  ASSERT_TRUE(more.ok());
  EXPECT_TRUE(more->empty());
}

TEST_F(PiecesTest, ACompactionInBetweenIsTold) {
  Fill(100);
  Pieces pieces(db_.get(), KeysWithPrefix("k/"), {.piece_bytes = 1000});
  ASSERT_TRUE(pieces.Next().ok());
  const auto put = db_->Put("later", "1");
  ASSERT_TRUE(db_->Compact(put->revision).ok());
  EXPECT_EQ(pieces.Next().status().code(), Code::kOutOfRange);
  EXPECT_FALSE(pieces.done());
}

TEST_F(PiecesTest, SmallOnes) {
  Pieces nothing(db_.get(), KeysWithPrefix("k/"));
  EXPECT_TRUE(nothing.Next()->empty());
  EXPECT_TRUE(nothing.done());
  const auto first = db_->Put("k/1", "one");
  ASSERT_TRUE(db_->Put("k/1", "two").ok());
  Pieces past(db_.get(), OneKey("k/1"),
              {.revision = first->revision, .piece_bytes = 1});
  EXPECT_EQ(past.Next()->front()->value, "one");
  EXPECT_TRUE(past.done());
  Pieces keys(db_.get(), KeysWithPrefix(""), {.keys_only = true});
  EXPECT_EQ(keys.Next()->front()->value, "");
}

}  // namespace
}  // namespace strata
