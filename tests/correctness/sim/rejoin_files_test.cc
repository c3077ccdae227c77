// --auto-rejoin: what happens to the files, and crashes at every step.

#include <cerrno>
#include <string>
#include <vector>

#include "node/cluster/rejoin/protocol.h"
#include "tests/correctness/sim/rejoin_fixture.h"

namespace strata::sim {
namespace {

using Names = std::vector<std::string>;

constexpr char kRecordPath[] = "data/member/rejoin";

node::NodeOptions WithWalDir() {
  node::NodeOptions options;
  options.wal_dir = "logs/wal";
  return options;
}

TEST_F(RejoinTest, APowerLossAtAnyStepOfARejoinResumes) {
  for (uint64_t step = 1;; ++step) {
    SCOPED_TRACE(step);
    Found(3, step % 2 == 0 ? WithWalDir() : node::NodeOptions());
    Member& member = Follower();
    Ruin(member);
    member.LosePowerAt(step);
    ASSERT_TRUE(Await([&] { return member.powered_off() || member.up(); }));
    if (!member.powered_off()) {
      EXPECT_GT(step, 30U);
      break;
    }
    member.LosePower(step);
    ASSERT_TRUE(member.Start().ok());
    ASSERT_TRUE(Heals()) << member.fatal();
    EXPECT_EQ(member->membership().removed.size(), 1U);
    EXPECT_EQ(ReadHere(&member, "key"), kValue);
    EXPECT_TRUE(Has(member, "data/member/set-aside/1/snap/db", Garbage()));
  }
}

// A cluster of two cannot replace a member, so each must keep its first id.
TEST_F(RejoinTest, APowerLossAtAnyStepOfAFirstStartResumes) {
  for (uint64_t step = 1;; ++step) {
    SCOPED_TRACE(step);
    Create(2);
    At(0).LosePowerAt(step);
    ASSERT_TRUE(cluster_->StartAll().ok());
    ASSERT_TRUE(Await([&] { return At(0).powered_off() || At(0).up(); }));
    if (!At(0).powered_off()) {
      EXPECT_GT(step, 20U);
      break;
    }
    At(0).LosePower(step);
    ASSERT_TRUE(At(0).Start().ok());
    ASSERT_TRUE(Heals()) << At(0).fatal();
  }
}

TEST_F(RejoinTest, OnlyTheNewestSetsAreKept) {
  Found(3, WithWalDir());
  Member& member = Follower();
  ASSERT_TRUE(member.env()->MakeDirs("data/fixtures/peer").ok());
  for (int i = 0; i < 3; ++i) {
    Ruin(member);
    ASSERT_TRUE(Heals());
  }
  EXPECT_EQ(member.env()->List("data/member/set-aside").value(),
            (Names{"2", "3"}));
  EXPECT_EQ(member.env()->List("logs/wal.set-aside").value(),
            (Names{"2", "3"}));
  EXPECT_FALSE(member.env()->List("logs/wal.set-aside/3/wal").value().empty());
  EXPECT_TRUE(member.env()->Exists("data/fixtures/peer"));
}

TEST_F(RejoinTest, TheLossOfAnyPartOfTheDirectoryCostsTheId) {
  for (const Names& lost :
       {Names{"data/member/wal"}, Names{"data/member/wal", "data/member/snap"},
        Names{"data/member/wal", kRecordPath}}) {
    Found(3);
    const MemberId old = At(0).id();
    At(0).Kill();
    for (const std::string& path : lost) {
      ASSERT_TRUE(At(0).env()->RemoveAll(path).ok());
    }
    ASSERT_TRUE(At(0).Start().ok());
    ASSERT_TRUE(Heals());
    EXPECT_NE(At(0).id(), old);
  }
}

TEST_F(RejoinTest, ErrorsThatAreNoDamageChangeNothing) {
  Found(3, WithWalDir());
  Member& member = Follower();
  const node::NodeOptions options = member.options();
  const auto expect_exit = [&](const std::string& message) {
    ASSERT_TRUE(member.Start().ok());
    Pass(5);
    EXPECT_FALSE(member.running());
    EXPECT_NE(member.fatal().message().find(message), std::string::npos)
        << member.fatal();
    member.options() = options;
    member.env()->ClearFaults();
  };
  member.options().wal_dir = "";
  expect_exit("correct --wal-dir");
  member.options().level = Level::V3_4();
  expect_exit("cannot be downgraded");
  member.options().backend = BackendKind::kLevelDb;
  expect_exit("btree");
  for (const int error : {EACCES, ENOSPC}) {
    member.env()->Inject({.operation = DiskOperation::kRead,
                          .path_part = ".wal",
                          .count = 1000,
                          .status = ErrnoError("injected", error)});
    expect_exit("injected");
  }
  const auto change_format_version = [&] {
    for (const uint64_t page : {0, 4096}) {
      member.env()->FlipBit(kDatabase, page + 20, 0);
    }
  };
  change_format_version();
  expect_exit("unsupported version");
  change_format_version();
  ASSERT_TRUE(member.Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_TRUE(member->membership().removed.empty());
  EXPECT_FALSE(member.env()->Exists("data/member/set-aside"));
}

TEST_F(RejoinTest, AFailedSyncIsNoDamage) {
  Found(3);
  Member& member = Follower();
  for (const int error : {ENOSPC, EIO}) {
    member.env()->Inject({.operation = DiskOperation::kSync,
                          .path_part = "snap/db",
                          .status = ErrnoError("injected", error)});
    ASSERT_TRUE(cluster_->Put(cluster_->Leader(), "key", kValue).ok());
    ASSERT_TRUE(Await([&] { return !member.fatal().ok(); }));
    Pass(5);
    member.Kill();
    ASSERT_TRUE(member.Start().ok());
    ASSERT_TRUE(Heals());
  }
  EXPECT_TRUE(member->membership().removed.empty());
  EXPECT_FALSE(member.env()->Exists("data/member/set-aside"));
}

TEST_F(RejoinTest, AWaitingMemberLocksItsDirectory) {
  Create(3);
  ASSERT_TRUE(At(0).Start().ok());
  const auto other =
      At(0).env()->Open("data/member/rejoin.lock", OpenMode::kReadWrite);
  EXPECT_EQ((*other)->Lock().code(), Code::kUnavailable);
}

TEST_F(RejoinTest, ADamagedRecordDoesNotCostTheData) {
  Found(3);
  At(0).Kill();
  At(0).env()->FlipBit(kRecordPath, 9, 0);
  ASSERT_TRUE(At(0).Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_TRUE(At(0)->membership().removed.empty());
}

TEST(RejoinProtocolTest, MalformedMessagesAreRejected) {
  for (const std::string text : {"", "[]", "{", R"({"nonce":-1,"cluster":"a"})",
                                 R"({"peerURLs":[1],"members":["?"]})",
                                 R"({"binding":1,"level":"9"})"}) {
    SCOPED_TRACE(text);
    EXPECT_FALSE(node::rejoin::DecodeApplication(text).ok());
    EXPECT_FALSE(node::rejoin::DecodePeerState(text).ok());
    EXPECT_EQ(node::rejoin::DecodeAdmission(text).status().code(),
              Code::kInvalidArgument);
  }
  EXPECT_FALSE(node::rejoin::DecodeAdmission("{}").ok());
  EXPECT_FALSE(node::rejoin::DecodePeerState(R"({"condition":4})").ok());
}

}  // namespace
}  // namespace strata::sim
