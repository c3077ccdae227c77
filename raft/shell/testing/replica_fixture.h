#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "raft/shell/replica.h"
#include "raft/shell/testing/fakes.h"

namespace strata::raft {

// Runs one real Replica, which becomes the leader of three members. The test
// plays the other two.
class ReplicaTest : public testing::Test {
 protected:
  static constexpr uint64_t kMaxLogBytes = 4 << 20;

  ReplicaTest() {
    log_->SetGate(&log_waits_, &held_);
    auto wal = Wal::Create(&env_, "/data/wal", "metadata", {}, Logger::Null());
    CHECK_OK(wal);
    (*wal)->AppendSnapshot({.index = kBefore, .term = Term(1)});
    CHECK_OK((*wal)->Sync());
    replica_ = std::make_unique<Replica>(
        ReplicaOptions{
            .self = kSelf,
            .start = {.hard_state = {.term = Term(1), .commit = kBefore},
                      .applied = kBefore,
                      .conf_state = machine_.Applied().conf_state},
            .log_before = kBefore,
            .log_before_term = Term(1),
            .max_log_bytes = kMaxLogBytes},
        ReplicaDeps{.env = &env_,
                    .loop = loop_.get(),
                    .log = log_.get(),
                    .transport = &transport_,
                    .logger = Logger::Null(),
                    .counters = &counters_,
                    .heartbeats = heartbeats_.get()},
        *std::move(wal), &machine_);
    loop_->Post([this] { replica_->Start(); });
    Lead();
  }
  ~ReplicaTest() override {
    loop_->Halt();
    log_->Halt();
  }

  // --- the others ---

  void Lead() {
    for (int i = 0; i < 100 && !replica_->leading(); ++i) {
      world_.RunFor(std::chrono::milliseconds(100));
      Settle();
    }
    ASSERT_TRUE(replica_->leading());
    ASSERT_EQ(replica_->last_index(), kBefore + 1);
  }
  // Makes another member the leader, and then this one again.
  void LeadAgain() {
    const Term before = replica_->GetStatus().term;
    transport_.receiver()->Receive({.type = MessageType::kHeartbeat,
                                    .to = kSelf,
                                    .from = kOthers[0],
                                    .term = before + 1});
    Settle();
    ASSERT_FALSE(replica_->leading());
    RunSettled(std::chrono::seconds(3));
    ASSERT_TRUE(replica_->leading());
    ASSERT_GT(replica_->GetStatus().term, before);
  }
  // Runs until every message has a response and the loops are idle.
  void Settle() {
    int rounds = 0;
    do {
      world_.RunUntilIdle();
      ASSERT_LT(++rounds, 1000) << "it does not come to rest";
    } while (AnswerAll());
  }
  bool AnswerAll() {
    std::deque<Message> sent;
    sent.swap(transport_.sent);
    for (const Message& message : sent) Answer(message);
    return !sent.empty();
  }
  void Answer(const Message& message) {
    Message answer{.to = kSelf, .from = message.to, .term = message.term};
    switch (message.type) {
      case MessageType::kPreVote:
        answer.type = MessageType::kPreVoteResponse;
        break;
      case MessageType::kVote:
        answer.type = MessageType::kVoteResponse;
        break;
      case MessageType::kHeartbeat:
        answer.type = MessageType::kHeartbeatResponse;
        answer.context = message.context;
        break;
      case MessageType::kAppend:
        answer.type = MessageType::kAppendResponse;
        if (message.to == deaf_) {
          unheard_ = message;
          return;
        }
        answer.index = message.index + message.entries.size();
        break;
      default:
        return;  // needs no response
    }
    transport_.receiver()->Receive(std::move(answer));
  }
  // The entry count of each nonempty append to `to` since the last Settle.
  std::vector<size_t> Appends(MemberId to) const {
    std::vector<size_t> sizes;
    for (const Message& message : transport_.sent) {
      if (message.type == MessageType::kAppend && message.to == to &&
          !message.entries.empty()) {
        sizes.push_back(message.entries.size());
      }
    }
    return sizes;
  }
  // The number of empty appends sent, which only carry the commit index.
  size_t Notices() const {
    return std::ranges::count_if(transport_.sent, [](const Message& message) {
      return message.type == MessageType::kAppend && message.entries.empty();
    });
  }
  // Expects Appends() to equal `sizes` for both other members.
  void ExpectAppends(const std::vector<size_t>& sizes) const {
    for (const MemberId to : kOthers) EXPECT_EQ(Appends(to), sizes);
  }

  // --- the log ---

  // Stalls log writes until ReleaseLog.
  void HoldLog() { log_waits_ = true; }
  void ReleaseLog() {
    log_waits_ = false;
    for (SimLoop::Held& one : std::exchange(held_, {})) {
      log_->Post(std::move(one.function));
    }
  }
  uint64_t Syncs() const {
    uint64_t syncs = 0;
    for (const uint64_t count : counters_.log_sync.Read().counts) {
      syncs += count;
    }
    return syncs;
  }

  // --- clients ---

  // Puts a first proposal in flight, so that later ones are not alone. Returns
  // its id.
  uint64_t ProposeFirst() {
    const uint64_t id = Propose();
    world_.RunUntilIdle();
    world_.RunFor(std::chrono::microseconds(1));
    return id;
  }
  // Returns the proposal's id.
  uint64_t Propose(uint64_t bytes = 10, uint64_t counted_as = 0) {
    const uint64_t id = ++last_id_;
    auto proposal =
        std::make_unique<FakeProposal>(id, [this, id](const Status& status) {
          EXPECT_TRUE(answers_.emplace(id, status).second)
              << id << " was answered twice";
        });
    proposal->padding = bytes;
    proposal->bytes = std::max(bytes, counted_as);
    replica_->Propose(std::move(proposal));
    return id;
  }
  std::vector<uint64_t> ProposeMany(size_t count, uint64_t bytes = 10) {
    std::vector<uint64_t> ids;
    for (size_t i = 0; i < count; ++i) ids.push_back(Propose(bytes));
    return ids;
  }
  // Like Propose, for a request that member `from` forwards.
  uint64_t ProposeThrough(MemberId from) {
    const uint64_t id = ++last_id_;
    transport_.receiver()->Receive({.type = MessageType::kPropose,
                                    .to = kSelf,
                                    .from = from,
                                    .entries = {{.data = std::to_string(id)}}});
    return id;
  }
  void ExpectAllTaken(const std::vector<uint64_t>& ids) const {
    EXPECT_EQ(machine_.applied, ids) << "in the order they were made";
    for (const uint64_t id : ids) EXPECT_EQ(AnswerTo(id), Status::Ok());
  }
  Status AnswerTo(uint64_t id) const {
    const auto at = answers_.find(id);
    return at == answers_.end() ? UnavailableError("no answer") : at->second;
  }

  // --- snapshots ---

  // Makes kOthers[1] ignore appends, then compacts away the entries it needs.
  void FallBehind() {
    deaf_ = kOthers[1];
    Propose();
    Settle();
    TakeSnapshot();
    transport_.receiver()->Unreachable(kOthers[1]);
    Settle();
  }
  // kOthers[1] rejects an append, reporting an empty log.
  void RefuseAppend() {
    transport_.receiver()->Receive({.type = MessageType::kAppendResponse,
                                    .to = kSelf,
                                    .from = kOthers[1],
                                    .term = unheard_.term,
                                    .index = unheard_.index,
                                    .reject = true,
                                    .reject_hint = kBefore});
    Settle();
  }
  // Reports a snapshot at the applied index, so the log may drop older entries.
  void TakeSnapshot() {
    Status taken = UnavailableError("not called");
    replica_->SnapshotTaken(machine_.at, machine_.at.index,
                            [&](const Status& status) { taken = status; });
    world_.RunUntilIdle();
    EXPECT_TRUE(taken.ok()) << taken;
  }
  void RunSettled(Duration time) {
    for (const Time end = world_.Now() + time; world_.Now() < end;) {
      world_.RunFor(std::chrono::milliseconds(100));
      Settle();
    }
  }
  // Fails every snapshot offered to kOthers[1]; returns the count per second.
  std::vector<size_t> OffersBySecond(int seconds) {
    std::vector<size_t> offers;
    for (int i = 0; i < seconds; ++i) {
      offers.push_back(0);
      for (int tick = 0; tick < 10; ++tick) {
        world_.RunFor(std::chrono::milliseconds(100));
        Settle();
        offers.back() += FailSnapshots();
        Settle();
      }
    }
    return offers;
  }
  size_t FailSnapshots() {
    const auto failed = std::exchange(transport_.snapshots, {});
    for (const OutgoingSnapshot& one : failed) {
      EXPECT_EQ(one.message.to, kOthers[1]);
      one.done(false);
    }
    return failed.size();
  }
  OutgoingSnapshot NextOffer() {
    while (transport_.snapshots.empty()) {
      world_.RunFor(std::chrono::milliseconds(100));
      Settle();
    }
    OutgoingSnapshot next = std::move(transport_.snapshots.front());
    transport_.snapshots.clear();
    return next;
  }

  FakeEnv env_;
  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  std::unique_ptr<SimLoop> log_ = world_.NewLoop("log");
  // The heartbeat loop has its own simulated clock, so that its time can pass
  // in the middle of an apply.
  SimWorld heartbeat_world_;
  std::unique_ptr<SimLoop> heartbeats_ = heartbeat_world_.NewLoop("heartbeats");
  bool log_waits_ = false;
  std::deque<SimLoop::Held> held_;
  ShellCounters counters_;
  FakeTransport transport_;
  FakeMachine machine_;
  std::map<uint64_t, Status> answers_;
  uint64_t last_id_ = 0;
  MemberId deaf_;
  Message unheard_;  // the last append to deaf_
  std::unique_ptr<Replica> replica_;
};

}  // namespace strata::raft
