#include "node/state/cluster.h"

#include <gtest/gtest.h>

#include <string>

namespace strata::node {
namespace {

constexpr MemberId kVoter(1);
constexpr MemberId kOther(2);

// One voter and one learner, at a version whose releases do not agree on what
// an update does to the learner's mark.
class ClusterTest : public testing::Test {
 protected:
  ClusterTest()
      : cluster_({.members = {{kVoter, {.id = kVoter, .peer_urls = {"u1"}}},
                              {kOther,
                               {.id = kOther,
                                .peer_urls = {"u2"},
                                .is_learner = true}}},
                  .cluster_version = "3.5.0"},
                 {.voters = {kVoter}, .learners = {kOther}}) {}

  void Apply(const raft::ConfChange& change) {
    EXPECT_TRUE(cluster_.Apply(Command(change), /*store=*/nullptr).ok());
  }
  void Update(bool is_learner) {
    Apply(
        {.type = raft::ConfChangeType::kUpdateNode,
         .node = kOther,
         .context = snapshot::EncodeMemberJson(
             {.id = kOther, .peer_urls = {"new"}, .is_learner = is_learner})});
  }
  void Promote() {
    Apply({.type = raft::ConfChangeType::kAddNode,
           .node = kOther,
           .context = EncodePromotion(kOther)});
  }
  bool Votes() const { return cluster_.conf_state().voters.size() == 2; }

  Cluster cluster_;
};

TEST_F(ClusterTest, APromotionAfterAnUpdateByEtcdIsRefused) {
  Update(/*is_learner=*/false);
  Promote();
  EXPECT_FALSE(Votes());
}

TEST_F(ClusterTest, UnlessTheDatabaseSaysThatItWasMade) {
  cluster_.SetStored(raft::ConfState{.voters = {kVoter, kOther}});
  Update(/*is_learner=*/false);
  EXPECT_FALSE(Votes());
  Promote();
  EXPECT_TRUE(Votes());
  EXPECT_FALSE(cluster_.Find(kOther)->is_learner);
}

// Proposed before the promotion, applied after it.
TEST_F(ClusterTest, AnUpdateMakesNoLearnerOfAVoter) {
  Promote();
  Update(/*is_learner=*/true);
  EXPECT_TRUE(Votes());
  EXPECT_FALSE(cluster_.Find(kOther)->is_learner);
  EXPECT_EQ(cluster_.Find(kOther)->peer_urls, std::vector<std::string>{"new"});
}

// An etcd 3.4 member would read it as an empty password.
TEST_F(ClusterTest, AHashWithoutItsPasswordIsHiddenFromEtcd34) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_auth_user_add()->set_hashedpassword("aGFzaA==");
  ASSERT_TRUE(cluster_.Apply(request, /*store=*/nullptr).ok());
  EXPECT_EQ(cluster_.snapshots_wanted(), 0U);
  Cluster at_3_4({.cluster_version = "3.4.0"}, {.voters = {kVoter}});
  ASSERT_TRUE(at_3_4.Apply(request, /*store=*/nullptr).ok());
  EXPECT_EQ(at_3_4.snapshots_wanted(), 1U);
}

}  // namespace
}  // namespace strata::node
