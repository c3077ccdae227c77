#include <gtest/gtest.h>

#include <numeric>
#include <vector>

#include "raft/shell/testing/replica_fixture.h"

namespace strata::raft {
namespace {

using namespace std::chrono_literals;

// How a leader brings a member up to date for whom its log does not go back far
// enough.

size_t Sum(const std::vector<size_t>& counts) {
  return std::accumulate(counts.begin(), counts.end(), size_t{0});
}

TEST_F(ReplicaTest, ASnapshotThatFailsIsOfferedMoreAndMoreSeldom) {
  FallBehind();
  const std::vector<size_t> first = OffersBySecond(15);
  EXPECT_GE(first[0], 2u);
  // The pauses double from 100 ms up to 5 s, and each offer also waits for a
  // heartbeat.
  EXPECT_GE(Sum(first), 6u);
  EXPECT_LE(Sum(first), 8u);
  const size_t late = Sum(OffersBySecond(21));
  EXPECT_GE(late, 4u) << "it does not give up";
  EXPECT_LE(late, 5u);
}

TEST_F(ReplicaTest, OneThatCannotBeMadeWaitsAsLong) {
  machine_.snapshot_error = ResourceExhaustedError("no room");
  FallBehind();
  OffersBySecond(10);
  const int tries = machine_.snapshots_asked;
  EXPECT_GE(tries, 5);
  EXPECT_LE(tries, 8);
  machine_.snapshot_error = Status::Ok();
  EXPECT_EQ(Sum(OffersBySecond(6)), 1u);
}

TEST_F(ReplicaTest, ASnapshotThatWasTakenEndsThePauses) {
  FallBehind();
  OffersBySecond(10);
  NextOffer().done(true);
  RunSettled(LogHolds::kAfterwards);
  FallBehind();
  EXPECT_GE(OffersBySecond(1)[0], 2u);
}

// Sending a large snapshot takes long, and the leader must keep the entries
// that are logged during that time.
TEST_F(ReplicaTest, WhatFollowsASnapshotIsKeptForIt) {
  for (const bool in_time : {true, false}) {
    FallBehind();
    const OutgoingSnapshot offer = NextOffer();
    for (int i = 0; i < 20; ++i) {
      Propose();
      Settle();
    }
    TakeSnapshot();
    offer.done(true);
    RunSettled(in_time ? 25s : 35s);
    deaf_ = MemberId();
    transport_.receiver()->Receive(
        {.type = MessageType::kAppendResponse,
         .to = kSelf,
         .from = kOthers[1],
         .term = replica_->GetStatus().term,
         .index = offer.message.snapshot->metadata.index});
    Settle();
    EXPECT_EQ(transport_.snapshots.empty(), in_time);
    EXPECT_EQ(replica_->MatchOf(kOthers[1]) == replica_->last_index(), in_time);
    transport_.snapshots.clear();
  }
}

// The receiver catches up slowly, but each step makes the leader keep the log
// for it longer.
TEST_F(ReplicaTest, MoreMayFollowASnapshotThanFitsInMemory) {
  FallBehind();
  const OutgoingSnapshot offer = NextOffer();
  for (int i = 0; i < 30; ++i) {
    Propose(kMaxLogBytes / 10);
    Settle();
  }
  TakeSnapshot();
  offer.done(true);
  for (uint64_t step = 0; step < 4; ++step) {
    RunSettled(14s);
    if (step == 3) deaf_ = MemberId();
    transport_.receiver()->Receive(
        {.type = MessageType::kAppendResponse,
         .to = kSelf,
         .from = kOthers[1],
         .term = replica_->GetStatus().term,
         .index = offer.message.snapshot->metadata.index + step});
  }
  transport_.receiver()->Unreachable(kOthers[1]);
  RunSettled(1s);
  EXPECT_TRUE(transport_.snapshots.empty());
  EXPECT_EQ(replica_->MatchOf(kOthers[1]), replica_->last_index());
}

TEST_F(ReplicaTest, OneThatCameTooLateIsFollowedByAFastOne) {
  FallBehind();
  const OutgoingSnapshot offer = NextOffer();
  EXPECT_EQ(offer.due(), 0);
  Propose();
  Settle();
  EXPECT_GT(offer.due(), 0);
  EXPECT_LT(offer.due(), 0.01);
  offer.done(true);
  Settle();
  RefuseAppend();
  EXPECT_EQ(NextOffer().due(), 1);
}

// The member has received the snapshot, although the transport has not reported
// that. Its response must reset the pause between offers.
TEST_F(ReplicaTest, AMemberThatFollowsAgainHasNoPauses) {
  FallBehind();
  OffersBySecond(10);
  const OutgoingSnapshot offer = NextOffer();
  deaf_ = MemberId();
  transport_.receiver()->Receive({.type = MessageType::kAppendResponse,
                                  .to = kSelf,
                                  .from = kOthers[1],
                                  .term = replica_->GetStatus().term,
                                  .index = replica_->last_index()});
  Settle();
  offer.done(false);
  world_.RunFor(200ms);
  Settle();
  Propose();
  world_.RunUntilIdle();
  ExpectAppends({1});
  Settle();
  FallBehind();
  EXPECT_GE(OffersBySecond(1)[0], 2u);
}

// The outcome of a transfer from an earlier term is ignored, because the
// current leader sends its own snapshot.
TEST_F(ReplicaTest, AnOldOffersEndIsNoNews) {
  FallBehind();
  const OutgoingSnapshot offer = NextOffer();
  transport_.receiver()->Receive({.type = MessageType::kHeartbeat,
                                  .to = kSelf,
                                  .from = kOthers[0],
                                  .term = replica_->GetStatus().term + 1});
  Settle();
  EXPECT_FALSE(replica_->leading());
  offer.done(false);
  world_.RunFor(1s);
  EXPECT_TRUE(machine_.failed.ok());
}

// Making a snapshot takes as long as a flush, so the term may change before it
// is ready.
TEST_F(ReplicaTest, OneThatWasMadeForAnOldReignIsNotSent) {
  machine_.makes_slowly = true;
  FallBehind();
  ASSERT_EQ(machine_.making.size(), 1u);
  const LogIndex index = machine_.at.index;
  LeadAgain();
  machine_.MakeAll();
  EXPECT_TRUE(transport_.snapshots.empty());
  // The snapshot was not sent, so the leader need not keep the entries after
  // it.
  Propose();
  Settle();
  TakeSnapshot();
  EXPECT_EQ(replica_->TermAt(index + 1), std::nullopt);
}

TEST_F(ReplicaTest, OneThatFailedInAnOldReignEndsNoneOfThisOne) {
  machine_.makes_slowly = true;
  FallBehind();
  LeadAgain();
  RefuseAppend();
  ASSERT_EQ(machine_.making.size(), 2u);
  machine_.snapshot_error = ResourceExhaustedError("no room");
  machine_.making[0]();
  RunSettled(3s);
  EXPECT_EQ(machine_.making.size(), 2u) << "the second is being made";
}

}  // namespace
}  // namespace strata::raft
