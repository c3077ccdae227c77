#include "library/embedded/store_quota.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "base/bytes.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "library/embedded/local_db.h"
#include "strata/db.h"

// The quota, its warning and its error, and keep_bytes.
namespace strata::embed {
namespace {

using testing::HasSubstr;

class StoreQuotaTest : public testing::Test {
 protected:
  static constexpr int64_t kValueBytes = 100'000;

  void Reopen() {
    db_.reset();
    db_ = Db::Open("db", options_).value();
  }
  // Puts round-robin into `keys` keys, and stops at an error.
  Status Put(int times, int keys = 1) {
    const std::string value(kValueBytes, 'v');
    for (int i = 0; i < times; ++i) {
      STRATA_RETURN_IF_ERROR(
          db_->Put(std::to_string(i % keys), value).status());
    }
    return Status::Ok();
  }
  int64_t KeptRevisions() {
    const DbStats stats = db_->GetStats().value();
    return stats.revision - stats.oldest_revision;
  }
  static double NumberAfter(const std::string& text, const std::string& words) {
    return std::stod(text.substr(text.find(words) + words.size()));
  }

  FakeEnv env_;
  RecordingLogger log_{LogLevel::kWarn};
  DbOptions options_ = {.btree = {.initial_mmap_bytes = 16 << 20},
                        .env = &env_,
                        .logger = &log_,
                        .quota_bytes = 4'000'000};
  std::unique_ptr<Db> db_;
};

TEST_F(StoreQuotaTest, TheDefaultFollowsTheDisk) {
  constexpr int64_t kGiB = 1 << 30;
  const auto quota = [&](int64_t disk_bytes) {
    env_.SetCapacity(disk_bytes);
    LocalDb db(options_);
    EXPECT_EQ(db.Start("db"), Status::Ok());
    const DbOptions resolved = WithDefaultLimits(options_);
    return StoreQuota(&resolved, db.node()->store(), "db").bytes();
  };
  options_.quota_bytes = DbOptions().quota_bytes;
  EXPECT_EQ(quota(kGiB), 2 * kGiB);
  const int64_t empty = quota(100 * kGiB);
  EXPECT_NEAR(empty, 25 * kGiB, 16 << 20);
  Reopen();
  ASSERT_EQ(Put(100), Status::Ok());
  db_.reset();
  EXPECT_GT(quota(100 * kGiB), empty);
  options_.in_memory = true;
  EXPECT_EQ(quota(100 * kGiB), 2 * kGiB);
  options_.in_memory = false;
  options_.quota_bytes = 0;
  EXPECT_EQ(quota(100 * kGiB), 2 * kGiB);
}

TEST_F(StoreQuotaTest, HistoryWarnsOnceAtHalfAndIsNamedWhenFull) {
  Reopen();
  ASSERT_EQ(Put(8), Status::Ok());
  EXPECT_EQ(log_.Count("mostly history"), 0);
  const std::string hint = Put(100).hint();
  EXPECT_EQ(log_.Count("mostly history"), 1);
  EXPECT_THAT(hint, HasSubstr("set keep_age, keep_revisions or keep_bytes"));
  EXPECT_NEAR(NumberAfter(hint, "about "), kValueBytes, 1000);
  EXPECT_NEAR(NumberAfter(hint, "data and "),
              (KeptRevisions() - 1) * kValueBytes, 10'000);
  EXPECT_EQ(db_->GetStats()->oldest_revision, Revision(1));
  ASSERT_EQ(db_->Compact(db_->revision()), Status::Ok());
  EXPECT_EQ(Put(1), Status::Ok());
}

TEST_F(StoreQuotaTest, DataDoesNotWarnAndCountsBeforeCompression) {
  options_.compression = Compression::kZstd;
  Reopen();
  ASSERT_EQ(Put(100, 100).reason(), Reason::kNoSpace);
  Reopen();
  EXPECT_THAT(
      db_->Put("more", std::string(3'000'000, 'v')).status().hint(),
      HasSubstr(
          " 0 bytes of history, counted before compression. Delete keys"));
  EXPECT_EQ(log_.Count("mostly history"), 0);
}

TEST_F(StoreQuotaTest, ARetentionThatKeepsTooMuchIsNamed) {
  options_.auto_compaction.keep_age = std::chrono::hours(1);
  Reopen();
  EXPECT_THAT(Put(100).hint(), HasSubstr("lower keep_age, or set keep_bytes"));
  EXPECT_EQ(log_.Count("mostly history"), 0);
}

TEST_F(StoreQuotaTest, AnIteratorIsNamedAndCostsNoMoreHistory) {
  options_.auto_compaction.keep_bytes = 1 << 30;
  Reopen();
  {
    const Iterator held = db_->NewIterator();
    EXPECT_THAT(Put(100).hint(), HasSubstr("An open iterator"));
    const Revision oldest = db_->GetStats()->oldest_revision;
    EXPECT_EQ(Put(100).reason(), Reason::kNoSpace);
    EXPECT_EQ(db_->GetStats()->oldest_revision, oldest);
  }
  EXPECT_EQ(Put(20), Status::Ok());
}

TEST_F(StoreQuotaTest, KeepBytesCountsOnlyHistoryAcrossPrograms) {
  options_.quota_bytes = -1;
  options_.auto_compaction = {.keep_age = std::chrono::hours(1),
                              .keep_bytes = 1'050'000};
  Reopen();
  ASSERT_EQ(Put(30, 30), Status::Ok());
  Reopen();
  EXPECT_EQ(KeptRevisions(), 30);
  for (const int puts : {25, 1, 3, 12}) {
    ASSERT_EQ(Put(puts), Status::Ok());
    Reopen();
    EXPECT_EQ(KeptRevisions(), 10);
  }
  db_.reset();
  constexpr char kSizes[] = "db/member/history-sizes";
  std::string sizes = ReadFile(&env_, kSizes, 1 << 20).value();
  sizes[sizes.size() - 13] ^= 1;  // adds 4 GiB to the last total
  ASSERT_EQ(WriteFileAtomically(&env_, kSizes, sizes), Status::Ok());
  Reopen();
  Reopen();
  EXPECT_EQ(KeptRevisions(), 10);
  // A delete is small, but what it removes is not.
  ASSERT_TRUE(db_->Write(WriteBatch().DeletePrefix("")).ok());
  ASSERT_EQ(Put(2), Status::Ok());
  Reopen();
  EXPECT_EQ(KeptRevisions(), 2);
}

TEST_F(StoreQuotaTest, KeepBytesYieldsToTheQuota) {
  options_.auto_compaction.keep_bytes = 1 << 30;
  Reopen();
  ASSERT_EQ(Put(100), Status::Ok());
  const int64_t kept = KeptRevisions();
  EXPECT_GT(kept, 15);
  EXPECT_THAT(db_->Put("k", std::string(5'000'000, 'v')).status().hint(),
              HasSubstr("this write alone"));
  EXPECT_EQ(KeptRevisions(), kept);
  EXPECT_THAT(Put(100, 100).hint(), HasSubstr("Delete keys"));
}

TEST_F(StoreQuotaTest, KeepBytesCoversWhatPurgesSave) {
  Random random(1);
  for (const int64_t keep_bytes : {1'000'000, 1 << 30}) {
    options_.auto_compaction.keep_bytes = keep_bytes;
    Reopen();
    for (int i = 1; i <= 80; ++i) {
      std::string value;
      while (std::ssize(value) < kValueBytes)
        AppendBig64(&value, random.Next());
      ASSERT_EQ(db_->Put("k", value).status(), Status::Ok()) << i;
      if (i % 5 != 0) continue;
      ASSERT_EQ(db_->Purge({"other"}).status(), Status::Ok());
    }
    const int64_t versions = std::ssize(db_->History("k").value());
    EXPECT_GT(versions, 5);
    EXPECT_LT(versions, 2 * keep_bytes / kValueBytes);
  }
}

// A reserve for writes of 64 MiB would leave a quarter of the disk.
TEST_F(StoreQuotaTest, ASmallDiskIsUsableAndItsErrorNamesTheHistory) {
  env_.SetCapacity(64 << 20);
  options_.quota_bytes = DbOptions().quota_bytes;
  Reopen();
  const Status full = Put(1000);
  EXPECT_EQ(full.reason(), Reason::kDiskFull) << full;
  EXPECT_THAT(full.hint(), HasSubstr("Nothing discards the history"));
  EXPECT_GT(KeptRevisions(), 250);
}

TEST_F(StoreQuotaTest, KeepBytesYieldsToTheDisk) {
  env_.SetCapacity(64 << 20);
  options_.quota_bytes = -1;
  options_.auto_compaction.keep_bytes = 1 << 30;
  Reopen();
  EXPECT_EQ(Put(800), Status::Ok());
}

}  // namespace
}  // namespace strata::embed
