#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "server/errors.h"
#include "server/testing/raft_replicator_fixture.h"

namespace strata::server {
namespace {

using namespace std::chrono_literals;

class RemovedLeaderTest : public RaftReplicatorTest {
 protected:
  static raft::Entry Removal(MemberId member) {
    return {.type = raft::EntryType::kConfChange,
            .data = raft::EncodeConfChange(
                {.type = raft::ConfChangeType::kRemoveNode, .node = member})};
  }
  // Delivers a message from kOthers[0], as the leader of the next term.
  void FromLeader(Message message) {
    message.to = kSelf;
    message.from = kOthers[0];
    message.term = next_term_;
    transport_.receiver()->Receive(std::move(message));
    world_.RunUntilIdle();
  }
  void Commit(raft::Entry entry) {
    const LogIndex last = replicator_->last_index();
    entry.term = next_term_;
    entry.index = last + 1;
    FromLeader({.type = MessageType::kAppend,
                .log_term = *replicator_->TermAt(last),
                .index = last,
                .entries = {entry},
                .commit = entry.index});
    ASSERT_EQ(replicator_->last_index(), entry.index);
  }
  void RemoveLeader() {
    Commit(Removal(kOthers[0]));
    machine_.removed_member = kOthers[0];
  }

  const Term next_term_ = replicator_->GetStatus().term + 1;
};

TEST_F(RemovedLeaderTest, TheSuccessorLeadsImmediatelyAndLosesNoWrite) {
  const Time before = world_.Now();
  RemoveLeader();
  const uint64_t id = Propose();
  Commit({});
  FromLeader({.type = MessageType::kTimeoutNow});
  Settle();
  EXPECT_TRUE(replicator_->leading());
  EXPECT_EQ(AnswerTo(id), Status::Ok());
  EXPECT_EQ(world_.Now(), before);
}

TEST_F(RemovedLeaderTest, WithoutAHandoverAForwardedWriteFailsEarly) {
  Commit({});
  const uint64_t forwarded = Propose();
  Settle();
  RemoveLeader();
  const uint64_t held = Propose();
  for (int tick = 0; tick < 31; ++tick) {
    FromLeader({.type = MessageType::kHeartbeat});
    RunSettled(100ms);
  }
  EXPECT_EQ(AnswerTo(forwarded), errors::TimedOutLeaderFailed());
  EXPECT_EQ(AnswerTo(held), Status::Ok());
}

TEST_F(RemovedLeaderTest, ItForwardsHeldProposalsToItsSuccessor) {
  transport_.receiver()->Receive({.type = MessageType::kPropose,
                                  .to = kSelf,
                                  .from = kOthers[1],
                                  .entries = {Removal(kSelf)}});
  world_.RunUntilIdle();
  AnswerAll();
  world_.RunUntilIdle();
  machine_.removed_member = kSelf;
  ProposeThrough(kOthers[1]);
  AnswerAll();
  world_.RunUntilIdle();
  ASSERT_GE(transport_.sent.size(), 2u);
  const Message& handover = transport_.sent.end()[-2];
  const Message& proposal = transport_.sent.back();
  EXPECT_EQ(handover.type, MessageType::kTimeoutNow);
  EXPECT_EQ(proposal.type, MessageType::kPropose);
  EXPECT_EQ(proposal.to, handover.to);
  EXPECT_EQ(proposal.from, kOthers[1]);
}

}  // namespace
}  // namespace strata::server
