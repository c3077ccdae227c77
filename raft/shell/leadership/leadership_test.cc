#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>

#include "base/etcd_errors.h"
#include "base/testing/sim_loop.h"
#include "raft/shell/leadership/batch_pace.h"
#include "raft/shell/leadership/disk_watch.h"
#include "raft/shell/leadership/first_election.h"
#include "raft/shell/leadership/leader_transfer.h"
#include "raft/shell/leadership/log_holds.h"
#include "raft/shell/leadership/quorum_pace.h"
#include "raft/shell/leadership/snapshot_offers.h"

namespace strata::raft {
namespace {

using namespace std::chrono_literals;

constexpr MemberId kMembers[] = {MemberId(1), MemberId(2), MemberId(3)};

TEST(QuorumPaceTest, AQuorumIsNearIfTheLastOneWasQuick) {
  SimWorld world;
  const std::unique_ptr<SimLoop> loop = world.NewLoop("node");
  QuorumPace pace(loop.get());
  pace.Persisted(LogIndex(5));
  EXPECT_FALSE(pace.ExpectedSoon(100ms)) << "nothing is known yet";
  world.RunFor(1ms);
  pace.Committed(LogIndex(4));
  pace.Committed(LogIndex(5));
  EXPECT_FALSE(pace.ExpectedSoon(100ms)) << "it has everything";
  pace.Persisted(LogIndex(6));
  EXPECT_TRUE(pace.ExpectedSoon(100ms));
  world.RunFor(100ms);
  EXPECT_FALSE(pace.ExpectedSoon(100ms)) << "patience has an end";
  pace.Committed(LogIndex(6));
  pace.Persisted(LogIndex(7));
  EXPECT_FALSE(pace.ExpectedSoon(100ms)) << "the last one was slow";
}

TEST(ReadPaceTest, AnOlderReadDoesNotMakeASlowNetworkLookQuick) {
  SimWorld world;
  const std::unique_ptr<SimLoop> loop = world.NewLoop("node");
  ReadPace pace(loop.get());
  pace.Began(ReadId(1));
  world.RunFor(1ms);
  pace.Began(ReadId(2));
  world.RunFor(49ms);
  pace.Ended(ReadId(1));
  pace.Began(ReadId(3));
  world.RunFor(1ms);
  pace.Ended(ReadId(2));
  pace.Began(ReadId(4));
  EXPECT_FALSE(pace.ExpectedSoon(100ms));
}

TEST(DiskWatchTest, ALogThatWaitsForHalfAnElectionTimeoutIsTooSlow) {
  DiskWatch disk(1s);
  EXPECT_FALSE(disk.IsTooSlow(true, 499ms, 10s));
  EXPECT_TRUE(disk.IsTooSlow(true, 500ms, 10s));
  disk.HandedOver(10s);
  EXPECT_FALSE(disk.IsTooSlow(true, 1s, 10999ms));
  EXPECT_TRUE(disk.IsTooSlow(true, 1s, 11s));
}

TEST(DiskWatchTest, SoIsAStateThatHasNoRoomForAsLong) {
  DiskWatch disk(1s);
  EXPECT_FALSE(disk.IsTooSlow(false, 0s, 10s));
  EXPECT_TRUE(disk.IsTooSlow(false, 0s, 10500ms));
  EXPECT_FALSE(disk.IsTooSlow(true, 0s, 10600ms));
  EXPECT_FALSE(disk.IsTooSlow(false, 0s, 10700ms)) << "the wait begins anew";
}

class LeaderTransferTest : public testing::Test {
 protected:
  void Begin() {
    transfer_.Begin(kMembers[1], 10s,
                    [this](const Status& status) { answer_ = status; });
  }

  std::optional<Status> answer_;
  LeaderTransfer transfer_;
};

TEST_F(LeaderTransferTest, EndsWhenTheMemberLeads) {
  Begin();
  transfer_.Check(kMembers[0], 1s);
  transfer_.Check(kMembers[2], 2s);
  EXPECT_TRUE(transfer_.pending());
  EXPECT_EQ(answer_, std::nullopt);
  transfer_.Check(kMembers[1], 10s);
  EXPECT_FALSE(transfer_.pending());
  EXPECT_EQ(answer_, Status::Ok());
}

TEST_F(LeaderTransferTest, EndsWithItsTimeOrWithTheMember) {
  Begin();
  transfer_.Check(kMembers[0], 10s);
  EXPECT_EQ(answer_, EtcdError(Reason::kTimedOutTransfer));
  Begin();
  transfer_.GiveUp(EtcdError(Reason::kStopped));
  EXPECT_EQ(answer_, EtcdError(Reason::kStopped));
  answer_.reset();
  transfer_.GiveUp(EtcdError(Reason::kStopped));
  transfer_.Check(kMembers[1], 20s);
  EXPECT_EQ(answer_, std::nullopt);
}

class FirstElectionTest : public testing::Test {
 protected:
  FirstElectionTest() { election_.Start(1s); }

  // Returns the ticks to skip if `reached` voters are reachable, including this
  // member.
  uint32_t Ticks(size_t reached, Time now, MemberId leader = {}) {
    return election_.TicksToSkip(
        leader, MemberSet{kMembers[0], kMembers[1], kMembers[2]},
        [reached](MemberId voter) { return voter.value() <= reached; }, now);
  }

  FirstElection election_{10};
};

TEST_F(FirstElectionTest, AQuorumWithoutALeaderNeedNotWait) {
  EXPECT_EQ(Ticks(1, 2s), 0U);
  EXPECT_TRUE(election_.pending());
  EXPECT_EQ(Ticks(2, 2s), 8U);
  EXPECT_FALSE(election_.pending()) << "that happens once";
}

TEST_F(FirstElectionTest, ALeaderOrTimeEndsIt) {
  EXPECT_EQ(Ticks(3, 2s, kMembers[2]), 0U);
  EXPECT_FALSE(election_.pending());
  election_.Start(1s);
  EXPECT_EQ(Ticks(3, 6001ms), 0U);
  EXPECT_FALSE(election_.pending());
}

TEST(LogHoldsTest, TheLogStaysForTheReceiverOfASnapshot) {
  LogHolds holds;
  holds.Sending(kMembers[1], LogIndex(20));
  holds.Sending(kMembers[2], LogIndex(30));
  EXPECT_EQ(holds.Limit(LogIndex(10), 1s), LogIndex(10));
  EXPECT_EQ(holds.Limit(LogIndex(50), 1h), LogIndex(20));
  holds.Sent(kMembers[1], 1h);
  EXPECT_EQ(holds.Limit(LogIndex(50), 1h), LogIndex(20));
  EXPECT_TRUE(holds.WasSent(kMembers[1]));
  EXPECT_EQ(holds.Limit(LogIndex(50), 1h + LogHolds::kAfterwards),
            LogIndex(30));
  holds.Failed(kMembers[2]);
  EXPECT_EQ(holds.Limit(LogIndex(50), 2h), LogIndex(50));
}

TEST(LogHoldsTest, ALargeSnapshotHasTimeToBeInstalled) {
  LogHolds holds;
  holds.Sending(kMembers[1], LogIndex(20), uint64_t{30} << 30);
  holds.Sent(kMembers[1], 0s);
  EXPECT_EQ(holds.Limit(LogIndex(50), 20min), LogIndex(20));
  EXPECT_EQ(holds.Limit(LogIndex(50), 30min), LogIndex(50));
}

TEST(SnapshotOffersTest, EachFailureDoublesThePause) {
  SnapshotOffers offers;
  offers.Failed(kMembers[1], 0s);
  EXPECT_TRUE(offers.TakeDue(99ms).empty());
  EXPECT_EQ(offers.TakeDue(100ms).size(), 1U);
  EXPECT_TRUE(offers.TakeDue(1h).empty()) << "each failure is named once";
  offers.Begun(kMembers[1]);
  offers.Failed(kMembers[1], 1s);
  EXPECT_TRUE(offers.TakeDue(1199ms).empty());
  EXPECT_EQ(offers.TakeDue(1200ms).size(), 1U);
  for (int i = 0; i < 10; ++i) offers.Failed(kMembers[1], 2s);
  EXPECT_TRUE(offers.TakeDue(6999ms).empty());
  EXPECT_EQ(offers.TakeDue(7s).size(), 1U);
  offers.Forget([](MemberId) { return true; });
  EXPECT_TRUE(offers.empty());
}

}  // namespace
}  // namespace strata::raft
