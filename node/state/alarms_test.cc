#include "node/state/alarms.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

#include "node/common/errors.h"
#include "node/state/quota.h"
#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

constexpr char kNestedPut[] =
    "txn { success { request_txn { failure { request_put { key: 'k' } } } } }";

etcdserverpb::InternalRaftRequest RaftRequest(const std::string& text) {
  etcdserverpb::InternalRaftRequest request;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request));
  return request;
}

Cluster ClusterAt(const std::string& version) {
  snapshot::Membership membership;
  membership.cluster_version = version;
  return Cluster(membership, {});
}

TEST(QuotaCostTest, EachNestedTransactionCostsItsMoreExpensiveBranch) {
  EXPECT_EQ(QuotaCost(RaftRequest(R"(txn {
    success { request_put { key: 'a' } }
    success { request_txn {
      success { request_put { key: 'b' } }
      failure { request_txn { success { request_put { key: 'c' value: 'vv' } } } }
    } }
    failure { request_put { key: 'd' value: 'vvvv' } }
  })")),
            (256u + 1) + (256u + 3));
}

TEST(AlarmTypeTest, OnlyVersion35IgnoresAnUnknownType) {
  const AlarmRecord unknown{MemberId(6), 7};
  EXPECT_TRUE(CanBeRaised(unknown, "3.4.0"));
  EXPECT_FALSE(CanBeRaised(unknown, "3.5.0"));
  EXPECT_TRUE(CanBeRaised(unknown, "3.6.0"));
  EXPECT_TRUE(CanBeRaised(unknown, "3.7.0"));
  EXPECT_FALSE(CanBeRaised({MemberId(6), etcdserverpb::NONE}, "3.7.0"));
}

class NoSpaceTest : public testing::Test {
 protected:
  NoSpaceTest() {
    alarms_.Apply(
        RaftRequest("alarm { action: ACTIVATE alarm: NOSPACE }").alarm(),
        member_.store.get());
  }

  FakeMember member_;
  Alarms alarms_;
};

TEST_F(NoSpaceTest, ANestedPutIsRefusedWhenAppliedAndBeforeItIsProposed) {
  const auto request = RaftRequest(kNestedPut);
  for (const char* version : {"", "3.0.0", "3.5.0", "3.6.0", "3.7.0"}) {
    const Cluster cluster = ClusterAt(version);
    EXPECT_EQ(alarms_.Refusal(request, cluster), errors::NoSpace()) << version;
    EXPECT_EQ(alarms_.RefusalBeforeProposing(request, cluster),
              errors::NoSpace());
  }
}

TEST_F(NoSpaceTest, AtVersion34OnlyATopLevelPutIsRefused) {
  const Cluster cluster = ClusterAt("3.4.0");
  auto request = RaftRequest(kNestedPut);
  EXPECT_EQ(alarms_.Refusal(request, cluster), Status::Ok());
  EXPECT_EQ(alarms_.RefusalBeforeProposing(request, cluster), Status::Ok());
  request.mutable_txn()->add_failure()->mutable_request_put()->set_key("k");
  EXPECT_EQ(alarms_.Refusal(request, cluster), errors::NoSpace());
}

// This member may not have applied the entry that clears the alarm yet.
TEST_F(NoSpaceTest, APlainPutIsStillProposed) {
  EXPECT_EQ(alarms_.RefusalBeforeProposing(RaftRequest("put { key: 'k' }"),
                                           ClusterAt("3.7.0")),
            Status::Ok());
}

}  // namespace
}  // namespace strata::node
