#include "raft/shell/leadership/preference.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <utility>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "raft/shell/replica.h"
#include "raft/shell/testing/fakes.h"

namespace strata::raft {
namespace {

// Three real replicas on a virtual clock. Members are numbered from 0.
class PreferenceTest : public testing::Test {
 protected:
  static constexpr int kNobody = -1;
  static constexpr MemberId kIds[] = {kSelf, kOthers[0], kOthers[1]};

  struct Member {
    FakeEnv env;
    std::unique_ptr<SimLoop> loop;
    ShellCounters counters;
    FakeTransport transport;
    FakeMachine machine;
    std::unique_ptr<Replica> raft;
  };

  ~PreferenceTest() override {
    for (Member& member : members_) member.loop->Halt();
  }

  void Start(const std::set<int>& avoiding, uint64_t seed = 1) {
    for (Member& member : members_) member.loop->Halt();
    members_.clear();
    for (int i = 0; i < 3; ++i) {
      Member& member = members_.emplace_back();
      member.loop = world_.NewLoop("node");
      auto wal = Wal::Create(&member.env, "/wal", "id", {}, Logger::Null());
      CHECK_OK(wal);
      (*wal)->AppendSnapshot({.index = kBefore, .term = Term(1)});
      CHECK_OK((*wal)->Sync());
      member.raft = std::make_unique<Replica>(
          ReplicaOptions{
              .self = kIds[i],
              .start = {.hard_state = {.term = Term(1), .commit = kBefore},
                        .applied = kBefore,
                        .conf_state = member.machine.Applied().conf_state},
              .log_before = kBefore,
              .log_before_term = Term(1),
              .random_seed = 3 * seed + i,
              .avoid_leadership = avoiding.contains(i)},
          ReplicaDeps{.env = &member.env,
                      .loop = member.loop.get(),
                      .log = member.loop.get(),
                      .transport = &member.transport,
                      .logger = Logger::Null(),
                      .counters = &member.counters},
          *std::move(wal), &member.machine);
      member.loop->Post([&member] { member.raft->Start(); });
    }
    Run(40);
  }

  static int Number(MemberId id) {
    return static_cast<int>(std::ranges::find(kIds, id) - kIds);
  }

  bool Deliver() {
    world_.RunUntilIdle();
    bool any = false;
    for (Member& member : members_) {
      for (Message& message : std::exchange(member.transport.sent, {})) {
        any = true;
        transfers_ += message.type == MessageType::kTimeoutNow;
        if (drop_ && drop_(message)) continue;
        Receiver* const to = members_[Number(message.to)].transport.receiver();
        to->Receive(std::move(message));
      }
    }
    return any;
  }

  void Run(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      world_.RunFor(std::chrono::milliseconds(100));
      while (Deliver()) {
      }
    }
  }

  // The leader of the highest term.
  int Leader() const {
    int leader = kNobody;
    Term term;
    for (int i = 0; i < 3; ++i) {
      const Replica& raft = *members_[i].raft;
      if (!raft.leading() || raft.GetStatus().term < term) continue;
      leader = i;
      term = raft.GetStatus().term;
    }
    return leader;
  }

  void MoveTo(int to) {
    members_[Leader()].raft->MoveLeader(kIds[to], [](const Status&) {});
    while (Deliver()) {
    }
    ASSERT_EQ(Leader(), to);
  }

  void Isolate(int member) {
    drop_ = [id = kIds[member]](const Message& message) {
      return message.from == id || message.to == id;
    };
  }

  SimWorld world_;
  std::deque<Member> members_;
  std::function<bool(const Message&)> drop_;
  int transfers_ = 0;
};

TEST_F(PreferenceTest, OthersWinElections) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    drop_ = nullptr;
    Start({2}, seed);
    const int first = Leader();
    ASSERT_TRUE(first == 0 || first == 1) << seed;
    Isolate(first);
    // The election must take no longer than without --avoid-leadership.
    Run(21);
    EXPECT_EQ(Leader(), 1 - first) << seed;
  }
  EXPECT_EQ(transfers_, 0);
}

TEST_F(PreferenceTest, TransfersImmediatelyButNotBack) {
  Start({2});
  for (int round = 0; round < 4; ++round) {
    const int before = Leader();
    MoveTo(2);
    Run(3);
    EXPECT_EQ(Leader(), 1 - before);
    Run(1);
  }
}

TEST_F(PreferenceTest, IsTheLastChoiceAsASuccessor) {
  for (int avoiding = 0; avoiding < 3; ++avoiding) {
    drop_ = nullptr;
    Start({avoiding});
    const int leader = Leader();
    const int other = 3 - leader - avoiding;
    const Replica& raft = *members_[leader].raft;
    EXPECT_EQ(raft.BestSuccessor(), kIds[other]);
    Isolate(other);
    Run(25);
    EXPECT_EQ(raft.BestSuccessor(), kIds[avoiding]);
    EXPECT_EQ(raft.BestSuccessor(/*stopping=*/true), kIds[avoiding]);
  }
}

TEST_F(PreferenceTest, AStopRightAfterAQuorumCheckHasASuccessor) {
  Start({2});
  const int leader = Leader();
  const Replica& raft = *members_[leader].raft;
  int checks = 0;
  for (int tick = 0; tick < 20; ++tick) {
    world_.RunFor(std::chrono::milliseconds(100));
    checks += raft.BestSuccessor() == MemberId();
    EXPECT_EQ(raft.BestSuccessor(/*stopping=*/true), kIds[1 - leader]);
    while (Deliver()) {
    }
  }
  EXPECT_EQ(checks, 2);
}

TEST_F(PreferenceTest, LeadsUntilAnotherHasCaughtUp) {
  Start({2});
  const int first = Leader();
  const int behind = 1 - first;
  // A new term adds an entry that `behind` misses.
  Isolate(behind);
  MoveTo(2);
  drop_ = [&](const Message& message) {
    return message.from == kIds[first] || message.to == kIds[first] ||
           message.type == MessageType::kAppend;
  };
  transfers_ = 0;
  Run(200);
  EXPECT_EQ(Leader(), 2);
  EXPECT_EQ(transfers_, 0);
  Isolate(first);
  Run(4);
  EXPECT_EQ(Leader(), behind);
}

TEST_F(PreferenceTest, AvoidingMembersDoNotTakeTurns) {
  Start({0, 1, 2});
  const int leader = Leader();
  ASSERT_NE(leader, kNobody);
  Run(300);
  EXPECT_EQ(Leader(), leader);

  Start({1, 2});
  ASSERT_EQ(Leader(), 0);
  Isolate(0);
  Run(300);
  EXPECT_GT(Leader(), 0);
  EXPECT_EQ(transfers_, 0);
  drop_ = nullptr;
  Run(5);
  EXPECT_EQ(Leader(), 0);
}

TEST_F(PreferenceTest, WaitsLongerEachTimeLeadershipComesBack) {
  Start({1, 2});
  for (const int hold : {100, 200, 400}) {
    MoveTo(1);
    Run(hold - 5);
    EXPECT_EQ(Leader(), 1) << hold;
    Run(10);
    EXPECT_EQ(Leader(), 0) << hold;
  }
}

TEST_F(PreferenceTest, FailedTransfersBackOff) {
  Start({1, 2});
  Isolate(0);
  Run(60);
  const int leader = Leader();
  // Member 0 starts an election when it is told to, but never wins it.
  drop_ = [](const Message& message) {
    return message.to == kIds[0] &&
           (message.type == MessageType::kVoteResponse ||
            message.type == MessageType::kPreVoteResponse);
  };
  ASSERT_GT(leader, 0);
  int ticks_with_leader = 0;
  for (int tick = 0; tick < 3000; ++tick) {
    Run(1);
    ticks_with_leader += Leader() != kNobody;
  }
  EXPECT_GT(transfers_, 2);
  // The backoff allows seven attempts by each of the other two members.
  EXPECT_LE(transfers_, 14);
  EXPECT_GT(ticks_with_leader, 2500);
}

}  // namespace
}  // namespace strata::raft
