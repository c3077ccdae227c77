#include "raft/shell/leader_snapshots.h"

#include <gtest/gtest.h>

#include <memory>
#include <utility>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "raft/shell/inbox.h"
#include "raft/shell/recent_log.h"
#include "raft/shell/testing/fakes.h"

namespace strata::raft {
namespace {

using namespace std::chrono_literals;

// The member under test is the only voter, and leads. kOthers[0] is a learner.
class LeaderSnapshotsTest : public testing::Test {
 protected:
  LeaderSnapshotsTest() {
    raft_.Campaign();
    Output output;
    for (raft_.TakeOutput(&output); !output.empty();
         raft_.TakeOutput(&output)) {
      if (output.sequence == OutputSequence()) continue;
      log_.Append(std::move(output.entries));
      raft_.Persisted(output.sequence);
    }
    EXPECT_TRUE(raft_.is_leader());
  }

  void Send(LogIndex index, Term term) {
    snapshots_.Send({.type = MessageType::kSnapshot,
                     .to = kOthers[0],
                     .from = kSelf,
                     .term = term,
                     .snapshot = Snapshot{.metadata = {.index = index}}});
  }
  // Ends the last snapshot's transfer with this outcome, as the transport
  // would.
  void End(bool ok) {
    transport_.snapshots.back().done(ok);
    Drain();
  }
  void Drain() {
    Inbox::Work work;
    inbox_.Take({}, &work);
    for (const auto& task : work.tasks) task();
  }

  FakeEnv env_;
  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  FakeMachine machine_;
  FakeTransport transport_;
  ShellCounters counters_;
  RecentLog log_{
      kBefore, Term(1), {}, 1 << 20, [] { return SnapshotMetadata(); }};
  Raft raft_{{.id = kSelf},
             {.hard_state = {.term = Term(1), .commit = kBefore},
              .applied = kBefore,
              .conf_state = {.voters = {kSelf}, .learners = {kOthers[0]}}},
             &log_};
  const ReplicaOptions options_;
  const ReplicaDeps outside_{.env = &env_,
                             .loop = loop_.get(),
                             .transport = &transport_,
                             .logger = Logger::Null(),
                             .counters = &counters_};
  Inbox inbox_{loop_.get(), &counters_, [] {}};
  LeaderSnapshots snapshots_{
      outside_, /*max_log_bytes=*/1000, &raft_, &machine_, &inbox_, "snap"};
  InboxReceiver receiver_{&options_, outside_, &raft_, &machine_, &inbox_};
};

TEST_F(LeaderSnapshotsTest, TheLogStaysUntilTheReceiverHasTakenItUp) {
  Send(LogIndex(5), raft_.term());
  ASSERT_EQ(transport_.snapshots.size(), 1U);
  EXPECT_EQ(transport_.snapshots[0].due(), 0);
  EXPECT_EQ(snapshots_.LimitRelease(LogIndex(9)), LogIndex(5));
  End(true);
  EXPECT_EQ(snapshots_.LimitRelease(LogIndex(9)), LogIndex(5));
  Send(LogIndex(7), raft_.term());
  EXPECT_EQ(transport_.snapshots[1].due(), 1) << "the first came too late";
  End(true);
  world_.RunFor(LogHolds::kAfterwards);
  EXPECT_EQ(snapshots_.LimitRelease(LogIndex(9)), LogIndex(9));
}

TEST_F(LeaderSnapshotsTest, AllIsDueWhenHalfOfTheLogsRoomIsTaken) {
  snapshots_.Logged(5000);
  Send(LogIndex(5), raft_.term());
  const OutgoingSnapshot& snapshot = transport_.snapshots.at(0);
  EXPECT_EQ(snapshot.due(), 0);
  snapshots_.Logged(125);
  EXPECT_EQ(snapshot.due(), 0.25);
  snapshots_.Logged(375);
  EXPECT_EQ(snapshot.due(), 1);
}

TEST_F(LeaderSnapshotsTest, TheLogOfALargeOneMayGrowIfTheDiskHasTheSpace) {
  ASSERT_TRUE(env_.MakeDirs("snap").ok());
  machine_.database_bytes = 400'000;
  for (const auto& [capacity, log_bytes] :
       {std::pair(1 << 30, 100'000), {80'000, 10'000}, {100, 500}}) {
    env_.SetCapacity(env_.UsedBytes() + capacity);
    Send(LogIndex(5), raft_.term());
    snapshots_.Logged(log_bytes / 2);
    EXPECT_EQ(transport_.snapshots.back().due(), 0.5) << capacity;
    End(false);
  }
}

TEST_F(LeaderSnapshotsTest, OneThatFailsHoldsNothing) {
  Send(LogIndex(5), raft_.term());
  End(false);
  EXPECT_EQ(snapshots_.LimitRelease(LogIndex(9)), LogIndex(9));
  machine_.snapshot_error = ResourceExhaustedError("no room");
  Send(LogIndex(5), raft_.term());
  EXPECT_EQ(transport_.snapshots.size(), 1U);
  EXPECT_EQ(snapshots_.LimitRelease(LogIndex(9)), LogIndex(9));
}

TEST_F(LeaderSnapshotsTest, OneOfAnEarlierReignIsNotSent) {
  Send(LogIndex(5), Term(1));
  EXPECT_EQ(machine_.snapshots_asked, 1);
  EXPECT_TRUE(transport_.snapshots.empty());
}

TEST_F(LeaderSnapshotsTest, NothingIsSentAfterTheEnd) {
  machine_.makes_slowly = true;
  Send(LogIndex(5), raft_.term());
  snapshots_.Stop();
  machine_.MakeAll();
  EXPECT_TRUE(transport_.snapshots.empty());
}

TEST_F(LeaderSnapshotsTest, TheReceiverLeavesAllToTheLoop) {
  EXPECT_EQ(receiver_.ReceiveSnapshot({}).status().code(),
            Code::kInvalidArgument)
      << "it has no snapshot";
  receiver_.RemovedHere();
  EXPECT_FALSE(machine_.removed);
  Drain();
  EXPECT_TRUE(machine_.removed);
  EXPECT_TRUE(
      receiver_.Receive({.type = MessageType::kHeartbeat, .from = kOthers[0]}));
  Inbox::Work work;
  EXPECT_TRUE(inbox_.Take({}, &work));
  ASSERT_EQ(work.messages.size(), 1U);
  EXPECT_EQ(work.messages[0].from, kOthers[0]);
}

}  // namespace
}  // namespace strata::raft
