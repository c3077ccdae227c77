#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "library/embedded/revision_times.h"
#include "strata/db.h"

namespace strata::embed {
namespace {

class AutoCompactionTest : public testing::Test {
 protected:
  static constexpr char kTimesFile[] = "db/member/retention";

  AutoCompactionTest() {
    options_.env = &env_;
    options_.btree.initial_mmap_bytes = 1 << 20;
  }
  void Reopen() {
    db_.reset();
    db_ = Db::Open("db", options_).value();
  }
  void Put(int times, const std::string& value = "v") {
    for (int i = 0; i < times; ++i) ASSERT_TRUE(db_->Put("k", value).ok());
  }
  int64_t Oldest() { return db_->GetStats().value().oldest_revision.value(); }
  bool AwaitOldest(int64_t revision) {
    for (int i = 0; i < 3000 && Oldest() < revision; ++i) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return Oldest() == revision;
  }
  // Says that the store had reached `revision` two hours ago.
  void Backdate(int64_t revision) {
    const Duration then = std::chrono::system_clock::now().time_since_epoch() -
                          std::chrono::hours(2);
    RevisionTimes times(std::chrono::hours(1));
    times.Add(then.count(), Revision(revision));
    db_.reset();
    ASSERT_TRUE(WriteFileAtomically(&env_, kTimesFile, times.Encode()).ok());
  }

  FakeEnv env_;
  DbOptions options_;
  std::unique_ptr<Db> db_;
};

TEST_F(AutoCompactionTest, IsOffByDefaultAndRefusesNegativeLimits) {
  Reopen();
  Put(5);
  Reopen();
  EXPECT_EQ(Oldest(), 1);
  options_.auto_compaction = {.keep_age = Duration(-1)};
  EXPECT_EQ(Db::Open("other", options_).status().code(),
            Code::kInvalidArgument);
  options_.auto_compaction = {.keep_revisions = -1};
  EXPECT_EQ(Db::Open("other", options_).status().code(),
            Code::kInvalidArgument);
}

// On a real disk, which the writer outruns. Each row takes a page, twice its
// size.
TEST_F(AutoCompactionTest, TheFileLevelsOffUnderOverwritesAtFullSpeed) {
  constexpr int kKeys = 10'000;
  const std::string directory = testing::TempDir() + "/levels-off";
  DbOptions options;
  options.durability.mode = DurabilityMode::kNone;
  options.auto_compaction.keep_revisions = 10;
  const std::string value(2100, 'v');
  db_ = Db::Open(directory, options).value();
  for (int key = 0; key < kKeys; ++key) {
    ASSERT_TRUE(db_->Put(std::to_string(key), value).ok());
  }
  db_.reset();
  db_ = Db::Open(directory, options).value();
  const uint64_t loaded = db_->GetStats().value().file_bytes;
  Random random(1);
  for (int i = 0; i < 8 * kKeys; ++i) {
    ASSERT_TRUE(db_->Put(std::to_string(random.Below(kKeys)), value).ok());
    if (i % 100 != 0) continue;
    ASSERT_LE(db_->GetStats().value().file_bytes, loaded * 5 / 2) << i;
  }
}

TEST_F(AutoCompactionTest, KeepsTheLastRevisionsAndOpenViews) {
  options_.auto_compaction.keep_revisions = 3;
  Reopen();
  Put(1, "first");
  const ReadView view = db_->NewView().value();
  Put(10);
  ASSERT_TRUE(AwaitOldest(12 - 3));
  EXPECT_EQ(db_->Get("k", Revision(8)).status().code(), Code::kOutOfRange);
  EXPECT_EQ((**view.Get("k").value()).value, "first");
}

TEST_F(AutoCompactionTest, ABriefProgramFreesItsSpaceAtClose) {
  options_.auto_compaction.keep_revisions = 1;
  for (int run = 0; run < 5; ++run) {
    Reopen();
    Put(20, std::string(20'000, 'v'));
  }
  Reopen();
  EXPECT_LT(db_->GetStats().value().live_bytes, 200'000U);
  EXPECT_EQ(Oldest(), 100);
}

TEST_F(AutoCompactionTest, ACommandWithOneWriteIsCompactedToo) {
  options_.auto_compaction.keep_revisions = 1;
  Reopen();
  WriteBatch batch;
  for (int i = 0; i < 100; ++i) batch.Put(std::to_string(i), "");
  ASSERT_TRUE(db_->Write(batch).ok());
  for (int64_t revision = 3; revision < 6; ++revision) {
    Put(1);
    Reopen();
    EXPECT_EQ(Oldest(), revision - 1);
  }
}

TEST_F(AutoCompactionTest, AFastWriterDoesNotWaitForTheTimer) {
  options_.auto_compaction.keep_revisions = 1;
  Reopen();
  Put(8, std::string(400'000, 'v'));
  EXPECT_GT(Oldest(), 1);
}

// The copy of the disk is that of a crash before the compaction could begin.
TEST_F(AutoCompactionTest, TheQuotaAndShrinkWaitForAnEarlierCompaction) {
  const std::string value(100'000, 'v');
  Reopen();
  Put(30, value);
  const ReadView view = db_->NewView().value();
  ASSERT_TRUE(db_->Compact(db_->revision()).ok());
  ASSERT_TRUE(db_->Snapshot("flushes").ok());
  for (const bool shrinks : {false, true}) {
    const auto crashed = env_.AfterPowerLoss(PowerLoss::Everything());
    DbOptions options = options_;
    options.env = crashed.get();
    options.quota_bytes = 1 << 20;
    const auto db = Db::Open("db", options).value();
    if (shrinks) {
      EXPECT_LT(db->Shrink().value().file_bytes, 1U << 20);
    } else {
      EXPECT_EQ(db->Put("k", value).status(), Status::Ok());
    }
  }
}

TEST_F(AutoCompactionTest, CompactsByAgeAndCountsTheTimeWhileClosed) {
  const Duration age = std::chrono::milliseconds(200);
  options_.auto_compaction.keep_age = age;
  Reopen();
  Put(5);
  ASSERT_TRUE(AwaitOldest(6));
  Put(5);
  db_.reset();
  std::this_thread::sleep_for(age);
  Reopen();
  options_.auto_compaction = {};
  Reopen();
  EXPECT_EQ(Oldest(), 11);
}

TEST_F(AutoCompactionTest, TakesAgesFromTheRevisionsAndNeedsNoFile) {
  Reopen();
  Put(5);
  const Duration age = std::chrono::milliseconds(50);
  std::this_thread::sleep_for(2 * age);
  options_.auto_compaction.keep_age = age;
  Reopen();
  options_.auto_compaction = {};
  Reopen();
  EXPECT_EQ(Oldest(), 6);
  EXPECT_FALSE(env_.Exists(kTimesFile));
}

TEST_F(AutoCompactionTest, KeepsWhatEitherLimitRequires) {
  Reopen();
  Put(20);
  options_.auto_compaction = {.keep_age = std::chrono::hours(1),
                              .keep_revisions = 5};
  Reopen();
  Reopen();
  EXPECT_EQ(Oldest(), 1) << "older history counts as new";
  Backdate(10);
  Reopen();
  Reopen();
  EXPECT_EQ(Oldest(), 10);
  Backdate(21);
  Reopen();
  Reopen();
  EXPECT_EQ(Oldest(), 16);
}

TEST_F(AutoCompactionTest, AgesThatCannotBeRightDiscardNothing) {
  options_.auto_compaction.keep_age = std::chrono::hours(1);
  Reopen();
  Put(20);
  Backdate(30);
  Reopen();
  Put(20);
  Backdate(5);
  const auto file = env_.Open(kTimesFile, OpenMode::kReadWrite).value();
  ASSERT_TRUE(file->WriteAt(15, "\x06").ok());
  Reopen();
  Reopen();
  EXPECT_EQ(Oldest(), 1);
}

TEST(RevisionTimesTest, StaysSmallAndNeverExpiresEarly) {
  constexpr int64_t kAge = 1000;
  RevisionTimes times((Duration(kAge)));
  for (int64_t now = 1; now < 5 * kAge; ++now) {
    times.Add(now, Revision(now));
    const int64_t expired = times.Expired(now).value();
    ASSERT_LE(expired, now > kAge ? now - kAge : 0);
    ASSERT_GE(expired, now - kAge - kAge / 10);
    ASSERT_LT(times.Encode().size(), 400U);
  }
}

}  // namespace
}  // namespace strata::embed
