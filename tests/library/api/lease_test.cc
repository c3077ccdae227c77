#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "strata/session.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

class LeaseTest : public ApiTest {};
INSTANTIATE_TEST_SUITE_P(, LeaseTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(LeaseTest, IsUsableEverywhereOnceItIsGranted) {
  const auto grant = [&] { return store_.other()->GrantLease(1000).value(); };
  const LeaseId lease = grant();
  EXPECT_EQ(db_->ListLeases().value(), std::vector{lease});
  EXPECT_EQ(db_->KeepLeaseAlive(grant()).value(), 1000);
  EXPECT_EQ(db_->GetLease(grant()).value().ttl_seconds, 1000);
  ASSERT_TRUE(store_.other()->Put({.key = "a", .lease = lease}).ok());
  const LeaseStatus status = db_->GetLease(lease).value();
  EXPECT_EQ(status.id, lease);
  EXPECT_EQ(status.keys, std::vector<std::string>{"a"});
  EXPECT_GT(status.left, std::chrono::seconds(900));
  EXPECT_EQ(db_->GrantLease(1000, lease).status().code(),
            Code::kFailedPrecondition);
}

TEST_P(LeaseTest, RevokingDeletesItsKeysInOneRevision) {
  const LeaseId lease = db_->GrantLease(1000).value();
  WriteBatch batch;
  batch.Put("a", "1", lease).Put("b", "1", lease).Put("detached", "1", lease);
  ASSERT_TRUE(db_->Write(batch).ok());
  const Revision before = Put("detached", "2");
  ASSERT_EQ(store_.other()->RevokeLease(lease), Status::Ok());
  for (const Status& status :
       {db_->KeepLeaseAlive(lease).status(), db_->GetLease(lease).status(),
        db_->RevokeLease(lease),
        db_->Put({.key = "a", .lease = lease}).status()}) {
    EXPECT_EQ(status.code(), Code::kNotFound) << status;
  }
  EXPECT_EQ(Join(db_->NewIterator()), "detached=2");
  EXPECT_EQ(db_->CurrentRevision().value(), before + 1);
}

// The kept leases are older and shorter than the abandoned one.
TEST(LeaseExpiryTest, OnlyAnAbandonedLeaseExpires) {
  TestStore store(Access::kDirect);
  Db* const db = store.db();
  SessionKeeper keeper;
  const auto here = Session::Open(db, &keeper, {.ttl_seconds = 3}).value();
  const auto there =
      Session::Open(store.other(), &keeper, {.ttl_seconds = 3}).value();
  WriteBatch batch;
  batch.Put("here", "1", here->lease()).Put("there", "1", there->lease());
  const auto start = std::chrono::steady_clock::now();
  batch.Put("abandoned", "1", db->GrantLease(4).value());
  ASSERT_TRUE(db->Write(batch).ok());
  ASSERT_TRUE(Eventually([&] { return !db->Get("abandoned").value(); }));
  EXPECT_GT(std::chrono::steady_clock::now() - start, std::chrono::seconds(3));
  EXPECT_EQ(Join(db->NewIterator()), "here=1, there=1");
}

}  // namespace
}  // namespace strata::api_test
