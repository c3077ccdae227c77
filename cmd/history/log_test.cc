#include "cmd/history/log.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace strata::history {
namespace {

// Revisions 2 to 3001. Every seventh changes a/1 and a/2, the others b.
class LogTest : public testing::Test {
 protected:
  using Entries = std::vector<std::pair<int64_t, std::string>>;
  static constexpr int64_t kLast = 3001;

  void SetUp() override {
    auto db = Db::Open("", {.in_memory = true});
    ASSERT_EQ(db.status(), Status::Ok());
    db_ = *std::move(db);
    for (int64_t revision = 2; revision <= kLast; ++revision) {
      WriteBatch batch;
      batch.Put(revision % 7 == 0 ? "a/1" : "b", "v");
      if (revision % 7 == 0) batch.Put("a/2", "v");
      ASSERT_EQ(db_->Write(batch).status(), Status::Ok());
    }
  }

  static Entries Expected(int64_t after) {
    Entries entries;
    for (int64_t revision = kLast / 7 * 7; revision > after; revision -= 7) {
      entries.emplace_back(revision, "a/1");
      entries.emplace_back(revision, "a/2");
    }
    return entries;
  }

  Status Walk(int64_t limit, const std::function<void()>& on_change = [] {}) {
    seen_.clear();
    return VisitNewestFirst(
        db_.get(), {.prefix = "a/", .limit = limit},
        [&](const WatchedChange& change) {
          seen_.emplace_back(change.kv->mod_revision.value(), change.kv->key);
          on_change();
          return true;
        });
  }

  std::unique_ptr<Db> db_;
  Entries seen_;
};

TEST_F(LogTest, ALimitGivesTheFirstLinesOfTheWholeLog) {
  for (const int64_t limit : {0, 1, 2, 3, 501}) {
    Entries expected = Expected(0);
    if (limit > 0) expected.resize(limit);
    EXPECT_EQ(Walk(limit), Status::Ok());
    EXPECT_EQ(seen_, expected) << limit;
  }
}

TEST_F(LogTest, EndsAtACompactionThatOvertakesIt) {
  const auto compact = [this] { db_->Compact(Revision(700)).IgnoreError(); };
  EXPECT_EQ(Walk(0, compact), Status::Ok());
  EXPECT_EQ(seen_, Expected(700));
}

TEST_F(LogTest, FollowsEachKeyAsFarAsItsRule) {
  ASSERT_EQ(db_->Keep({.prefix = "a/2", .age = Duration::max()}), Status::Ok());
  ASSERT_EQ(db_->Compact(Revision(700)), Status::Ok());
  Entries expected = Expected(0);
  std::erase_if(expected, [](const auto& entry) {
    return entry.first <= 700 && entry.second == "a/1";
  });
  EXPECT_EQ(Walk(0), Status::Ok());
  EXPECT_EQ(seen_, expected);
}

}  // namespace
}  // namespace strata::history
