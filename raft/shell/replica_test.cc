#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/limits.h"
#include "raft/shell/testing/replica_fixture.h"

namespace strata::raft {
namespace {

using namespace std::chrono_literals;

// A single proposal is sent to the followers immediately. It waits neither for
// the leader's own sync nor for a batching timer.
TEST_F(ReplicaTest, AProposalThatIsAloneGoesAtOnce) {
  for (int i = 0; i < 3; ++i) {
    HoldLog();
    const Time before = world_.Now();
    const uint64_t id = Propose();
    world_.RunUntilIdle();
    ExpectAppends({1});
    EXPECT_EQ(held_.size(), 1u) << "and to the log";
    ReleaseLog();
    Settle();
    EXPECT_EQ(AnswerTo(id), Status::Ok());
    EXPECT_EQ(world_.Now(), before) << "the clock has not moved";
  }
}

// A leader applies a few committed entries before it tells the followers of the
// commit. With many entries it tells them first, because applying takes long.
TEST_F(ReplicaTest, ALittleIsAnsweredBeforeTheOthersHearOfIt) {
  for (const auto& [count, notices] : {std::pair(1, 0u), std::pair(20, 2u)}) {
    std::vector<size_t> before;
    machine_.before_apply = [&] { before.push_back(Notices()); };
    ProposeMany(count);
    world_.RunUntilIdle();
    AnswerAll();
    world_.RunUntilIdle();
    ASSERT_FALSE(before.empty());
    EXPECT_EQ(before.front(), notices);
    EXPECT_EQ(Notices(), 2u);
    Settle();
  }
}

TEST_F(ReplicaTest, WhatComesWhileOneIsWrittenGathers) {
  HoldLog();
  std::vector<uint64_t> ids = {ProposeFirst()};
  const uint64_t syncs = Syncs();
  for (int i = 0; i < 50; ++i) {
    ids.push_back(Propose());
    world_.RunUntilIdle();
  }
  ExpectAppends({1});
  // The followers acknowledge the first proposal, but the leader neither
  // applies it nor sends the next ones until its own write has finished.
  AnswerAll();
  world_.RunUntilIdle();
  ExpectAppends({});
  EXPECT_TRUE(machine_.applied.empty());
  ReleaseLog();
  world_.RunUntilIdle();
  ExpectAppends({50});
  EXPECT_EQ(Syncs(), syncs + 2) << "one for the first, one for all the others";
  Settle();
  ExpectAllTaken(ids);
}

// Proposals that followers forward are batched too, even if each arrives in a
// message of its own.
TEST_F(ReplicaTest, WhatFollowersSendOnGathersToo) {
  HoldLog();
  ProposeFirst();
  const uint64_t syncs = Syncs();
  for (int i = 0; i < 50; ++i) {
    ProposeThrough(kOthers[i % 2]);
    world_.RunUntilIdle();
  }
  ExpectAppends({1});
  AnswerAll();
  ReleaseLog();
  world_.RunUntilIdle();
  ExpectAppends({50});
  EXPECT_EQ(Syncs(), syncs + 2);
  const LogIndex last = replica_->last_index();
  Settle();
  EXPECT_EQ(machine_.at.index, last) << "all are applied";
}

TEST_F(ReplicaTest, WhatFollowersSendOnDoesNotWaitAlone) {
  for (int i = 0; i < 3; ++i) {
    const Time before = world_.Now();
    ProposeThrough(kOthers[0]);
    world_.RunUntilIdle();
    ExpectAppends({1});
    Settle();
    EXPECT_EQ(world_.Now(), before) << "the clock has not moved";
  }
}

// If the leader's log and the followers are both fast, new proposals are
// batched until a quorum has the previous ones.
TEST_F(ReplicaTest, WhatComesBeforeAQuorumHasTheLastGathers) {
  std::vector<uint64_t> ids = {ProposeFirst()};
  for (int i = 0; i < 50; ++i) ids.push_back(Propose());
  world_.RunFor(1ms);
  ExpectAppends({1});
  AnswerAll();
  world_.RunUntilIdle();
  ExpectAppends({50});
  Settle();
  ExpectAllTaken(ids);
}

class BatchingTest : public ReplicaTest {
 protected:
  // Commits a batch of proposals, and leaves no message unanswered.
  void Commit(size_t proposals, Duration round_trip) {
    ProposeMany(proposals);
    world_.RunFor(round_trip);
    ExpectAppends({proposals});
    Settle();
  }
  void Read() {
    replica_->ReadIndex(
        [this](const Status& status) { reads_ += status.ok() ? 1 : 0; });
    world_.RunUntilIdle();
  }
  // How many times reads were sent for confirmation since the last Settle.
  size_t Rounds() const {
    std::set<std::string> rounds;
    for (const Message& message : transport_.sent) {
      if (!message.context.empty()) rounds.insert(message.context);
    }
    return rounds.size();
  }

  int reads_ = 0;
};

TEST_F(BatchingTest, TheClientsOfALargeBatchShareTheNextOne) {
  Commit(4, 300us);
  ProposeMany(2);
  ProposeThrough(kOthers[0]);
  world_.RunFor(100us);
  ExpectAppends({});
  Propose();
  world_.RunUntilIdle();
  ExpectAppends({4});
}

TEST_F(BatchingTest, ABatchWaitsForTwoRoundTripsAndTwoMillisecondsAtMost) {
  for (const auto& [round_trip, wait] :
       {std::pair(300us, 600us), std::pair(1500us, 2000us)}) {
    Commit(4, round_trip);
    Propose();
    world_.RunFor(wait - 1us);
    ExpectAppends({});
    world_.RunFor(2us);
    ExpectAppends({1});
    Settle();
  }
}

TEST_F(BatchingTest, NothingWaitsAfterASmallBatch) {
  Commit(3, 300us);
  Propose();
  world_.RunUntilIdle();
  ExpectAppends({1});
}

TEST_F(BatchingTest, ReadsWaitForThoseInFlightOnlyOnAQuickNetwork) {
  for (const auto& [round_trip, rounds] :
       {std::pair(1ms, 1U), std::pair(3ms, 3U)}) {
    Read();
    world_.RunFor(round_trip);
    Settle();
    reads_ = 0;
    for (int i = 0; i < 3; ++i) Read();
    EXPECT_EQ(Rounds(), rounds);
    Settle();
    EXPECT_EQ(reads_, 3);
  }
}

TEST_F(BatchingTest, ReadsWaitTwoTicksAtMostForALostRound) {
  Read();
  Settle();
  Read();
  Read();
  EXPECT_EQ(Rounds(), 1U);
  world_.RunFor(200ms);
  EXPECT_EQ(Rounds(), 2U);
}

// A batch does not wait for a member that has stopped responding.
TEST_F(ReplicaTest, GatheringEndsAfterTwoTicks) {
  const uint64_t first = ProposeFirst();
  const uint64_t second = Propose();
  world_.RunFor(50ms);
  ExpectAppends({1});
  world_.RunFor(150ms);
  EXPECT_EQ(Appends(kOthers[0]), (std::vector<size_t>{1, 1}));
  AnswerAll();
  Settle();
  ExpectAllTaken({first, second});
}

TEST_F(ReplicaTest, NothingGathersForALogThatIsStuck) {
  HoldLog();
  const uint64_t first = ProposeFirst();
  const uint64_t second = Propose();
  world_.RunFor(50ms);
  ExpectAppends({1});
  world_.RunFor(150ms);
  EXPECT_EQ(Appends(kOthers[0]), (std::vector<size_t>{1, 1}));
  ReleaseLog();
  Settle();
  ExpectAllTaken({first, second});
}

// If the followers are slow to respond, proposals are not held back for a
// batch, because the wait would cost more than batching saves.
TEST_F(ReplicaTest, NothingGathersForAQuorumThatIsFar) {
  std::vector<uint64_t> ids = {Propose()};
  world_.RunFor(10ms);
  Settle();
  ids.push_back(Propose());
  world_.RunUntilIdle();
  ids.push_back(Propose());
  world_.RunUntilIdle();
  ExpectAppends({1, 1});
  Settle();
  ExpectAllTaken(ids);
}

TEST_F(ReplicaTest, WhatGathersIsBoundedByCount) {
  HoldLog();
  std::vector<uint64_t> ids = {ProposeFirst()};
  const auto more = ProposeMany(limits::kMaxPendingProposals - 1);
  ids.insert(ids.end(), more.begin(), more.end());
  EXPECT_EQ(replica_->GetStatus().pending, limits::kMaxPendingProposals);
  const uint64_t refused = Propose();
  EXPECT_EQ(AnswerTo(refused).message(), "etcdserver: too many requests");
  AnswerAll();
  ReleaseLog();
  world_.RunUntilIdle();
  ExpectAppends({limits::kMaxPendingProposals - 1});
  Settle();
  ExpectAllTaken(ids);
  EXPECT_EQ(replica_->GetStatus().pending, 0u);
  EXPECT_EQ(AnswerTo(Propose()).code(), Code::kUnavailable) << "it is taken on";
}

TEST_F(ReplicaTest, WhatGathersIsBoundedByBytes) {
  HoldLog();
  std::vector<uint64_t> ids = {ProposeFirst()};
  constexpr uint64_t kThird = limits::kMaxPendingProposalBytes / 3;
  for (int i = 0; i < 3; ++i) ids.push_back(Propose(10, kThird));
  const uint64_t refused = Propose(10, kThird);
  EXPECT_EQ(AnswerTo(refused).message(), "etcdserver: too many requests");
  ReleaseLog();
  Settle();
  ExpectAllTaken(ids);
  ids.push_back(Propose(10, kThird));
  Settle();
  ExpectAllTaken(ids);
}

// A large batch takes one sync of the log, but is split into appends that each
// stay within the size limit.
TEST_F(ReplicaTest, ALargeBatchIsSeveralAppends) {
  HoldLog();
  std::vector<uint64_t> ids = {ProposeFirst()};
  const uint64_t syncs = Syncs();
  const auto more = ProposeMany(50, 100'000);
  ids.insert(ids.end(), more.begin(), more.end());
  AnswerAll();
  ReleaseLog();
  world_.RunUntilIdle();
  uint64_t entries = 0;
  for (const Message& message : transport_.sent) {
    if (message.to != kOthers[0] || message.type != MessageType::kAppend) {
      continue;
    }
    uint64_t bytes = 0;
    for (const Entry& entry : message.entries) bytes += entry.data.size();
    EXPECT_LE(bytes, limits::kMaxAppendBytes);
    entries += message.entries.size();
  }
  EXPECT_EQ(entries, more.size());
  EXPECT_EQ(Syncs(), syncs + 2);
  Settle();
  ExpectAllTaken(ids);
}

TEST_F(ReplicaTest, AFailedLogIsToldToAllThatGathered) {
  HoldLog();
  std::vector<uint64_t> ids = {ProposeFirst()};
  const auto more = ProposeMany(20);
  ids.insert(ids.end(), more.begin(), more.end());
  env_.Inject({.operation = DiskOperation::kSync, .count = 1});
  ReleaseLog();
  Settle();
  EXPECT_FALSE(machine_.failed.ok());
  for (const uint64_t id : ids) {
    EXPECT_TRUE(answers_.contains(id)) << id;
    EXPECT_FALSE(AnswerTo(id).ok()) << id;
  }
  EXPECT_TRUE(machine_.applied.empty());
}

TEST_F(ReplicaTest, AFailureAnswersEveryWaitingCall) {
  std::vector<Reason> answers;
  const auto note = [&](const Status& end) { answers.push_back(end.reason()); };
  HoldLog();
  ProposeFirst();
  replica_->ReadIndex(note);
  replica_->MoveLeader(MemberId(2), note);
  world_.RunUntilIdle();
  ASSERT_TRUE(answers.empty());
  env_.Inject({.operation = DiskOperation::kSync, .count = 1});
  ReleaseLog();
  world_.RunUntilIdle();
  replica_->ReadIndex(note);
  replica_->MoveLeader(MemberId(2), note);
  world_.RunUntilIdle();
  EXPECT_EQ(answers, std::vector(4, Reason::kStopped));
}

// When the leader is deposed, the proposals that it was batching are forwarded
// to the new leader, like those of any follower.
TEST_F(ReplicaTest, WhatGatheredOutlivesTheReign) {
  HoldLog();
  ProposeFirst();
  auto ids = ProposeMany(20);
  const uint64_t of_another = ProposeThrough(kOthers[1]);
  world_.RunUntilIdle();
  transport_.sent.clear();
  const Term next = replica_->GetStatus().term + 1;
  transport_.receiver()->Receive({.type = MessageType::kHeartbeat,
                                  .to = kSelf,
                                  .from = kOthers[0],
                                  .term = next});
  world_.RunUntilIdle();
  EXPECT_FALSE(replica_->leading());
  std::vector<uint64_t> forwarded;
  for (const Message& message : transport_.sent) {
    if (message.type != MessageType::kPropose) continue;
    EXPECT_EQ(message.to, kOthers[0]);
    for (const Entry& entry : message.entries) {
      forwarded.push_back(std::stoull(entry.data));
    }
  }
  std::ranges::sort(forwarded);
  ids.push_back(of_another);
  EXPECT_EQ(forwarded, ids);
  ids.pop_back();
  // The new leader never responds, so each proposal fails, exactly once.
  transport_.sent.clear();
  world_.RunFor(10s);
  for (const uint64_t id : ids) {
    EXPECT_EQ(AnswerTo(id).code(), Code::kUnavailable) << AnswerTo(id);
    EXPECT_TRUE(answers_.contains(id));
  }
}

// A leader accepts no proposals while it transfers leadership. Forwarded ones
// must be kept until the transfer ends, because no follower would resend them.
TEST_F(ReplicaTest, WhatFollowersSendOnOutlivesAHandOver) {
  const auto forwarded = [this] {
    return std::ranges::count_if(transport_.sent, [](const Message& message) {
      return message.type == MessageType::kPropose && message.to == kOthers[0];
    });
  };
  const LogIndex last = replica_->last_index();
  const Term term = replica_->GetStatus().term;
  replica_->MoveLeader(kOthers[0], [](const Status&) {});
  for (const MemberId from : kOthers) ProposeThrough(from);
  world_.RunUntilIdle();
  EXPECT_EQ(replica_->last_index(), last);
  transport_.receiver()->Receive({.type = MessageType::kVote,
                                  .to = kSelf,
                                  .from = kOthers[0],
                                  .term = term + 1,
                                  .log_term = term,
                                  .index = last,
                                  .context = "CampaignTransfer"});
  world_.RunUntilIdle();
  EXPECT_FALSE(replica_->leading());
  EXPECT_EQ(forwarded(), 0) << "nobody leads";
  transport_.receiver()->Receive({.type = MessageType::kHeartbeat,
                                  .to = kSelf,
                                  .from = kOthers[0],
                                  .term = term + 1});
  world_.RunUntilIdle();
  EXPECT_EQ(forwarded(), 2) << "one of them back to where it came from";
}

// A confirmed read waits until its index is applied, which may never happen.
TEST_F(ReplicaTest, ReadsThatWaitAreBounded) {
  machine_.has_room = false;
  Propose();
  Settle();
  using Answers = std::map<std::string, uint64_t>;
  Answers answers;
  const auto read = [&](uint64_t count) {
    for (uint64_t i = 0; i < count; ++i) {
      replica_->ReadIndex([&answers](const Status& status) {
        ++answers[std::string(status.message())];
      });
    }
  };
  read(limits::kMaxPendingReads + 1);
  Settle();
  EXPECT_EQ(std::exchange(answers, {}),
            (Answers{{"etcdserver: too many requests", 1}}));
  read(10);
  Settle();
  EXPECT_EQ(std::exchange(answers, {}),
            (Answers{{"etcdserver: too many requests", 10}}));
  RunSettled(10s);
  EXPECT_EQ(
      std::exchange(answers, {}),
      (Answers{{"etcdserver: request timed out", limits::kMaxPendingReads}}));
  // There is capacity again, and only unexpired reads complete.
  read(10);
  Settle();
  machine_.has_room = true;
  RunSettled(1s);
  EXPECT_EQ(answers, (Answers{{"", 10}}));
}

TEST_F(ReplicaTest, OtherWorkGoesOnWhileAMemberCatchesUp) {
  constexpr size_t kEntries = 30;
  deaf_ = kOthers[1];
  ProposeMany(kEntries, 100'000);
  Settle();
  deaf_ = MemberId();
  transport_.receiver()->Unreachable(kOthers[1]);
  world_.RunUntilIdle();
  ASSERT_EQ(Appends(kOthers[1]), std::vector<size_t>{1}) << "the probe";
  AnswerAll();
  size_t sent_by_then = kEntries;
  loop_->Post([&] { sent_by_then = Appends(kOthers[1]).size(); });
  world_.RunUntilIdle();
  EXPECT_GT(sent_by_then, 0u);
  EXPECT_LT(sent_by_then, kEntries / 2);
  EXPECT_EQ(Appends(kOthers[1]), std::vector<size_t>(kEntries - 1, 1))
      << "the rest waits for no answer";
}

// A follower stops accepting entries while its machine cannot apply them, and
// resumes when it can.
TEST_F(ReplicaTest, AFollowerWhoseStateIsStuckTakesNoMoreOfTheLog) {
  const Term term = replica_->GetStatus().term + 1;
  const auto append = [&] {
    const LogIndex last = replica_->last_index();
    transport_.receiver()->Receive(
        {.type = MessageType::kAppend,
         .to = kSelf,
         .from = kOthers[0],
         .term = term,
         .log_term = *replica_->TermAt(last),
         .index = last,
         .entries = {{.term = term,
                      .index = last + 1,
                      .data = std::string(1 << 20, 'x')}},
         .commit = last});
    Settle();
    return replica_->last_index() > last;
  };
  machine_.has_room = false;
  uint64_t taken = 0;
  while (taken < 100 && append()) ++taken;
  EXPECT_EQ(taken << 20, 2 * kMaxLogBytes);
  machine_.has_room = true;
  world_.RunFor(200ms);
  Settle();
  EXPECT_TRUE(append());
}

}  // namespace
}  // namespace strata::raft
