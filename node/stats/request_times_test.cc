#include "node/stats/request_times.h"

#include <gtest/gtest.h>

#include <chrono>

#include "node/proto/raft_internal.pb.h"

namespace strata::node {
namespace {

using std::chrono::microseconds;

TEST(RequestTimesTest, ByKindAndOutcome) {
  RequestTimes times;
  etcdserverpb::InternalRaftRequest put;
  put.mutable_put()->set_key("a");
  etcdserverpb::InternalRaftRequest grant;
  grant.mutable_lease_grant()->set_id(1);
  times.AddApplied(put, true, microseconds(100));
  times.AddApplied(put, true, microseconds(101));
  times.AddApplied(put, true, microseconds(500));
  times.AddApplied(grant, false, std::chrono::minutes(2));

  const auto applied = times.Applied();
  ASSERT_EQ(applied.size(), 2u);
  EXPECT_EQ(applied[0].kind, "Put");
  EXPECT_TRUE(applied[0].ok);
  ASSERT_EQ(applied[0].took.bounds.size(), 20u);
  ASSERT_EQ(applied[0].took.counts.size(), 21u);
  EXPECT_EQ(applied[0].took.counts[0], 1u);
  EXPECT_EQ(applied[0].took.counts[1], 1u);
  EXPECT_EQ(applied[0].took.counts[3], 1u);
  EXPECT_NEAR(applied[0].took.sum, 0.000701, 1e-9);
  EXPECT_EQ(applied[1].kind, "LeaseGrant");
  EXPECT_FALSE(applied[1].ok);
  EXPECT_EQ(applied[1].took.counts.back(), 1u);
}

TEST(RequestTimesTest, SinceTheyWereProposed) {
  RequestTimes times;
  etcdserverpb::InternalRaftRequest txn;
  txn.mutable_txn();
  times.AddProposed(txn, true, microseconds(1000));
  times.AddProposed(txn, true, microseconds(1001));
  times.AddProposed(txn, false, std::chrono::seconds(9));
  const auto proposed = times.Proposed();
  ASSERT_EQ(proposed.size(), 2u);
  EXPECT_EQ(proposed[0].kind, "Txn");
  EXPECT_FALSE(proposed[0].ok);
  EXPECT_EQ(proposed[0].took.counts.back(), 1u);
  ASSERT_EQ(proposed[1].took.bounds.size(), 14u);
  EXPECT_EQ(proposed[1].took.counts[0], 1u);
  EXPECT_EQ(proposed[1].took.counts[1], 1u);
  EXPECT_TRUE(times.Applied().empty());
}

TEST(RequestTimesTest, Ranges) {
  RequestTimes times;
  times.AddRange(true, microseconds(150));
  EXPECT_EQ(times.Ranges(true).counts[1], 1u);
  EXPECT_EQ(times.Ranges(false).counts[1], 0u);
}

}  // namespace
}  // namespace strata::node
