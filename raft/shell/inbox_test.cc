#include "raft/shell/inbox.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/etcd_errors.h"
#include "base/limits.h"
#include "base/testing/sim_loop.h"
#include "raft/shell/testing/fakes.h"

namespace strata::raft {
namespace {

class InboxTest : public testing::Test {
 protected:
  void Propose(const std::string& name, uint64_t bytes = 1) {
    auto proposal = std::make_unique<FakeProposal>(
        1,
        [this, name](const Status& why) { refused_.emplace_back(name, why); });
    proposal->bytes = bytes;
    inbox_.Propose(std::move(proposal));
  }
  bool Take(Inbox::Work* work) { return inbox_.Take(turn_, work); }
  // Takes the queued proposals, local and forwarded, and returns their number.
  size_t TakeProposals() { return inbox_.TakeRequests(turn_).proposals; }
  // Queues a proposal as if a follower had forwarded it.
  bool Forward(uint64_t bytes = 1) {
    return inbox_.Receive({.type = MessageType::kPropose,
                           .entries = {{.data = std::string(bytes, 'x')}}});
  }
  // Expects that no work is queued, so that the next work wakes the loop.
  void ExpectEmpty() {
    Inbox::Work work;
    EXPECT_FALSE(Take(&work));
    wakes_ = 0;
  }
  int Wakes() {
    world_.RunUntilIdle();
    return wakes_;
  }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  ShellCounters counters_;
  Inbox::Turn turn_;
  int wakes_ = 0;
  std::vector<std::pair<std::string, Status>> refused_;
  Inbox inbox_{loop_.get(), &counters_, [this] { ++wakes_; }};
};

TEST_F(InboxTest, WhatComesTogetherWakesTheLoopOnce) {
  Propose("a");
  inbox_.Run([] {});
  inbox_.ReadIndex([](const Status&) {});
  inbox_.Receive({.type = MessageType::kHeartbeat});
  EXPECT_EQ(Wakes(), 1);
  Inbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_EQ(work.tasks.size(), 1U);
  EXPECT_EQ(work.messages.size(), 1U);
  const Inbox::Requests requests = inbox_.TakeRequests(turn_);
  EXPECT_EQ(requests.own.size(), 1U);
  EXPECT_EQ(requests.reads.size(), 1U);
  EXPECT_EQ(inbox_.proposals_in_flight(), 1U) << "it is not answered";
  ExpectEmpty();
  Propose("b");
  EXPECT_EQ(Wakes(), 1);
}

TEST_F(InboxTest, ProposalsThatGatherWakeNobody) {
  turn_.min_proposals = Inbox::Turn::kNever;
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

TEST_F(InboxTest, TheRequestThatCompletesABatchWakesTheLoop) {
  turn_ = {.min_proposals = 4, .reads = false};
  ExpectEmpty();
  inbox_.ReadIndex([](const Status&) {});
  Propose("a");
  inbox_.Receive({.type = MessageType::kPropose, .entries = {{}, {}}});
  EXPECT_EQ(Wakes(), 0);
  Propose("b");
  EXPECT_EQ(Wakes(), 1);
  EXPECT_EQ(TakeProposals(), 4U);
  EXPECT_EQ(inbox_.TakeRequests({}).reads.size(), 1U);
}

// Forwarded proposals wake the loop once they fill a batch. None may be
// dropped, because their proposers would not learn of that.
TEST_F(InboxTest, WhatFollowersSendOnGathersForOneBatch) {
  turn_.min_proposals = Inbox::Turn::kNever;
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

TEST_F(InboxTest, WhatFollowersSendOnWaitsForALeader) {
  turn_.forwarded = false;
  EXPECT_TRUE(Forward());
  Propose("a");
  EXPECT_EQ(TakeProposals(), 1U) << "our own can be tried again";
  ExpectEmpty();
  turn_.forwarded = true;
  Inbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_EQ(TakeProposals(), 1U);
}

TEST_F(InboxTest, ProposalsAreBoundedByBytesAndByNumber) {
  Propose("large", limits::kMaxPendingProposalBytes);
  Propose("one more byte");
  EXPECT_EQ(refused_.size(), 1U);
  EXPECT_EQ(TakeProposals(), 1U);
  for (uint64_t i = 1; i < limits::kMaxPendingProposals; ++i) Propose("many");
  EXPECT_EQ(refused_.size(), 1U);
  Propose("one too many");
  ASSERT_EQ(refused_.size(), 2U);
  EXPECT_EQ(refused_.back().first, "one too many");
  EXPECT_EQ(refused_.back().second, EtcdError(Reason::kTooManyRequests));
  --*inbox_.in_flight();
  Propose("after an answer");
  EXPECT_EQ(refused_.size(), 2U);
}

TEST_F(InboxTest, MessagesAreBoundedByBytes) {
  Message message{.type = MessageType::kHeartbeat};
  message.context = std::string(40 << 20, 'x');
  EXPECT_TRUE(inbox_.Receive(message));
  EXPECT_FALSE(inbox_.Receive(message));
  Inbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_TRUE(inbox_.Receive(message));
}

TEST_F(InboxTest, StoppedItRefusesClientsButRunsTasks) {
  inbox_.Stop();
  Propose("a");
  Status read;
  inbox_.ReadIndex([&read](const Status& status) { read = status; });
  EXPECT_TRUE(inbox_.Receive({.type = MessageType::kHeartbeat}))
      << "its sender is not told of a full inbox";
  EXPECT_EQ(Wakes(), 0);
  ASSERT_EQ(refused_.size(), 1U);
  EXPECT_EQ(refused_[0].second, EtcdError(Reason::kStopped));
  EXPECT_EQ(read, EtcdError(Reason::kStopped));
  inbox_.Run([] {});
  Inbox::Work work;
  EXPECT_TRUE(Take(&work));
  EXPECT_EQ(work.tasks.size(), 1U);
  EXPECT_TRUE(work.messages.empty());
}

}  // namespace
}  // namespace strata::raft
