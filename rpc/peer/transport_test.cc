#include "rpc/peer/transport.h"

#include <gtest/gtest.h>

#include <map>
#include <semaphore>
#include <thread>

#include "base/loop/combining_loop.h"
#include "rpc/peer/testing/transport_testing.h"

namespace strata::rpc::peer {
namespace {

using std::chrono::milliseconds;

TEST_F(TransportTest, MessagesArriveInOrderAndWhole) {
  Connect();
  std::vector<raft::Message> appends;
  for (uint64_t i = 0; i < 200; ++i) {
    appends.push_back(Append(1, 2, i, i == 100 ? 1500000 : 10));
  }
  one_.transport->Send(appends);
  for (uint64_t i = 1; i <= 50; ++i) {
    two_.transport->Send({Heartbeat(2, 1, i)});
  }
  ASSERT_TRUE(
      two_.inbox.Await([&] { return two_.inbox.messages.size() == 200; }));
  EXPECT_EQ(two_.inbox.messages, appends);
  ASSERT_TRUE(
      one_.inbox.Await([&] { return one_.inbox.messages.size() == 50; }));
  for (uint64_t i = 0; i < 50; ++i) {
    EXPECT_EQ(one_.inbox.messages[i].commit, LogIndex(i + 1));
  }
  EXPECT_TRUE(one_.inbox.Eventually([&] {
    return one_.transport->Stats().at(0).last_round_trip > Duration::zero();
  }));
  const std::vector<PeerStats> stats = one_.transport->Stats();
  EXPECT_GT(stats[0].sent_bytes, 1500000U);
  EXPECT_GT(stats[0].received_bytes, 50U);
  two_.inbox.full = true;
  one_.transport->Send({Append(1, 2, 200, 10)});
  EXPECT_TRUE(two_.inbox.Eventually(
      [&] { return two_.transport->Stats().at(0).received_failures == 1; }));
}

// The append reader runs the loops through to the disk write. While it waits
// there, the heartbeat reader can run the node's loop.
TEST_F(TransportTest, ReadersRunTheReceiversLoops) {
  struct Seen {
    std::thread::id node;
    std::thread::id log;
  };
  CombiningLoop node("node");
  CombiningLoop log("log");
  std::mutex mutex;
  std::condition_variable changed;
  std::map<raft::MessageType, Seen> seen;
  const auto note = [&](raft::MessageType type, std::thread::id Seen::* where) {
    const std::lock_guard lock(mutex);
    seen[type].*where = std::this_thread::get_id();
    changed.notify_all();
  };
  const auto at = [&](raft::MessageType type, std::thread::id Seen::* where) {
    std::unique_lock lock(mutex);
    changed.wait_for(lock, kPatience,
                     [&] { return seen[type].*where != std::thread::id(); });
    return seen[type].*where;
  };
  using enum raft::MessageType;
  Member three(3, 0xc, {.node = &node, .log = &log},
               [&](raft::MessageType type) {
                 node.Post([&, type] {
                   note(type, &Seen::node);
                   log.Post([&, type] {
                     if (type == kAppend) at(kHeartbeat, &Seen::node);
                     note(type, &Seen::log);
                   });
                 });
               });
  one_.transport->SetPeer(MemberId(3), {three.url()});
  three.transport->SetPeer(MemberId(1), {one_.url()});
  ASSERT_TRUE(one_.AwaitActive(3, true));
  ASSERT_TRUE(three.AwaitActive(1, true));
  one_.transport->Send({Append(1, 3, 1)});
  const std::thread::id appends = at(kAppend, &Seen::node);
  one_.transport->Send({Heartbeat(1, 3, 1)});
  EXPECT_EQ(at(kAppend, &Seen::log), appends);
  EXPECT_NE(at(kHeartbeat, &Seen::node), appends);
  EXPECT_NE(at(kHeartbeat, &Seen::log), at(kHeartbeat, &Seen::node));
  three.transport->Stop();
}

// The first append blocks until the heartbeat, sent after all appends, arrives.
TEST_F(TransportTest, HeartbeatsDoNotWaitBehindAppends) {
  std::binary_semaphore heartbeat(0);
  bool overtaken = false;  // written by the append reader
  Member three(3, 0xc, {}, [&](raft::MessageType type) {
    if (type == raft::MessageType::kHeartbeat) return heartbeat.release();
    if (!overtaken) overtaken = heartbeat.try_acquire_for(kPatience);
  });
  two_.transport->SetPeer(MemberId(3), {three.url()});
  three.transport->SetPeer(MemberId(2), {two_.url()});
  ASSERT_TRUE(two_.AwaitActive(3, true));
  ASSERT_TRUE(three.AwaitActive(2, true));
  std::vector<raft::Message> messages;
  for (uint64_t i = 0; i < 48; ++i) {
    messages.push_back(Append(2, 3, i, 1 << 20));
  }
  messages.push_back(Heartbeat(2, 3, 1));
  two_.transport->Send(std::move(messages));
  ASSERT_TRUE(three.inbox.Await(
      [&] { return three.inbox.Count(raft::MessageType::kAppend) == 48; }));
  EXPECT_TRUE(overtaken);
}

// Cut connections do not show that a member has exited, but refused ones do.
TEST_F(TransportTest, TellsThatAMemberIsGone) {
  Connect();
  relay_.Cut();
  ASSERT_TRUE(one_.AwaitActive(2, true));
  one_.StopListening();
  EXPECT_TRUE(
      two_.inbox.Await([&] { return two_.inbox.gone.contains(MemberId(1)); }));
  const std::lock_guard lock(one_.inbox.mutex);
  EXPECT_TRUE(one_.inbox.gone.empty());
}

TEST_F(TransportTest, CutConnectionsAreDialledAgain) {
  Connect();
  for (uint64_t round = 1; round <= 3; ++round) {
    relay_.Cut();
    // One of many messages arrives, over any route.
    bool arrived = false;
    const auto end = std::chrono::steady_clock::now() + kPatience;
    while (!arrived && std::chrono::steady_clock::now() < end) {
      two_.transport->Send({Heartbeat(2, 1, round)});
      std::unique_lock lock(one_.inbox.mutex);
      arrived = one_.inbox.changed.wait_for(lock, milliseconds(20), [&] {
        return !one_.inbox.messages.empty() &&
               one_.inbox.messages.back().commit == LogIndex(round);
      });
    }
    ASSERT_TRUE(arrived);
    ASSERT_TRUE(one_.AwaitActive(2, true));
    ASSERT_TRUE(two_.AwaitActive(1, true));
  }
}

TEST_F(TransportTest, RestartOfAServer) {
  Connect();
  two_.StopListening();
  relay_.Cut();
  ASSERT_TRUE(one_.AwaitActive(2, false));
  two_.Listen(two_.port);
  ASSERT_TRUE(one_.AwaitActive(2, true));
  ASSERT_TRUE(two_.AwaitActive(1, true));
  one_.transport->Send({Heartbeat(1, 2, 8)});
  EXPECT_TRUE(two_.inbox.Await([&] {
    return !two_.inbox.messages.empty() &&
           two_.inbox.messages.back().commit == LogIndex(8);
  }));
  EXPECT_GE(one_.transport->Stats()[0].times_lost, 1U);
}

TEST_F(TransportTest, AStalledConnectionIsNoticedAndBounded) {
  Connect();
  relay_.Stall(true);
  // Far more than the kernel and our queue hold.
  for (uint64_t i = 0; i < 120; ++i) {
    two_.transport->Send({Append(2, 1, i, 1 << 20)});
  }
  EXPECT_TRUE(two_.inbox.Await([&] { return two_.inbox.unreachable > 0; }));
  ASSERT_TRUE(one_.AwaitActive(2, false));
  relay_.Stall(false);
  ASSERT_TRUE(one_.AwaitActive(2, true));
  two_.transport->Send({Heartbeat(2, 1, 9)});
  EXPECT_TRUE(one_.inbox.Await(
      [&] { return one_.inbox.Count(raft::MessageType::kHeartbeat) == 1; }));
}

TEST_F(TransportTest, ARemovedMemberIsTold) {
  Connect();
  two_.inbox.Change([&] { two_.inbox.removed.insert(MemberId(1)); });
  two_.transport->RemovePeer(MemberId(1));
  EXPECT_TRUE(one_.inbox.Await([&] { return one_.inbox.removed_here; }));
  one_.transport->Send({Heartbeat(1, 2, 3)});
  std::this_thread::sleep_for(milliseconds(100));
  EXPECT_TRUE(two_.inbox.messages.empty());
}

TEST_F(TransportTest, AStrangerIsAnswered) {
  // Member 2 does not know member 1, but receives its messages and may respond.
  one_.transport->SetPeer(MemberId(2), {two_.url()});
  one_.transport->Send({Heartbeat(1, 2, 5)});
  ASSERT_TRUE(two_.inbox.Await([&] { return !two_.inbox.messages.empty(); }));
  two_.transport->Send({Heartbeat(2, 1, 6)});
  ASSERT_TRUE(one_.inbox.Await([&] { return !one_.inbox.messages.empty(); }));
  EXPECT_EQ(one_.inbox.messages[0].commit, LogIndex(6));
  EXPECT_FALSE(two_.transport->Active(MemberId(1)));
}

TEST(RefusalTest, AnotherClusterIsNotListenedTo) {
  Member one(1, 0xc);
  Member two(2, 0xd);
  one.transport->SetPeer(MemberId(2), {two.url()});
  two.transport->SetPeer(MemberId(1), {one.url()});
  one.transport->Send({Heartbeat(1, 2, 5)});
  EXPECT_TRUE(one.inbox.Await([&] { return one.inbox.unreachable > 0; }));
  EXPECT_TRUE(two.inbox.messages.empty());
  EXPECT_FALSE(one.transport->Active(MemberId(2)));
}

}  // namespace
}  // namespace strata::rpc::peer
