#include "node/cluster/members/quorum_check.h"

#include <gtest/gtest.h>

#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

TEST(QuorumCheckTest, AFourthVoterIsAddedOnlyWhileAllAreUp) {
  FakeMember member;
  const QuorumCheck check(member.context.get());
  EXPECT_EQ(check.CheckAdd(), Status::Ok());
  member.transport.active.erase(MemberId(3));
  EXPECT_EQ(check.CheckAdd(), errors::UnhealthyCluster());
}

TEST(QuorumCheckTest, AVoterIsAddedIfTheLargerQuorumIsUp) {
  FakeMember member({1, 2, 3, 4, 5});
  const QuorumCheck check(member.context.get());
  member.transport.active.erase(MemberId(5));
  EXPECT_EQ(check.CheckAdd(), Status::Ok());  // four of six
  member.transport.active.erase(MemberId(4));
  EXPECT_EQ(check.CheckAdd(), errors::UnhealthyCluster());
}

TEST(QuorumCheckTest, AMemberIsRemovedIfTheRestIsAQuorum) {
  FakeMember member;
  const QuorumCheck check(member.context.get());
  EXPECT_EQ(check.CheckRemove(MemberId(2)), Status::Ok());
  member.transport.active.erase(MemberId(3));
  EXPECT_EQ(check.CheckRemove(MemberId(2)), errors::UnhealthyCluster());
  EXPECT_EQ(check.CheckRemove(MemberId(3)), Status::Ok());  // it is down
  EXPECT_EQ(check.CheckRemove(MemberId(9)), Status::Ok());  // it has no vote
}

TEST(QuorumCheckTest, TheLastVoterStays) {
  FakeMember member({1});
  const QuorumCheck check(member.context.get());
  EXPECT_EQ(check.CheckRemove(MemberId(1)), errors::NotEnoughStarted());
  EXPECT_EQ(check.CheckAdd(), Status::Ok());
}

TEST(QuorumCheckTest, ALearnerThatIsSilentIsNotReady) {
  FakeMember member({1});
  const QuorumCheck check(member.context.get());
  EXPECT_EQ(check.CheckPromote(MemberId(2)), errors::LearnerNotReady());
  member.transport.active.insert(MemberId(2));
  EXPECT_EQ(check.CheckPromote(MemberId(2)), Status::Ok());
}

TEST(QuorumCheckTest, NothingIsCheckedIfNotAskedFor) {
  NodeOptions options;
  options.strict_reconfig_check = false;
  FakeMember member({1}, options);
  const QuorumCheck check(member.context.get());
  EXPECT_EQ(check.CheckRemove(MemberId(1)), Status::Ok());
}

}  // namespace
}  // namespace strata::node
