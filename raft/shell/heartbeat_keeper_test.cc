#include "raft/shell/heartbeat_keeper.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>

#include "raft/shell/testing/replica_fixture.h"

namespace strata::raft {
namespace {

using namespace std::chrono_literals;

class HeartbeatKeeperTest : public testing::Test {
 protected:
  HeartbeatKeeperTest() {
    keeper_.emplace(HeartbeatKeeper::Options{.loop = loop_.get(),
                                             .transport = &transport_,
                                             .heartbeat_interval = 100ms,
                                             .election_timeout = 1s,
                                             .cpu_time = [this](ThreadClock) {
                                               return stuck_ ? Time()
                                                             : world_.Now();
                                             }});
    keeper_->Prepare({{.type = MessageType::kHeartbeat}});
    keeper_->Tick();
  }

  size_t SentWithin(Duration time) {
    transport_.sent.clear();
    world_.RunFor(time);
    return transport_.sent.size();
  }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("heartbeats");
  FakeTransport transport_;
  bool stuck_ = false;
  std::optional<HeartbeatKeeper> keeper_;
};

TEST_F(HeartbeatKeeperTest, SendsOnlyWhileBusyAndOverdue) {
  {
    const HeartbeatKeeper::Busy busy(&*keeper_);
    for (int i = 0; i < 10; ++i) {
      EXPECT_EQ(SentWithin(100ms), 0u);
      EXPECT_FALSE(keeper_->Tick());
    }
    {
      const HeartbeatKeeper::Busy nested(&*keeper_);
    }
    EXPECT_EQ(SentWithin(60s), 599u);
    EXPECT_TRUE(keeper_->Tick());
  }
  EXPECT_EQ(SentWithin(1s), 0u);
  keeper_.reset();
  EXPECT_EQ(SentWithin(1s), 0u);
}

TEST_F(HeartbeatKeeperTest, DoesNotHideAStuckThread) {
  const HeartbeatKeeper::Busy busy(&*keeper_);
  stuck_ = true;
  EXPECT_EQ(SentWithin(60s), 10u);
  stuck_ = false;
  EXPECT_EQ(SentWithin(1s), 10u);
}

class SlowApplyTest : public ReplicaTest {
 protected:
  // Makes the next apply take a minute, and records what is sent during it.
  void SlowDown() {
    machine_.before_apply = [this] {
      if (!during_.empty()) return;
      transport_.sent.swap(during_);
      heartbeat_world_.RunFor(60s);
      transport_.sent.swap(during_);
    };
  }

  std::deque<Message> during_;
};

TEST_F(SlowApplyTest, ALeaderSendsHeartbeatsThatCommitAndConfirmNothing) {
  SlowDown();
  Propose();
  Settle();
  for (const MemberId to : kOthers) {
    const Message bare{.type = MessageType::kHeartbeat,
                       .to = to,
                       .from = kSelf,
                       .term = replica_->GetStatus().term};
    EXPECT_GE(std::ranges::count(during_, bare), 599);
  }
}

TEST_F(SlowApplyTest, AFollowerKeepsRespondingToANewLeader) {
  SlowDown();
  const Term term = replica_->GetStatus().term + 1;
  const LogIndex last = replica_->last_index();
  transport_.receiver()->Receive(
      {.type = MessageType::kAppend,
       .to = kSelf,
       .from = kOthers[0],
       .term = term,
       .log_term = term - 1,
       .index = last,
       .entries = {{.term = term, .index = last + 1}},
       .commit = last + 1});
  Settle();
  const Message bare{.type = MessageType::kHeartbeatResponse,
                     .to = kOthers[0],
                     .from = kSelf,
                     .term = term};
  EXPECT_GE(std::ranges::count(during_, bare), 599);
}

}  // namespace
}  // namespace strata::raft
