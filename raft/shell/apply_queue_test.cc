#include "raft/shell/apply_queue.h"

#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <utility>
#include <vector>

#include "base/testing/sim_loop.h"
#include "raft/shell/recent_log.h"
#include "raft/shell/testing/fakes.h"

namespace strata::raft {
namespace {

constexpr Term kTerm(1);
constexpr OutputSequence kSequence(5);

std::vector<Entry> MakeEntries() {
  std::vector<Entry> entries;
  for (uint64_t i = 1; i <= 4; ++i) {
    entries.push_back({.term = kTerm, .index = kBefore + i});
  }
  return entries;
}

// The log has four entries after kBefore, which are all committed and not yet
// applied.
class ApplyQueueTest : public testing::Test {
 protected:
  ApplyQueueTest() {
    Output output;
    raft_.TakeOutput(&output);
    entries_ = std::move(output.committed);
    EXPECT_EQ(entries_.size(), 4U);
  }

  std::vector<Entry> Entries(size_t begin, size_t end) const {
    return {entries_.begin() + begin, entries_.begin() + end};
  }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  FakeMachine machine_;
  ShellCounters counters_;
  std::atomic<uint64_t> in_flight_{0};
  WaitingProposals proposals_{loop_.get(), &in_flight_, &counters_};
  RecentLog log_{kBefore, kTerm, MakeEntries(), 1 << 20,
                 [] { return SnapshotMetadata(); }};
  Raft raft_{{.id = kSelf},
             {.hard_state = {.term = kTerm, .commit = kBefore + 4},
              .applied = kBefore,
              .conf_state = machine_.Applied().conf_state},
             &log_};
  std::vector<Entry> entries_;
  int installed_ = 0;
  Status failed_;
  ApplyQueue queue_{{.raft = &raft_,
                     .machine = &machine_,
                     .proposals = &proposals_,
                     .counters = &counters_},
                    kBefore,
                    {.installed = [this] { ++installed_; },
                     .failed = [this](const Status& why) { failed_ = why; }}};
};

TEST_F(ApplyQueueTest, WhatIsAppliedIsToldToRaft) {
  ASSERT_TRUE(queue_.IsOpen());
  EXPECT_TRUE(queue_.Apply(entries_));
  EXPECT_EQ(machine_.at.index, kBefore + 4);
  EXPECT_EQ(queue_.applied(), kBefore + 4);
  EXPECT_EQ(raft_.log().applied(), kBefore + 4);
}

TEST_F(ApplyQueueTest, EntriesWaitForRoomInTheirOrder) {
  machine_.has_room = false;
  EXPECT_FALSE(queue_.IsOpen());
  queue_.Add(Entries(0, 1));
  queue_.Add(Entries(1, 4));
  EXPECT_FALSE(queue_.ApplyNext());
  machine_.has_room = true;
  EXPECT_FALSE(queue_.IsOpen()) << "others wait before";
  EXPECT_TRUE(queue_.ApplyNext());
  EXPECT_EQ(machine_.at.index, kBefore + 1);
  EXPECT_TRUE(queue_.ApplyNext());
  EXPECT_EQ(machine_.at.index, kBefore + 4);
  EXPECT_FALSE(queue_.ApplyNext());
  EXPECT_TRUE(queue_.IsOpen());
}

TEST_F(ApplyQueueTest, TheMachineGetsTheProposalOfAnOwnEntry) {
  int answers = 0;
  auto proposal = std::make_unique<FakeProposal>(
      7, [&answers](const Status&) { ++answers; });
  in_flight_ = 1;
  proposals_.Add(std::move(proposal), std::chrono::seconds(1));
  proposals_.Logged(7, kBefore + 2, kTerm);
  EXPECT_TRUE(queue_.Apply(entries_));
  EXPECT_EQ(machine_.applied, std::vector<uint64_t>{7});
  EXPECT_EQ(answers, 1);
  EXPECT_EQ(in_flight_, 0U);
}

TEST_F(ApplyQueueTest, ASnapshotWaitsForTheLogAndEntriesForTheSnapshot) {
  queue_.Add({.metadata = {.index = kBefore + 2, .term = kTerm}}, kSequence);
  queue_.Add(Entries(2, 4));
  EXPECT_FALSE(queue_.ApplyNext());
  EXPECT_FALSE(queue_.installing()) << "the log does not know of it";
  queue_.Persisted(kSequence);
  EXPECT_FALSE(queue_.ApplyNext());
  ASSERT_EQ(machine_.installing.size(), 1U);
  EXPECT_TRUE(queue_.installing());
  EXPECT_FALSE(queue_.ApplyNext()) << "it is being installed";
  machine_.installing[0](Status::Ok());
  EXPECT_EQ(installed_, 1);
  EXPECT_FALSE(queue_.installing());
  EXPECT_EQ(queue_.applied(), kBefore + 2);
  EXPECT_TRUE(queue_.ApplyNext());
  EXPECT_EQ(queue_.applied(), kBefore + 4);
}

TEST_F(ApplyQueueTest, ASnapshotThatCannotBeInstalledIsTheEnd) {
  queue_.Add({.metadata = {.index = kBefore + 2, .term = kTerm}}, kSequence);
  queue_.Persisted(kSequence);
  queue_.ApplyNext();
  ASSERT_EQ(machine_.installing.size(), 1U);
  machine_.installing[0](DataLossError("torn"));
  EXPECT_EQ(failed_, DataLossError("torn"));
  EXPECT_EQ(installed_, 0);
  EXPECT_EQ(queue_.applied(), kBefore);
}

TEST_F(ApplyQueueTest, SoIsAChangeOfMembersThatDoesNotDecode) {
  entries_[1].type = EntryType::kConfChange;
  entries_[1].data = "\xff";
  EXPECT_FALSE(queue_.Apply(entries_));
  EXPECT_FALSE(failed_.ok());
  EXPECT_EQ(machine_.at.index, kBefore + 1) << "what was before it is applied";
}

}  // namespace
}  // namespace strata::raft
