#include "server/replication/raft_inbox.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "base/testing/sim_loop.h"
#include "server/errors.h"

namespace strata::server {
namespace {

class RaftInboxTest : public testing::Test {
 protected:
  void Propose(const std::string& name, uint64_t bytes = 1) {
    auto proposal = std::make_unique<Proposal>();
    proposal->bytes = bytes;
    proposal->reply = [this, name](const StatusOr<ApplyResult>& result) {
      refused_.emplace_back(name, result.status());
    };
    inbox_.Propose(std::move(proposal));
  }
  bool Take(RaftInbox::Work* work) { return inbox_.Take(turn_, work); }
  // How many, of both kinds.
  size_t TakeProposals() { return inbox_.TakeRequests(turn_).proposals; }
  // One that a follower sends on.
  bool Forward(uint64_t bytes = 1) {
    return inbox_.Receive({.type = raft::MessageType::kPropose,
                           .entries = {{.data = std::string(bytes, 'x')}}});
  }
  // Nothing is left, so what comes next wakes the loop.
  void ExpectEmpty() {
    RaftInbox::Work work;
    EXPECT_FALSE(Take(&work));
    wakes_ = 0;
  }
  int Wakes() {
    world_.RunUntilIdle();
    return wakes_;
  }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  NodeCounters counters_;
  RaftInbox::Turn turn_;
  int wakes_ = 0;
  std::vector<std::pair<std::string, Status>> refused_;
  RaftInbox inbox_{loop_.get(), &counters_, [this] { ++wakes_; }};
};

TEST_F(RaftInboxTest, WhatComesTogetherWakesTheLoopOnce) {
  Propose("a");
  inbox_.Run([] {});
  inbox_.ReadIndex([](const Status&) {});
  inbox_.Receive({.type = raft::MessageType::kHeartbeat});
  EXPECT_EQ(Wakes(), 1);
  RaftInbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_EQ(work.tasks.size(), 1U);
  EXPECT_EQ(work.messages.size(), 1U);
  const RaftInbox::Requests requests = inbox_.TakeRequests(turn_);
  EXPECT_EQ(requests.own.size(), 1U);
  EXPECT_EQ(requests.reads.size(), 1U);
  EXPECT_EQ(inbox_.proposals_in_flight(), 1U) << "it is not answered";
  ExpectEmpty();
  Propose("b");
  EXPECT_EQ(Wakes(), 1);
}

TEST_F(RaftInboxTest, ProposalsThatGatherWakeNobody) {
  turn_.min_proposals = RaftInbox::Turn::kNever;
  ExpectEmpty();
  Propose("a");
  Propose("b");
  EXPECT_TRUE(Forward());
  EXPECT_EQ(Wakes(), 0);
  EXPECT_EQ(TakeProposals(), 0U);
  inbox_.Run([] {});
  EXPECT_EQ(Wakes(), 1) << "all else does";
  turn_.min_proposals = 1;
  EXPECT_EQ(TakeProposals(), 3U);
}

TEST_F(RaftInboxTest, TheRequestThatCompletesABatchWakesTheLoop) {
  turn_ = {.min_proposals = 4, .reads = false};
  ExpectEmpty();
  inbox_.ReadIndex([](const Status&) {});
  Propose("a");
  inbox_.Receive({.type = raft::MessageType::kPropose, .entries = {{}, {}}});
  EXPECT_EQ(Wakes(), 0);
  Propose("b");
  EXPECT_EQ(Wakes(), 1);
  EXPECT_EQ(TakeProposals(), 4U);
  EXPECT_EQ(inbox_.TakeRequests({}).reads.size(), 1U);
}

// Their proposers would not learn of a drop, so a full batch drops none.
TEST_F(RaftInboxTest, WhatFollowersSendOnGathersForOneBatch) {
  turn_.min_proposals = RaftInbox::Turn::kNever;
  ExpectEmpty();
  EXPECT_TRUE(Forward(limits::kMaxLogBatchBytes / 2));
  EXPECT_EQ(Wakes(), 0);
  EXPECT_TRUE(Forward(limits::kMaxLogBatchBytes / 2));
  EXPECT_EQ(Wakes(), 1);
  EXPECT_EQ(TakeProposals(), 2U);
  ExpectEmpty();
  for (uint64_t i = 1; i < limits::kMaxLogBatchEntries; ++i) Forward();
  EXPECT_EQ(Wakes(), 0);
  EXPECT_TRUE(Forward());
  EXPECT_EQ(Wakes(), 1);
  EXPECT_EQ(TakeProposals(), limits::kMaxLogBatchEntries);
}

TEST_F(RaftInboxTest, WhatFollowersSendOnWaitsForALeader) {
  turn_.forwarded = false;
  EXPECT_TRUE(Forward());
  Propose("a");
  EXPECT_EQ(TakeProposals(), 1U) << "our own can be tried again";
  ExpectEmpty();
  turn_.forwarded = true;
  RaftInbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_EQ(TakeProposals(), 1U);
}

TEST_F(RaftInboxTest, ProposalsAreBoundedByBytesAndByNumber) {
  Propose("large", limits::kMaxPendingProposalBytes);
  Propose("one more byte");
  EXPECT_EQ(refused_.size(), 1U);
  EXPECT_EQ(TakeProposals(), 1U);
  for (uint64_t i = 1; i < limits::kMaxPendingProposals; ++i) Propose("many");
  EXPECT_EQ(refused_.size(), 1U);
  Propose("one too many");
  ASSERT_EQ(refused_.size(), 2U);
  EXPECT_EQ(refused_.back().first, "one too many");
  EXPECT_EQ(refused_.back().second, errors::TooManyRequests());
  --*inbox_.in_flight();
  Propose("after an answer");
  EXPECT_EQ(refused_.size(), 2U);
}

TEST_F(RaftInboxTest, MessagesAreBoundedByBytes) {
  raft::Message message{.type = raft::MessageType::kHeartbeat};
  message.context = std::string(40 << 20, 'x');
  EXPECT_TRUE(inbox_.Receive(message));
  EXPECT_FALSE(inbox_.Receive(message));
  RaftInbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_TRUE(inbox_.Receive(message));
}

TEST_F(RaftInboxTest, StoppedItRefusesClientsButRunsTasks) {
  inbox_.Stop();
  Propose("a");
  Status read;
  inbox_.ReadIndex([&read](const Status& status) { read = status; });
  EXPECT_TRUE(inbox_.Receive({.type = raft::MessageType::kHeartbeat}))
      << "its sender is not told of a full inbox";
  EXPECT_EQ(Wakes(), 0);
  ASSERT_EQ(refused_.size(), 1U);
  EXPECT_EQ(refused_[0].second, errors::Stopped());
  EXPECT_EQ(read, errors::Stopped());
  inbox_.Run([] {});
  RaftInbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_EQ(work.tasks.size(), 1U);
  EXPECT_TRUE(work.messages.empty());
}

}  // namespace
}  // namespace strata::server
