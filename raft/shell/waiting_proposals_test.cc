#include "raft/shell/waiting_proposals.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/etcd_errors.h"
#include "base/testing/sim_loop.h"
#include "raft/shell/testing/fakes.h"

namespace strata::raft {
namespace {

using namespace std::chrono_literals;

class WaitingProposalsTest : public testing::Test {
 protected:
  std::unique_ptr<Proposal> Make(uint64_t id) {
    ++in_flight_;
    return std::make_unique<FakeProposal>(id, [this, id](const Status& status) {
      answers_.push_back(std::to_string(id) + ": " + status.ToString());
    });
  }
  void Reply(uint64_t id) {
    if (const auto taken = waiting_.Take(id))
      static_cast<FakeProposal&>(*taken).reply(Status::Ok());
  }
  void AddBound(uint64_t id, uint64_t term) {
    Add(id);
    waiting_.Find(id)->is_bound_to_term = true;
    waiting_.SetSubmitted(waiting_.Find(id), Term(term));
  }
  void Add(uint64_t id, Duration patience = 1s) {
    EXPECT_EQ(waiting_.Add(Make(id), loop_->Now() + patience), id);
  }
  // The id of the proposal that the entry at `index` comes from; 0: none.
  uint64_t TakeOwn(uint64_t index, uint64_t term) {
    const auto own =
        waiting_.TakeOwn({.term = Term(term), .index = LogIndex(index)});
    if (own == nullptr) return 0;
    waiting_.Answered(1);
    return own->id();
  }
  std::vector<std::string> TakeAnswers() { return std::exchange(answers_, {}); }

  using Answers = std::vector<std::string>;

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  std::atomic<uint64_t> in_flight_{0};
  ShellCounters counters_;
  Answers answers_;
  WaitingProposals waiting_{loop_.get(), &in_flight_, &counters_};
};

TEST_F(WaitingProposalsTest, EachIsAnsweredOnce) {
  Add(1);
  Add(2);
  Reply(1);
  EXPECT_EQ(waiting_.Find(1), nullptr);
  ASSERT_NE(waiting_.Find(2), nullptr);
  waiting_.GiveUp(2, EtcdError(Reason::kTimedOut));
  for (const uint64_t id : {1, 2, 3}) {
    Reply(id);
    waiting_.GiveUp(id, EtcdError(Reason::kStopped));
  }
  EXPECT_EQ(
      TakeAnswers(),
      (Answers{"1: OK", "2: " + EtcdError(Reason::kTimedOut).ToString()}));
  EXPECT_EQ(in_flight_, 0U);
  EXPECT_EQ(counters_.proposals_failed, 1U);
}

TEST_F(WaitingProposalsTest, ADeadlineEndsTheWait) {
  Add(1, 1s);
  Add(2, 1s);
  Add(3, 2s);
  Reply(2);
  TakeAnswers();
  world_.RunFor(999ms);
  waiting_.Expire(EtcdError(Reason::kTimedOut), loop_->Now());
  EXPECT_EQ(TakeAnswers(), Answers{});
  world_.RunFor(1ms);
  waiting_.Expire(EtcdError(Reason::kTimedOut), loop_->Now());
  EXPECT_EQ(TakeAnswers(),
            Answers{"1: " + EtcdError(Reason::kTimedOut).ToString()});
  waiting_.GiveUpAll(EtcdError(Reason::kStopped));
  EXPECT_EQ(TakeAnswers(),
            Answers{"3: " + EtcdError(Reason::kStopped).ToString()});
}

TEST_F(WaitingProposalsTest, ParkedOnesKeepTheirOrder) {
  for (const uint64_t id : {3, 1, 2}) {
    Add(id);
    waiting_.Park(id);
  }
  EXPECT_TRUE(waiting_.has_parked());
  EXPECT_EQ(waiting_.TakeParked(), (std::deque<uint64_t>{3, 1, 2}));
  EXPECT_FALSE(waiting_.has_parked());
}

TEST_F(WaitingProposalsTest, AnEntryFindsTheProposalThatWasLoggedForIt) {
  for (const uint64_t id : {1, 2, 3}) Add(id);
  waiting_.Logged(1, LogIndex(11), Term(5));
  waiting_.Logged(2, LogIndex(13), Term(5));
  EXPECT_EQ(TakeOwn(10, 5), 0U);
  EXPECT_EQ(TakeOwn(11, 5), 1U);
  EXPECT_EQ(TakeOwn(12, 5), 0U) << "another member proposed it";
  EXPECT_EQ(TakeOwn(13, 5), 2U);
  EXPECT_EQ(TakeOwn(14, 5), 0U);
  EXPECT_EQ(TakeAnswers(), Answers{}) << "the caller answers";
  EXPECT_EQ(in_flight_, 1U);
}

TEST_F(WaitingProposalsTest, AnotherLeadersEntryEndsTheWait) {
  Add(1);
  waiting_.Logged(1, LogIndex(11), Term(5));
  EXPECT_EQ(TakeOwn(11, 6), 0U);
  EXPECT_EQ(
      TakeAnswers(),
      Answers{"1: " + EtcdError(Reason::kTimedOutLeaderFailed).ToString()});
}

// The member leads again after its log was truncated, and logs another proposal
// at the same index. The entry at that index then belongs to the new proposal.
TEST_F(WaitingProposalsTest, WhatIsLoggedLaterReplacesTheRest) {
  for (const uint64_t id : {1, 2, 3}) Add(id);
  waiting_.Logged(1, LogIndex(11), Term(5));
  waiting_.Logged(2, LogIndex(12), Term(5));
  waiting_.Logged(3, LogIndex(12), Term(7));
  EXPECT_EQ(TakeOwn(11, 5), 1U);
  EXPECT_EQ(TakeOwn(12, 7), 3U);
  EXPECT_NE(waiting_.Find(2), nullptr) << "its fate is not known yet";
}

TEST_F(WaitingProposalsTest, ALaterTermParksThoseThatAreBoundToAnEarlierOne) {
  AddBound(1, 5);
  AddBound(2, 6);
  Add(3);
  waiting_.Logged(1, LogIndex(11), Term(5));
  EXPECT_EQ(TakeOwn(10, 5), 0U);
  EXPECT_FALSE(waiting_.has_parked());
  EXPECT_EQ(TakeOwn(11, 6), 0U);
  EXPECT_EQ(waiting_.TakeParked(), std::deque<uint64_t>{1});
  EXPECT_EQ(TakeAnswers(), Answers{});
  waiting_.GiveUpBound(InternalError("a snapshot"));
  EXPECT_EQ(TakeAnswers(), Answers{"2: Internal: a snapshot"});
}

TEST_F(WaitingProposalsTest, OneThatIsRefusedNeverWaits) {
  waiting_.Refuse(Make(1), EtcdError(Reason::kStopped));
  EXPECT_EQ(TakeAnswers(),
            Answers{"1: " + EtcdError(Reason::kStopped).ToString()});
  EXPECT_EQ(in_flight_, 0U);
  EXPECT_EQ(waiting_.Find(1), nullptr);
}

}  // namespace
}  // namespace strata::raft
