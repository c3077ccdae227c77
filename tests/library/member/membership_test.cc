#include <algorithm>
#include <filesystem>
#include <future>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "tests/library/member/cluster.h"

namespace strata::member_test {
namespace {

TEST_F(ClusterTest, ALocalStoreGrowsIntoAClusterAndShrinksAgain) {
  MustPut(Db::Open(directories_[0]).value().get(), "k", "local");
  EXPECT_THAT(Member::Start(directories_[0], options_[0]).status(),
              IsError(Code::kFailedPrecondition, "AddMember"));
  options_[0].peers = {{"a", urls_[0]}};
  Start(0);
  EXPECT_THAT(at(0)->Members().value().at(0).peer_urls,
              testing::ElementsAre(urls_[0]));
  EXPECT_EQ(at(0)->AddMember("nowhere").status().code(),
            Code::kInvalidArgument);

  std::promise<Status> removed;
  options_[1].db.on_fatal = [&](const Status& why) { removed.set_value(why); };
  options_[1].peers.erase("c");
  for (const size_t i : {1u, 2u}) {
    const MemberId id = at(i - 1)->AddMember(urls_[i]).value();
    options_[i].join = true;
    Start(i);
    Ready(i);
    EXPECT_EQ(at(i)->id(), id);
    EXPECT_EQ(Text(at(i)->NewLocalView().value().Get("k")), "local");
  }
  MakeLeader(2);  // so it votes
  members_[0].reset();
  EXPECT_THAT(Db::Open(directories_[0]).status(),
              IsError(Code::kFailedPrecondition, "Member::Start"));
  EXPECT_THAT(Member::Start(directories_[0]).status(),
              IsError(Code::kFailedPrecondition, "MemberOptions::peers"));
  MustPut(at(1), "k", "replicated");
  Start(0);  // its options list no other member, but its directory does
  Ready(0);

  EXPECT_EQ(at(0)->RemoveMember(at(1)->id()), Status::Ok());
  const Status why = removed.get_future().get();
  EXPECT_THAT(why, IsError(Code::kFailedPrecondition, "removed"));
  EXPECT_FALSE(Listens(urls_[1]));
  EXPECT_EQ(at(1)->Put("k", "lost").status(), why);
  EXPECT_EQ(at(1)->Close(), Status::Ok());
  MakeLeader(0);
  EXPECT_EQ(at(0)->RemoveMember(at(2)->id()), Status::Ok());
  EXPECT_TRUE(Eventually([&] { return at(2)->WaitReady({}) == why; }));
  members_[0].reset();
  const auto local = Db::Open(directories_[0]).value();
  EXPECT_EQ(Text(local->Get("k")), "replicated");
  MustPut(local.get(), "k", "local again");
}

TEST_F(ClusterTest, ALearnerVotesOnlyOnceItIsPromoted) {
  options_[0].peers = {{"a", urls_[0]}};
  options_[1].peers.erase("c");
  options_[1].join = true;
  Start(0);
  EXPECT_FALSE(Member::Start(directories_[1], options_[1]).ok());  // not added
  const MemberId id = at(0)->AddLearner(urls_[1]).value();
  EXPECT_EQ(at(0)->PromoteLearner(id).code(), Code::kFailedPrecondition);
  Start(1);
  Ready(1);
  MustPut(at(1), "k", "v");
  const auto is_learner = [&] {
    const std::vector<ClusterMember> members = at(0)->Members().value();
    return std::ranges::find(members, id, &ClusterMember::id)->is_learner;
  };
  EXPECT_TRUE(is_learner());
  EXPECT_EQ(at(0)->MoveLeader(id).code(), Code::kFailedPrecondition);
  EXPECT_TRUE(Eventually([&] { return at(1)->PromoteLearner(id).ok(); }));
  EXPECT_FALSE(is_learner());
  MakeLeader(1);
}

TEST_F(ClusterTest, ARemovalThatWouldCostTheMajorityIsRefused) {
  Start(0);
  Start(1);
  Ready(0);
  EXPECT_THAT(at(0)->RemoveMember(at(1)->id()),
              IsError(Code::kUnavailable, "unhealthy cluster"));
  EXPECT_EQ(at(0)->RemoveMember(MemberId(1)).code(), Code::kNotFound);
}

// It has forgotten its votes, so it must not take part under its old id.
TEST_F(ClusterTest, AnEmptiedMemberWithoutAClientPortIsRefused) {
  StartAll();
  members_[2].reset();
  Ready(0);
  Ready(1);
  std::filesystem::remove_all(directories_[2]);
  EXPECT_THAT(Member::Start(directories_[2], options_[2]).status(),
              IsError(Code::kFailedPrecondition, "already been bootstrapped"));
}

TEST_F(ClusterTest, ClustersWithDifferentTokensDoNotMix) {
  options_[2].cluster_token = "another";
  for (const size_t i : {0u, 1u, 2u}) Start(i);
  MustPut(at(0), "k", "v");
  EXPECT_EQ(at(2)->WaitReady(std::chrono::seconds(1)).code(),
            Code::kDeadlineExceeded);
  EXPECT_THAT(at(2)->NewLocalView().status(),
              IsError(Code::kUnavailable, "not yet copied"));
}

TEST_F(ClusterTest, AMemberThatAvoidsLeadershipTransfersIt) {
  options_[0].avoid_leadership = true;
  options_[0].peers = {{"a", urls_[0]}};
  options_[1].peers.erase("c");
  options_[1].join = true;
  Start(0);
  EXPECT_TRUE(at(0)->leadership().is_self);
  EXPECT_TRUE(at(0)->AddMember(urls_[1]).ok());
  Start(1);
  EXPECT_TRUE(Eventually([&] { return at(1)->leadership().is_self; }));
}

TEST_F(ClusterTest, AMemberWithALostDirectoryRejoins) {
  for (MemberOptions& options : options_) options.auto_rejoin = true;
  Start(0);
  EXPECT_EQ(at(0)->id(), MemberId());
  EXPECT_EQ(Text(at(0)->Get("k")), "Unavailable");
  EXPECT_EQ(at(0)->Close(), Status::Ok());
  StartAll();
  MustPut(at(2), "k", "v");
  const MemberId old_id = at(2)->id();
  members_[2].reset();
  std::filesystem::remove_all(directories_[2]);
  Start(2);
  Ready(2);
  EXPECT_NE(at(2)->id(), old_id);
  EXPECT_EQ(Text(at(2)->Get("k")), "v");
}

TEST_F(ClusterTest, AFailedSyncIsNoReasonToRejoin) {
  FakeEnv disk;
  options_[2].db.env = &disk;
  options_[2].db.btree.initial_mmap_bytes = 1 << 20;
  for (MemberOptions& options : options_) options.auto_rejoin = true;
  StartAll();
  MakeLeader(0);
  const MemberId old_id = at(2)->id();
  const auto watch = at(2)->Watch({.range = {"k", "l"}}).value();
  MustPut(at(0), "k1", "v");
  EXPECT_EQ(NextKeys(watch.get(), 1), "k1 ");
  disk.Inject({.operation = DiskOperation::kSync, .path_part = ".wal"});
  MustPut(at(0), "k2", "v");
  EXPECT_THAT(NextKeys(watch.get(), 1), testing::HasSubstr("DataLoss: sync"));
  members_[2].reset();
  Start(2);
  Ready(2);
  EXPECT_EQ(at(2)->id(), old_id);
  EXPECT_EQ(Text(at(2)->Get("k2")), "v");
  members_[2].reset();
}

TEST_F(ClusterTest, TwoMembersMoveAndContinueWithoutTheThird) {
  StartAll();
  for (size_t i = 1; i < 3; ++i) {
    const MemberId id = at(i)->id();
    const std::string url = options_[i].peers[options_[i].name] = NewUrl();
    members_[i].reset();
    Start(i);
    EXPECT_TRUE(Eventually([&] {
      return testing::Value(
          at(i)->WaitReady({}),
          IsError(Code::kDeadlineExceeded, "dials " + urls_[i]));
    }));
    ASSERT_TRUE(Eventually([&] { return at(0)->UpdateMember(id, url).ok(); }));
    Ready(i);
  }
  members_[0].reset();
  MustPut(at(1), "k", "v");
}

TEST_F(ClusterTest, AllMembersContinueAtNewUrlsWithRecoverFrom) {
  StartAll();
  MustPut(at(1), "k", "v");
  members_ = {};
  options_[0].peers = {{"a", NewUrl()}, {"b", NewUrl()}, {"c", NewUrl()}};
  for (MemberOptions& options : options_) {
    options.peers = options_[0].peers;
    options.auto_rejoin = true;
    options.recover_from = "b";
    options.recovery_id = "moved";
  }
  StartAll();
  EXPECT_EQ(Text(at(2)->Get("k")), "v");
}

TEST_F(ClusterTest, EmptyMembersRefuseRestoreOrIgnoreTheirArchive) {
  const std::string archive = NewDirectory();
  ASSERT_EQ(Shell("mkdir " + archive), "");
  MemberOptions single;
  single.db.archive.url = "file://" + archive;
  MustPut(Member::Start(NewDirectory(), single).value().get(), "k", "v");
  EXPECT_THAT(Member::Start(NewDirectory(), single).status(),
              IsError(Code::kFailedPrecondition, "restore_from_archive"));
  for (MemberOptions& options : options_) {
    options.db.archive = single.db.archive;
    options.auto_rejoin = options.restore_from_archive = true;
  }
  StartAll();
  EXPECT_EQ(Text(at(2)->Get("k")), "v");
  members_ = {};
  single.ignore_archived_data = true;
  EXPECT_EQ(Text(Member::Start(NewDirectory(), single).value()->Get("k")),
            "(none)");
}

TEST_F(ClusterTest, TheLastMemberContinuesWithForceNewCluster) {
  StartAll();
  MustPut(at(0), "k", "v");
  members_ = {};
  options_[0].force_new_cluster = true;
  Start(0);
  Ready(0);
  EXPECT_EQ(at(0)->Members().value().size(), 1u);
  EXPECT_EQ(Text(at(0)->Get("k")), "v");
  MustPut(at(0), "k", "alone");
}

}  // namespace
}  // namespace strata::member_test
