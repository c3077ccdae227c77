#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <string>
#include <vector>

#include "base/check.h"
#include "node/testing/requests.h"
#include "tests/correctness/sim/cluster.h"

// Clusters in which some disks, or all, fill up.
namespace strata::sim {
namespace {

class FullDisksTest : public testing::Test {
 protected:
  static constexpr uint64_t kSmallDisk = 4 << 20;
  static constexpr size_t kValueBytes = 20'000;

  static ClusterOptions Options() {
    ClusterOptions options;
    options.node.wal_segment_bytes = 1 << 20;
    options.node.max_request_bytes = 24 << 10;
    return options;
  }

  FullDisksTest() {
    CHECK_OK(cluster_.StartAll());
    leader_ = cluster_.WaitForLeader();
    cluster_.RunFor(std::chrono::seconds(2));
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member* const member = &cluster_.member(i);
      all_.push_back(member);
      if (member != leader_) followers_.push_back(member);
    }
  }
  void TearDown() override {
    for (Member* member : all_) EXPECT_EQ(member->fatal(), Status::Ok());
  }

  // A member measures its disk after a flush. Without one, these fast members
  // would fill their tiny disks before they notice.
  void SetDisk(Member* member, uint64_t bytes = kSmallDisk) {
    member->env()->SetCapacity(bytes);
    CHECK_OK(cluster_.Put(leader_, "a", ""));
    cluster_.RunFor(std::chrono::seconds(1));
  }
  // Returns the first error, or OK once `bytes` are written.
  Status Fill(Member* through, uint64_t bytes = 3 * kSmallDisk) {
    for (uint64_t i = 0; i < bytes / kValueBytes; ++i) {
      RETURN_IF_ERROR(cluster_
                          .Put(through, "k" + std::to_string(++keys_),
                               std::string(kValueBytes, 'v'))
                          .status());
    }
    return Status::Ok();
  }
  static bool NamesTheDisk(const Status& status) {
    return status.code() == Code::kResourceExhausted &&
           status.message().find("no space left") != std::string::npos;
  }
  void ExpectAllRefuse() {
    Settle();
    const Revision before = cluster_.Leader()->node()->store()->revision();
    for (Member* member : all_) {
      if (!member->up()) continue;
      EXPECT_PRED1(NamesTheDisk, cluster_.Put(member, "k", "").status());
      EXPECT_PRED1(NamesTheDisk, member->node()->CheckDiskSpace());
    }
    Settle();
    EXPECT_EQ(cluster_.Leader()->node()->store()->revision(), before);
  }
  // Deletes the keys from `first` on, compacts and defragments.
  void Free(Member* through, const std::string& first = "k") {
    auto request = requests::Delete(first, "l");
    ASSERT_EQ(cluster_.Propose(through, request).status(), Status::Ok());
    request = requests::Compact(through->node()->store()->revision().value());
    ASSERT_EQ(cluster_.Propose(through, request).status(), Status::Ok());
    Settle();
    for (Member* member : all_) {
      if (member->up()) member->node()->store()->Shrink(nullptr, [](auto&) {});
    }
    cluster_.RunFor(std::chrono::seconds(30));
  }
  void ExpectAllAccept() {
    for (Member* member : all_) {
      if (!member->up()) continue;
      EXPECT_EQ(member->node()->CheckDiskSpace(), Status::Ok());
      EXPECT_EQ(cluster_.Put(member, "k", "v").status(), Status::Ok());
      EXPECT_TRUE(member->node()->alarms().empty());
    }
  }
  static uint64_t SnapshotsReceived(Member* member) {
    const auto counts = member->node()->stats().received_save.counts;
    return std::accumulate(counts.begin(), counts.end(), uint64_t{0});
  }
  void Settle() { cluster_.RunFor(std::chrono::seconds(5)); }

  Cluster cluster_{Options()};
  Member* leader_ = nullptr;  // the first one
  std::vector<Member*> all_, followers_;
  int keys_ = 0;
};

TEST_F(FullDisksTest, AllAreFreedAlsoAfterARestart) {
  for (Member* member : all_) SetDisk(member);
  for (Member* through : {followers_[0], leader_}) {
    EXPECT_PRED1(NamesTheDisk, Fill(through));
    ExpectAllRefuse();
    for (Member* member : all_) member->Kill();
    ASSERT_EQ(cluster_.StartAll(), Status::Ok());
    ASSERT_NE(cluster_.WaitForLeader(), nullptr);
    Settle();
    for (Member* member : all_) {
      EXPECT_EQ(cluster_.Get(member, "k1").status(), Status::Ok());
    }
    Free(through);
    ExpectAllAccept();
  }
}

TEST_F(FullDisksTest, ALeaderWithSpaceRefusesPutsIfItsFollowersHaveNone) {
  for (Member* member : followers_) SetDisk(member);
  EXPECT_PRED1(NamesTheDisk, Fill(leader_));
  ExpectAllRefuse();
  Free(leader_);
  ExpectAllAccept();
}

TEST_F(FullDisksTest, DisksOfThreeSizesAreFreed) {
  SetDisk(leader_);
  SetDisk(followers_[0], kSmallDisk * 3 / 2);
  EXPECT_PRED1(NamesTheDisk, Fill(followers_[1]));
  ExpectAllRefuse();
  Free(followers_[1]);
  ExpectAllAccept();
}

TEST_F(FullDisksTest, OneIsFullAndOneIsDown) {
  SetDisk(followers_[0]);
  followers_[1]->Kill();
  EXPECT_PRED1(NamesTheDisk, Fill(leader_));
  ExpectAllRefuse();
  Free(leader_);
  ExpectAllAccept();
}

// In some rounds, the member with the full disk first declines the last put,
// and then accepts it within the same Raft tick because the quorum needs it. No
// later commit follows, and the member must still serve reads.
TEST_F(FullDisksTest, AFullMemberThatHasEveryEntryServesReads) {
  Member* const full = followers_[0];
  followers_[1]->Kill();
  for (int round = 0; round < 100; ++round) {
    // Restart the member at a varying time, to shift its Raft ticks against
    // those of the leader.
    full->Kill();
    full->env()->SetCapacity(100 * kSmallDisk);
    cluster_.RunFor(std::chrono::milliseconds(7 * round % 100));
    ASSERT_EQ(full->Start(), Status::Ok());
    Settle();
    ASSERT_EQ(cluster_.Leader(), leader_);
    cluster_.RunFor(std::chrono::milliseconds(13 * round % 100));
    full->env()->SetCapacity(100 * kSmallDisk -
                             full->env()->FreeBytes("").value());
    while (Fill(leader_, kValueBytes).ok())
      cluster_.RunFor(std::chrono::milliseconds(round % 5 * 20));
    Settle();
    EXPECT_EQ(cluster_.Get(full, "a").status(), Status::Ok()) << round;
  }
}

TEST_F(FullDisksTest, OneFullMemberSaysSoAndCatchesUpFromASnapshot) {
  Member* const full = leader_;
  SetDisk(full);
  EXPECT_EQ(Fill(followers_[0], 2 * kSmallDisk), Status::Ok());
  Settle();
  EXPECT_NE(cluster_.Leader(), full);
  EXPECT_EQ(cluster_.Leader()->node()->CheckDiskSpace(), Status::Ok());
  EXPECT_PRED1(NamesTheDisk, cluster_.Put(full, "k", "").status());
  const Status read = cluster_.Get(full, "k").status();
  EXPECT_NE(read.message().find("no space left"), std::string::npos) << read;
  Free(followers_[0]);
  ExpectAllAccept();
  EXPECT_GT(SnapshotsReceived(full), 0u);
}

// Half of the data stays, so a snapshot would not fit.
TEST_F(FullDisksTest, AMemberThatIsALittleBehindCatchesUpFromTheLog) {
  Member* const full = followers_[0];
  SetDisk(full);
  while (full->node()->CheckDiskSpace().ok()) {
    ASSERT_EQ(Fill(leader_, kValueBytes), Status::Ok());
    cluster_.RunFor(std::chrono::milliseconds(300));
  }
  ASSERT_EQ(Fill(leader_, 2 * kValueBytes), Status::Ok());
  Settle();
  EXPECT_LT(full->node()->store()->revision(),
            leader_->node()->store()->revision());
  Free(leader_, "k2");
  ExpectAllAccept();
  EXPECT_EQ(SnapshotsReceived(full), 0u);
}

TEST_F(FullDisksTest, ASnapshotThatDoesNotFitIsReportedAndRetried) {
  Member* const small = followers_[0];
  small->Kill();
  for (Member* member : {leader_, followers_[1]}) {
    member->Kill();
    member->options().snapshot_count = 20;
    member->options().snapshot_catch_up_entries = 5;
    ASSERT_EQ(member->Start(), Status::Ok());
  }
  Member* const leader = cluster_.WaitForLeader();
  ASSERT_EQ(Fill(leader, kSmallDisk + (1 << 20)), Status::Ok());
  small->env()->SetCapacity(kSmallDisk);
  ASSERT_EQ(small->Start(), Status::Ok());
  Settle();
  EXPECT_PRED1(NamesTheDisk, small->node()->CheckDiskSpace());
  Free(leader);
  ExpectAllAccept();
}

}  // namespace
}  // namespace strata::sim
