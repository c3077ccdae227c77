#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class StatsTest : public ApiTest {};
INSTANTIATE_TEST_SUITE_P(, StatsTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(StatsTest, CountsKeysLeasesAndRevisions) {
  const Revision start = db_->CurrentRevision().value();
  EXPECT_EQ(db_->GetStats()->oldest_revision, start);
  Put("a", "1");
  const Revision compacted = Put("b", "1");
  Put("c", "1");
  Delete("a");
  ASSERT_EQ(db_->Compact(compacted), Status::Ok());
  ASSERT_TRUE(db_->GrantLease(1000).ok());
  const DbStats stats = db_->GetStats().value();
  EXPECT_EQ(stats.revision, start + 4);
  EXPECT_EQ(stats.oldest_revision, compacted);
  EXPECT_EQ(stats.keys, 2);
  EXPECT_EQ(stats.leases, 1);
  if (IsClient()) {
    EXPECT_GT(stats.live_bytes, 0);
    EXPECT_GE(stats.file_bytes, stats.live_bytes);
    EXPECT_EQ(stats.unflushed_bytes, 0);
  }
}

TEST_P(StatsTest, LeasesAreListedInTheOrderOfExpiry) {
  const LeaseId late = db_->GrantLease(2000, LeaseId(1)).value();
  const LeaseId early = db_->GrantLease(1000, LeaseId(2)).value();
  EXPECT_EQ(db_->ListLeases().value(), (std::vector{early, late}));
}

TEST_P(StatsTest, CallsReportAClosedStore) {
  const Revision last = Put("a", "1");
  ASSERT_EQ(store_.Close(), Status::Ok());
  const bool remote = IsClient();
  for (const Status& status :
       {db_->CurrentRevision().status(), db_->ListLeases().status(),
        db_->GetStats().status(), db_->NewView().status(),
        db_->History("a").status(), db_->Changes().status(),
        db_->Write(WriteBatch()).status(),
        db_->Update("a", [](auto) { return "2"; }).status()}) {
    EXPECT_EQ(status.code(), remote ? Code::kCanceled : Code::kUnavailable);
    EXPECT_TRUE(status.ToString().ends_with(" is closed")) << status;
  }
  EXPECT_EQ(db_->revision(), remote ? Revision() : last);
}

TEST(EmbeddedStatsTest, WritesMoveFromMemoryToTheFile) {
  if (!IsLocal()) GTEST_SKIP() << "not applicable: not local";
  TestStore store(Access::kDirect, {.batch_interval = std::chrono::hours(1)});
  ASSERT_TRUE(store.db()->Put("a", std::string(200'000, 'v')).ok());
  const DbStats before = store.db()->GetStats().value();
  EXPECT_GE(before.unflushed_bytes, 200'000);
  EXPECT_LT(before.live_bytes, 200'000);
  store.Reopen();
  const DbStats after = store.db()->GetStats().value();
  EXPECT_LT(after.unflushed_bytes, 200'000);
  EXPECT_GE(after.live_bytes, 200'000);
  EXPECT_GE(after.file_bytes, after.live_bytes);
}

}  // namespace
}  // namespace strata::api_test
