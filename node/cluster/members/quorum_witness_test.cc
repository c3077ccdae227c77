#include "node/cluster/members/quorum_witness.h"

#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "node/state/entry_stamp.h"

namespace strata::node {
namespace {

// A member whose log survives its restarts, and whose third peer is absent. It
// has no confirmed quorum, so only writes are evidence.
class QuorumWitnessTest : public testing::Test {
 protected:
  using Verdict = QuorumWitness::Verdict;
  using Request = etcdserverpb::InternalRaftRequest;
  static constexpr uint64_t kForcedLineage = 77;
  static constexpr Duration kSecond = std::chrono::seconds(1);

  void SetUp() override {
    ASSERT_TRUE(env_.MakeDirs("data/member").ok());
    background_->SetGate(&disk_stalled_, &stalled_tasks_);
    dir_.member = MemberId(1);
    dir_.last_term = Term(5);
    NodeOptions options;
    options.data_dir = "data";
    member_.emplace(options,
                    NodeDeps{.env = &env_,
                             .loop = loop_.get(),
                             .background = background_.get(),
                             .logger = Logger::Null(),
                             .on_fatal = nullptr},
                    dir_);
    Restart();
    Become(raft::RoleName::kFollower);
    RunFor(kSecond);
  }

  // As after kill -9, unless Stop was called.
  void Restart() {
    sim_.RunUntilIdle();
    stalled_tasks_.clear();
    disk_stalled_ = false;
    witness_.emplace(&*member_);
    witness_->Load(dir_);
  }
  void RunFor(Duration duration) {
    for (const Time end = sim_.Now() + duration; sim_.Now() < end;) {
      witness_->Tick(MemberId(), dir_.last_index, peer_absent_);
      sim_.RunFor(kSecond / 10);
    }
  }
  void Become(raft::RoleName role) {
    witness_->Observe(
        {.soft_state = raft::SoftState{.role = role, .term = dir_.last_term}});
  }
  // Proposed now, by a member whose clock is `lead` ahead.
  Request NewPut(Duration lead = {}) const {
    Request request;
    request.mutable_put()->set_key("key");
    SetEntryTime(loop_->WallNow() + lead.count(), &request);
    return request;
  }
  void Log(const Request& request) {
    dir_.entries.push_back({.term = dir_.last_term,
                            .index = ++dir_.last_index,
                            .data = request.SerializeAsString()});
    witness_->Observe({.entries = {dir_.entries.back()}});
  }
  void Commit() { witness_->Observe({.committed = {dir_.entries.back()}}); }
  void Force() {
    RunFor(kSecond / 10);
    forced_ = sim_.Now();
    RunFor(kSecond / 10);
  }
  Verdict Judge() {
    return witness_->Judge(kForcedLineage, sim_.Now() - forced_);
  }

  FakeEnv env_;
  SimWorld sim_;
  bool disk_stalled_ = false;
  std::deque<SimLoop::Held> stalled_tasks_;
  const std::unique_ptr<SimLoop> loop_ = sim_.NewLoop("member");
  const std::unique_ptr<SimLoop> background_ = sim_.NewLoop("background");
  DataDir dir_;
  std::optional<MemberContext> member_;
  std::optional<QuorumWitness> witness_;
  bool peer_absent_ = true;
  Time forced_ = {};
};

TEST_F(QuorumWitnessTest, AStopStoresWhatTheDiskHasDelayed) {
  disk_stalled_ = true;
  Force();
  Request put = NewPut();
  put.mutable_header()->clear_time_micros();  // as from etcd
  Log(put);
  RunFor(kSecond);
  witness_->Stop();
  Restart();
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

TEST_F(QuorumWitnessTest, ALateTaskDoesNotOverwriteWhatAStopHasStored) {
  disk_stalled_ = true;
  Log(NewPut());
  RunFor(kSecond);
  witness_->Disprove(kForcedLineage);
  witness_->Stop();
  ASSERT_EQ(stalled_tasks_.size(), 1U);
  stalled_tasks_.front().function();
  Restart();
  EXPECT_EQ(witness_->announced(), kForcedLineage);
}

TEST_F(QuorumWitnessTest, AfterACrashTheLogDatesTheWrites) {
  disk_stalled_ = true;
  Force();
  Log(NewPut());
  Restart();
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

TEST_F(QuorumWitnessTest, AFastClockDoesNotMoveAWritePastAForcing) {
  for (const bool known : {true, false}) {
    if (known) witness_->NoteClockLead(60'000);
    RunFor(kSecond);
    disk_stalled_ = true;
    Log(NewPut(60 * kSecond));
    Force();
    if (known) sim_.RunFor(100 * kSecond);
    Restart();
    EXPECT_EQ(Judge(), Verdict::kYield) << known;
  }
}

TEST_F(QuorumWitnessTest, AVerdictIsAnnouncedOnceItIsStored) {
  disk_stalled_ = true;
  witness_->Disprove(kForcedLineage);
  RunFor(5 * kSecond);
  EXPECT_EQ(Judge(), Verdict::kDisproved);
  EXPECT_EQ(witness_->announced(), 0U);
  ASSERT_EQ(stalled_tasks_.size(), 1U);
  stalled_tasks_.front().function();
  RunFor(kSecond / 10);
  EXPECT_EQ(witness_->announced(), kForcedLineage);
  Restart();
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

TEST_F(QuorumWitnessTest, AFullDiskDelaysNoVerdictAndIsRetried) {
  env_.SetCapacity(env_.UsedBytes());
  witness_->Disprove(kForcedLineage);
  RunFor(kSecond);
  EXPECT_EQ(witness_->announced(), kForcedLineage);
  env_.SetCapacity(uint64_t{1} << 30);
  RunFor(kSecond);
  Restart();
  EXPECT_EQ(witness_->announced(), kForcedLineage);
}

TEST_F(QuorumWitnessTest, AfterAPauseAWriteCountsFromWhenItWasProposed) {
  const Request old = NewPut();
  Force();
  sim_.RunFor(5 * kSecond);
  Log(old);
  EXPECT_EQ(Judge(), Verdict::kYield);
  Log(NewPut());
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

TEST_F(QuorumWitnessTest, AWriteCountsBeforeThePeerIsMissed) {
  peer_absent_ = false;
  RunFor(kSecond);
  Log(NewPut());
  Force();
  Log(NewPut());
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

TEST_F(QuorumWitnessTest, ALeadersWriteCountsIfItWasSavedBeforeItsCommit) {
  Become(raft::RoleName::kLeader);
  Force();
  Log(NewPut());
  witness_->NoteClockLead(101);  // any reason to save
  RunFor(kSecond);
  Commit();
  Restart();
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

TEST_F(QuorumWitnessTest, WhatALeaderCouldNotCommitDoesNotCount) {
  for (const bool stops : {true, false}) {
    Become(raft::RoleName::kLeader);
    Force();
    Log(NewPut());
    if (stops) {
      witness_->Stop();
    } else {
      Become(raft::RoleName::kFollower);
      RunFor(kSecond / 10);
    }
    Restart();
    EXPECT_EQ(Judge(), Verdict::kYield) << stops;
  }
}

TEST_F(QuorumWitnessTest, TheExpiryOfAKeyIsNoClientsWrite) {
  Force();
  Request request;
  request.mutable_header()->set_strata_deadline_count(1);
  request.mutable_txn()->add_compare()->set_key("key");
  request.mutable_txn()->add_success()->mutable_request_delete_range();
  Log(request);
  EXPECT_EQ(Judge(), Verdict::kYield);
  request.mutable_txn()->add_failure()->mutable_request_put()->set_key("key");
  Log(request);
  EXPECT_EQ(Judge(), Verdict::kDisproved);
}

}  // namespace
}  // namespace strata::node
