#include "node/leader_duties.h"

#include <gtest/gtest.h>

#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

class LeaderDutiesTest : public testing::Test {
 protected:
  LeaderDutiesTest() { member_.context->reign = 0; }
  void Become(raft::RoleName role, uint64_t term) {
    raft::SoftState now;
    now.term = Term(term);
    now.leader = MemberId(role == raft::RoleName::kLeader ? 1 : 2);
    now.role = role;
    duties_.LeaderChanged(now);
  }

  FakeMember member_;
  Lessor lessor_{member_.loop.get(),
                 [](LeaseId, auto done) { done(Status::Ok()); }};
  ClusterVersion version_{member_.context.get(), member_.consensus.get()};
  MemberChanges changes_{member_.context.get(), member_.consensus.get()};
  NewVoters new_voters_{member_.context.get(), member_.consensus.get(),
                        &changes_};
  LeaderDuties duties_{member_.context.get(), member_.store.get(), &lessor_,
                       &version_, &new_voters_};
};

TEST_F(LeaderDutiesTest, TheyBeginWithAnEntryOfTheOwnTerm) {
  Become(raft::RoleName::kLeader, 5);
  duties_.Applied(Term(4));
  EXPECT_EQ(member_.context->EstablishedTerm(), Term());
  EXPECT_FALSE(lessor_.leading());
  duties_.Applied(Term(5));
  EXPECT_EQ(member_.context->EstablishedTerm(), Term(5));
  EXPECT_TRUE(lessor_.leading());
}

TEST_F(LeaderDutiesTest, TheyEndWithAnotherLeader) {
  Become(raft::RoleName::kLeader, 5);
  duties_.Applied(Term(5));
  Become(raft::RoleName::kFollower, 6);
  EXPECT_EQ(member_.context->EstablishedTerm(), Term());
  EXPECT_FALSE(lessor_.leading());
  duties_.Applied(Term(6));
  EXPECT_EQ(member_.context->EstablishedTerm(), Term());
  EXPECT_EQ(member_.context->counters.leader_changes, 2u);
}

}  // namespace
}  // namespace strata::node
