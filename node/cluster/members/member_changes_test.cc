#include "node/cluster/members/member_changes.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "node/cluster/members/new_voters.h"
#include "node/cluster/members/peers.h"
#include "node/state/removed.h"
#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

class MemberChangesTest : public testing::Test {
 protected:
  StatusOr<snapshot::MemberRecord> Add(const std::string& url,
                                       bool is_learner = false) {
    std::optional<StatusOr<snapshot::MemberRecord>> answer;
    changes_.AddMember({url}, is_learner,
                       [&answer](auto added) { answer = std::move(added); });
    member_.sim.RunFor(seconds(1));
    return answer ? *answer : UnavailableError("no answer");
  }
  Status Remove(uint64_t id) {
    return Wait(
        [&](const auto& done) { changes_.RemoveMember(MemberId(id), done); });
  }
  Status Promote(MemberId id) {
    return Wait(
        [&](const auto& done) { changes_.PromoteMember({.id = id}, done); });
  }
  // The learner `id` has started, is up and has `match` of a log of 10,000.
  void StartLearner(const snapshot::MemberRecord& learner, uint64_t match) {
    snapshot::MemberRecord started = learner;
    started.name = "new";
    snapshot::Membership membership = member_.context->cluster.membership();
    membership.members[learner.id] = started;
    raft::ConfState counted = member_.context->cluster.conf_state();
    member_.context->cluster.Replace(membership, counted);
    member_.transport.active.insert(learner.id);
    member_.consensus->last = LogIndex(10'000);
    member_.consensus->matches[learner.id] = LogIndex(match);
  }
  bool IsVoter(MemberId id) {
    const auto voters = member_.context->cluster.conf_state().voters;
    return std::ranges::count(voters, id) == 1;
  }

  FakeMember member_;
  MemberChanges changes_{member_.context.get(), member_.consensus.get()};
  NewVoters new_voters_{member_.context.get(), member_.consensus.get(),
                        &changes_};

  Status Wait(const std::function<void(MemberChanges::MembersReply)>& ask) {
    Status answer = UnavailableError("no answer");
    ask([&answer](const StatusOr<snapshot::Membership>& members) {
      answer = members.status();
    });
    member_.sim.RunFor(seconds(1));
    return answer;
  }
};

TEST_F(MemberChangesTest, AmongMembersOfOursANewVoterHasNoVoteYet) {
  const auto added = Add("http://new");
  ASSERT_TRUE(added.ok()) << added.status();
  EXPECT_TRUE(added->is_learner && added->becomes_voter);
  EXPECT_FALSE(IsVoter(added->id));
  EXPECT_EQ(member_.consensus->changes.back().type,
            raft::ConfChangeType::kAddLearnerNode);
  EXPECT_TRUE(member_.client.looked_at.empty());
}

TEST_F(MemberChangesTest, BesideAMemberOfEtcdANewVoterVotesAtOnce) {
  member_.client.releases[MemberId(2)].knows_new_voters = false;
  const auto added = Add("http://new");
  ASSERT_TRUE(added.ok()) << added.status();
  EXPECT_TRUE(IsVoter(added->id));
  EXPECT_EQ(member_.client.looked_at.size(), 1u);
}

TEST_F(MemberChangesTest, RefusalsAreEtcds) {
  EXPECT_EQ(Add("new").status(), errors::BadMemberUrls());
  EXPECT_EQ(Remove(9), errors::MemberNotFound());
  EXPECT_EQ(Promote(MemberId(9)), errors::MemberNotFound());
  EXPECT_EQ(Promote(MemberId(2)), errors::NotLearner());
  EXPECT_TRUE(member_.consensus->changes.empty());
}

TEST_F(MemberChangesTest, ALearnerIsPromotedWhenItHasNearlyAll) {
  const auto added = Add("http://new", /*is_learner=*/true);
  ASSERT_TRUE(added.ok()) << added.status();
  StartLearner(*added, 8'000);
  EXPECT_EQ(Promote(added->id), errors::LearnerNotReady());
  StartLearner(*added, 9'500);
  EXPECT_EQ(Promote(added->id), Status::Ok());
  EXPECT_TRUE(IsVoter(added->id));
  EXPECT_EQ(member_.context->counters.promotions, 1u);
}

TEST_F(MemberChangesTest, AFollowerPassesAPromotionOn) {
  member_.consensus->leader_id = MemberId(2);
  EXPECT_EQ(Promote(MemberId(3)), Status::Ok());
  ASSERT_EQ(member_.client.asked_to_promote.size(), 1u);
  EXPECT_EQ(member_.client.asked_to_promote.front().first, MemberId(2));
  changes_.PromoteMember({.id = MemberId(3), .token = "token.7"},
                         [](const auto&) {});
  EXPECT_EQ(member_.client.asked_to_promote.back().second.token, "token.7");
}

TEST_F(MemberChangesTest, ACheckOfAPromotionChangesNothing) {
  const auto added = Add("http://new", /*is_learner=*/true);
  ASSERT_TRUE(added.ok()) << added.status();
  const auto check = [&](const auto& done) {
    changes_.PromoteMember({.id = added->id, .check_only = true}, done);
  };
  StartLearner(*added, 8'000);
  EXPECT_EQ(Wait(check), errors::LearnerNotReady());
  StartLearner(*added, 9'500);
  EXPECT_EQ(Wait(check), Status::Ok());
  EXPECT_FALSE(IsVoter(added->id));
}

TEST_F(MemberChangesTest, AFollowerPromotesForACallerWithACertificate) {
  const auto added = Add("http://new", /*is_learner=*/true);
  ASSERT_TRUE(added.ok()) << added.status();
  member_.consensus->leader_id = MemberId(2);
  const auto promote = [&](const auto& done) {
    changes_.PromoteMember({.id = added->id, .by_certificate = true}, done);
  };
  member_.client.promotion_check = errors::LearnerNotReady();
  EXPECT_EQ(Wait(promote), errors::LearnerNotReady());
  // A leader of an earlier release is left to decide.
  member_.client.promotion_check = UnimplementedError("no such path");
  EXPECT_EQ(Wait(promote), Status::Ok());
  EXPECT_FALSE(member_.client.asked_to_promote.back().second.check_only);
  EXPECT_FALSE(IsVoter(added->id));
  member_.client.promotion_check = Status::Ok();
  EXPECT_EQ(Wait(promote), Status::Ok());
  EXPECT_TRUE(IsVoter(added->id));
}

TEST_F(MemberChangesTest, ANewVoterGetsItsVoteWhenItHasCaughtUp) {
  const auto added = Add("http://new");
  ASSERT_TRUE(added.ok()) << added.status();
  member_.loop->Post([this] { new_voters_.Watch(Term(FakeMember::kTerm)); });
  member_.sim.RunFor(seconds(20));
  EXPECT_FALSE(IsVoter(added->id));
  EXPECT_GE(member_.client.looked_at.size(), 1u);  // and warned of it
  StartLearner(*added, 8'000);
  member_.sim.RunFor(seconds(5));
  EXPECT_FALSE(IsVoter(added->id));
  member_.consensus->matches[added->id] = LogIndex(9'900);
  member_.sim.RunFor(seconds(5));
  EXPECT_TRUE(IsVoter(added->id));
}

TEST(PeersTest, AMemberThatIsRemovedStops) {
  FakeMember member;
  Peers peers(member.context.get());
  peers.Start();
  EXPECT_EQ(member.transport.peers.size(), 2u);
  const auto remove = [&](uint64_t id) {
    const raft::ConfChange change{.type = raft::ConfChangeType::kRemoveNode,
                                  .node = MemberId(id)};
    ASSERT_TRUE(member.context->cluster.Apply(Command(change), nullptr).ok());
    member.loop->Post([&peers, change] { peers.Apply(change); });
    member.sim.RunFor(seconds(5));
  };
  remove(2);
  EXPECT_EQ(member.transport.peers.size(), 1u);
  EXPECT_EQ(member.fatal, Status::Ok());
  remove(1);
  EXPECT_TRUE(IsMemberRemoved(member.fatal));
}

TEST(MemberContextTest, WhoJoinsAsALearnerIsOneBeforeItsFirstSnapshot) {
  const MemberId self(1);
  NodeOptions options;
  options.join = {.self = self, .members = {{.id = self, .is_learner = true}}};
  const FakeMember joining({2, 3}, options);
  Cluster* const cluster = &joining.context->cluster;
  EXPECT_TRUE(joining.context->IsLearner());

  // From then on the snapshot's membership applies.
  snapshot::Membership membership = cluster->membership();
  membership.members[self] = {.id = self};
  cluster->Replace(membership, cluster->conf_state());
  EXPECT_FALSE(joining.context->IsLearner());

  // A learner that is promoted automatically already serves clients.
  options.join->members[0].becomes_voter = true;
  EXPECT_FALSE(FakeMember({2, 3}, options).context->IsLearner());
}

}  // namespace
}  // namespace strata::node
