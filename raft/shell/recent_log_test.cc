#include "raft/shell/recent_log.h"

#include <gtest/gtest.h>

#include "base/check.h"
#include "base/testing/fake_env.h"

namespace strata::raft {
namespace {

Entry MakeEntry(uint64_t index, uint64_t term, size_t bytes = 1) {
  return {.term = Term(term),
          .index = LogIndex(index),
          .data = std::string(bytes, 'x')};
}

RecentLog MakeLog(uint64_t max_bytes) {
  return RecentLog(LogIndex(3), Term(1),
                   {MakeEntry(4, 1), MakeEntry(5, 2), MakeEntry(6, 2)},
                   max_bytes, [] { return SnapshotMetadata{}; });
}

TEST(RecentLogTest, KnowsTheTermBeforeItsFirstEntry) {
  const RecentLog log = MakeLog(1000);
  EXPECT_EQ(log.FirstIndex(), LogIndex(4));
  EXPECT_EQ(log.LastIndex(), LogIndex(6));
  EXPECT_EQ(log.TermAt(LogIndex(2)), std::nullopt);
  EXPECT_EQ(log.TermAt(LogIndex(3)), Term(1));
  EXPECT_EQ(log.TermAt(LogIndex(5)), Term(2));
  EXPECT_EQ(log.TermAt(LogIndex(7)), std::nullopt);
}

TEST(RecentLogTest, GivesAtLeastOneEntryAndNotMuchMoreThanWanted) {
  const RecentLog log = MakeLog(1000);
  std::vector<Entry> entries;
  CHECK_OK(log.Entries(LogIndex(4), LogIndex(7), 1, &entries));
  EXPECT_EQ(entries.size(), 1U);
  entries.clear();
  CHECK_OK(log.Entries(LogIndex(4), LogIndex(7), 2 * 33, &entries));
  EXPECT_EQ(entries.size(), 2U);
  EXPECT_EQ(log.Entries(LogIndex(3), LogIndex(7), 1000, &entries).code(),
            Code::kOutOfRange);
}

TEST(RecentLogTest, LaterEntriesReplaceTheRest) {
  RecentLog log = MakeLog(1000);
  log.Append({MakeEntry(5, 3)});
  EXPECT_EQ(log.LastIndex(), LogIndex(5));
  EXPECT_EQ(log.TermAt(LogIndex(5)), Term(3));
}

TEST(RecentLogTest, LetsGoOfOldEntriesOnlyWhenTheyAreApplied) {
  RecentLog log = MakeLog(10);
  log.Bound(LogIndex(4));
  EXPECT_EQ(log.FirstIndex(), LogIndex(5));
  EXPECT_EQ(log.TermAt(LogIndex(4)), Term(1));
  log.ReleaseTo(LogIndex(5));
  EXPECT_EQ(log.FirstIndex(), LogIndex(6));
  log.Restart(LogIndex(100), Term(9));
  EXPECT_EQ(log.LastIndex(), LogIndex(100));
  EXPECT_EQ(log.TermAt(LogIndex(100)), Term(9));
}

// The log has the entries 1 to 400, of 10 KB each, and a new term every 50
// entries. Only nine entries fit in memory.
class SpilledLogTest : public testing::Test {
 protected:
  static constexpr uint64_t kLast = 400;
  static constexpr LogIndex kHeld{20};

  SpilledLogTest() { CHECK_OK(env_.MakeDirs("/snap")); }

  static Entry EntryAt(uint64_t index) {
    Entry entry = MakeEntry(index, 1 + index / 50, 10'000);
    entry.data += std::to_string(index);
    return entry;
  }
  void Fill() {
    for (uint64_t index = 1; index <= kLast; ++index) {
      log_.Append({EntryAt(index)});
      log_.Bound(LogIndex(index), kHeld);
      ASSERT_LE(log_.bytes(), 100'000U);
    }
  }

  FakeEnv env_;
  LogSpill spill_{&env_, "/snap", /*background=*/nullptr, Logger::Null()};
  RecentLog log_{
      LogIndex(0), Term(0), {}, 100'000, [] { return SnapshotMetadata{}; },
      &spill_};
};

TEST_F(SpilledLogTest, HeldEntriesStayReadable) {
  Fill();
  EXPECT_TRUE(env_.List("/snap")->empty());
  EXPECT_EQ(log_.FirstIndex(), kHeld + 1);
  EXPECT_EQ(log_.TermAt(kHeld - 1), std::nullopt);
  for (LogIndex next = kHeld + 1; next <= LogIndex(kLast);) {
    EXPECT_EQ(log_.TermAt(next - 1), EntryAt(next.value() - 1).term);
    std::vector<Entry> entries;
    ASSERT_TRUE(log_.Entries(next, LogIndex(kLast + 1), 75'000, &entries).ok());
    ASSERT_TRUE(!entries.empty() && entries.size() <= 7);
    for (const Entry& entry : entries) {
      ASSERT_EQ(entry, EntryAt(next.value()));
      ++next;
    }
    log_.Bound(LogIndex(kLast), next - 1);
    EXPECT_EQ(log_.FirstIndex(), std::min(next, log_.FirstInMemory()));
  }
  EXPECT_EQ(env_.UsedBytes(), 0U);
}

TEST_F(SpilledLogTest, TheyGoWhenNothingHoldsThem) {
  Fill();
  log_.Bound(LogIndex(kLast));
  EXPECT_EQ(log_.FirstIndex(), LogIndex(kLast - 8));
  EXPECT_EQ(env_.UsedBytes(), 0U);
}

TEST_F(SpilledLogTest, TheyTakeAtMostAQuarterOfTheFreeSpace) {
  env_.SetCapacity(12'000'000);
  Fill();
  EXPECT_EQ(log_.FirstIndex(), LogIndex(kLast - 8));
  EXPECT_EQ(env_.UsedBytes(), 0U);
}

TEST_F(SpilledLogTest, OneThatCannotBeReadCallsForASnapshot) {
  Fill();
  env_.Inject({.operation = DiskOperation::kRead});
  std::vector<Entry> entries;
  EXPECT_EQ(log_.Entries(kHeld + 1, kHeld + 2, 1, &entries).code(),
            Code::kOutOfRange);
}

}  // namespace
}  // namespace strata::raft
