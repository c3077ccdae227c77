// Iterators of the embedded store, which read through engine::RangeCursor.

#include <gtest/gtest.h>

#include <iterator>
#include <map>
#include <memory>
#include <string>

#include "base/check.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "strata/iterator.h"

namespace strata::embed {
namespace {

class CursorIteratorTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kKeys = 1500;

  CursorIteratorTest() {
    DbOptions options;
    options.env = &env_;
    options.btree.initial_mmap_bytes = 1 << 20;
    options.durability.mode = DurabilityMode::kNone;
    db_ = Db::Open("db", options).value();
    for (uint64_t i = 0; i < 2 * kKeys; ++i) Change();
  }

  std::string RandomKey() { return std::to_string(random_.Below(kKeys)); }

  void Change() {
    const std::string key = RandomKey();
    if (random_.OneIn(5)) {
      model_.erase(key);
      CHECK_OK(db_->Delete(key));
    } else {
      model_[key] = std::to_string(random_.Next());
      CHECK_OK(db_->Put(key, model_[key]));
    }
  }

  FakeEnv env_;
  Random random_{1};
  std::map<std::string, std::string> model_;
  std::unique_ptr<Db> db_;
};

TEST_F(CursorIteratorTest, MatchesAModelDuringWritesAndCompactions) {
  const std::map<std::string, std::string> model = model_;
  Iterator it = db_->NewIterator();
  for (int round = 0; round < 40; ++round) {
    for (int i = 0; i < 20; ++i) Change();
    ASSERT_TRUE(db_->Compact(db_->revision()).ok());
    const std::string key = RandomKey();
    auto expected = model.lower_bound(key);
    it.Seek(key);
    for (bool forward = round % 2 == 0; expected != model.end();) {
      ASSERT_TRUE(it.Valid()) << it.status();
      ASSERT_EQ(it.key(), expected->first);
      ASSERT_EQ(it.value(), expected->second);
      if (random_.OneIn(300)) forward = !forward;
      if (forward) {
        it.Next();
        ++expected;
      } else {
        it.Prev();
        expected =
            expected == model.begin() ? model.end() : std::prev(expected);
      }
    }
    ASSERT_FALSE(it.Valid());
    ASSERT_TRUE(it.status().ok()) << it.status();
  }
}

TEST_F(CursorIteratorTest, IteratorsEndInAnyOrderBeforeAndAfterTheDb) {
  std::map<uint64_t, std::pair<Iterator, std::string>> open;
  for (int round = 0; round < 300; ++round) {
    const std::string value = std::to_string(round) + std::string(200, 'v');
    CHECK_OK(db_->Put("head", value));
    if (round % 50 == 0) CHECK_OK(db_->Compact(db_->revision()));
    open.erase(random_.Below(10));
    open.try_emplace(random_.Below(10), db_->NewIterator(), value);
    for (auto& [number, held] : open) {
      held.first.Seek("head");
      ASSERT_EQ(held.first.value(), held.second) << held.first.status();
    }
  }
  db_.reset();
  for (auto& [number, held] : open) {
    EXPECT_EQ(held.first.value(), held.second);
    held.first.SeekToFirst();
    EXPECT_FALSE(held.first.status().ok());
  }
}

TEST_F(CursorIteratorTest, FinishesItsPageAfterTheDbIsDestroyedAndThenFails) {
  Iterator it = db_->NewIterator();
  it.SeekToFirst();
  ASSERT_TRUE(db_->Close().ok());
  db_.reset();
  auto expected = model_.begin();
  for (; it.Valid(); it.Next(), ++expected) {
    ASSERT_EQ(it.key(), expected->first);
    ASSERT_EQ(it.value(), expected->second);
  }
  EXPECT_NE(expected, model_.begin());
  EXPECT_NE(expected, model_.end());
  EXPECT_EQ(it.status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::embed
