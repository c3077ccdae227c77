// Tests reads at a given time, and the aging of history, after the revisions at
// which the clock jumped have been compacted.

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/testing/fake_env.h"
#include "engine/history/state/kept_trims.h"
#include "engine/index/time_table.h"
#include "engine/read/stamps.h"
#include "engine/store/pinned_reader.h"
#include "engine/testing/disk_bed.h"

namespace strata::engine {
namespace {

// All times are in seconds after the test's beginning.
class KeptClockTest : public ::testing::Test {
 protected:
  static constexpr int64_t kHour = 3600;
  static constexpr int64_t kYear = 365 * 24 * kHour;

  static int64_t Nanos(int64_t time) {
    return (57 * kYear + time) * 1'000'000'000;
  }
  // Creates a new store with a rule that keeps the prefix "kept" for `age`
  // seconds. Without an age, the store has no rule.
  void Begin(std::optional<int64_t> age) {
    bed_.reset();
    env_.emplace();
    bed_.emplace(&*env_, StoreOptions(), Logger::Null(), work_);
    if (!age) return;
    rule_ = {"kept", std::chrono::seconds(*age)};
    Change({.kind = keep::KeepChange::Kind::kSet, .rule = rule_});
  }
  Store* store() { return bed_->store(); }
  void Settle() { bed_->Work(std::chrono::seconds(2)); }
  void Change(const keep::KeepChange& change) {
    CHECK_OK(store()->ChangeKept(change, {}, nullptr));
    bed_->EndEntry();
    Settle();
  }
  // Writes once in each `interval`, starting at `time`.
  void Write(const std::string& key, int64_t time, int count = 1,
             int64_t interval = 1) {
    for (int i = 0; i < count; ++i) {
      store()->SetStamp({Nanos(time + i * interval) / 1000});
      CHECK_OK(store()->Put({.key = key}));
      bed_->EndEntry();
    }
  }
  void StartCompaction(int64_t revision) {
    CHECK_OK(store()->Compact(Revision(revision), nullptr));
    bed_->EndEntry();
  }
  void Compact(int64_t revision) {
    StartCompaction(revision);
    Settle();
  }

  // Returns the revision that was current at `time`, or the name of the error's
  // reason.
  std::string At(int64_t time, int64_t now) {
    const auto found = RevisionAt(*store()->Pin()->keyspace(),
                                  TimestampOf(Nanos(time)), Nanos(now));
    return found.ok() ? std::to_string(found->value())
                      : std::string(ReasonName(found.status().reason()));
  }
  int64_t Aged(int64_t age, int64_t now) {
    return AgedRevision(*store()->Pin()->keyspace(),
                        TimestampOf(Nanos(now - age)), Nanos(now))
        ->value();
  }
  // Discards the history that is older than the rule's age, as the leader does,
  // and returns the rule's oldest readable revision.
  int64_t Trim(int64_t now) {
    const auto floor = [this] {
      return KeptState(*store()->Pin()->keyspace()).policy().regions[0].floor;
    };
    const auto trim =
        TrimByAge(*store()->Pin()->keyspace(), rule_, floor(), Nanos(now))
            .value();
    if (trim) Change({.trims = {*trim}});
    return floor().revision.value();
  }

  std::optional<FakeEnv> env_;
  std::optional<testing::DiskBed> bed_;
  KeepRule rule_;
  WorkOptions work_;
};

TEST_F(KeptClockTest, AWrongClockAgesNothingEarlyAndNothingStaysForever) {
  constexpr int64_t kAge = 600;
  for (const int64_t error : {-kHour, -20 * kYear, kHour, 20 * kYear}) {
    for (const char* key : {"kept", "other"}) {
      for (const int64_t compacted : {5, 15, 25}) {
        SCOPED_TRACE(std::to_string(error) + key + std::to_string(compacted));
        Begin(kAge);
        Write("kept", 0, 10);        // revisions 2 to 11
        Write(key, 10 + error, 10);  // 12 to 21
        Compact(std::min<int64_t>(compacted, 15));
        // A clock that is ahead cannot be recognized as wrong until it is
        // corrected, so only a clock that is behind is checked here.
        if (error < 0) {
          EXPECT_EQ(Trim(/*now=*/20 + error), 1);
        }
        Write("other", 20, 10);  // 22 to 31
        if (compacted > 15) Compact(compacted);
        EXPECT_EQ(Trim(/*now=*/30), 1);
        EXPECT_EQ(Aged(kAge, /*now=*/30), 1);
        EXPECT_EQ(At(3, /*now=*/30), "5");
        EXPECT_EQ(At(15, /*now=*/30), "ambiguous_time");
        EXPECT_EQ(At(27, /*now=*/30), "29");
        EXPECT_EQ(Trim(/*now=*/30 + kAge), compacted);
        EXPECT_EQ(Aged(kAge, /*now=*/30 + kAge), 31);
      }
    }
  }
}

TEST_F(KeptClockTest, AStepIsSeenAfterTheTimesBeforeItAreGone) {
  Begin(std::nullopt);
  Write("other", 0, 10);
  Write("other", 10 - kHour, 600);
  StartCompaction(600);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(At(5, /*now=*/610), "ambiguous_time");
    EXPECT_LT(Aged(/*age=*/605, /*now=*/610), 12);
    Settle();
  }
}

TEST_F(KeptClockTest, AStepIsSeenAlthoughNoKeptKeyChangedJustBeforeIt) {
  Begin(kYear);
  Write("kept", -2 * kYear, 2);  // revisions 2 and 3
  Write("other", 0, 10);         // 4 to 13
  Compact(13);
  EXPECT_EQ(Trim(/*now=*/10), 3);  // the journal is now empty
  Write("kept", -20 * kYear, 2);
  Write("other", 20, 2);
  Compact(17);
  EXPECT_EQ(At(5, /*now=*/30), "4");  // the kept key is as at revision 9
  EXPECT_LE(Trim(/*now=*/kYear / 2), 13);
  EXPECT_EQ(Trim(/*now=*/kYear + 30), 17);
}

// A compaction stores a summary of the clock's jumps in the row "e". Strata 1.3
// does not, so the test erases that row.
TEST_F(KeptClockTest, TheJournalShowsAStepThatAnOlderReleaseHasCompacted) {
  Begin(kYear);
  Write("kept", 0, 10);
  Write("other", -20 * kYear, 10);
  Write("other", 20, 10);
  Compact(15);
  CHECK_OK(store()->Close());
  bed_.reset();
  Batch batch;
  batch.Erase(Table::kTimes, "e");
  CHECK_OK(testing::DiskBed::OpenDatabase(&*env_).value()->Write(batch));
  bed_.emplace(&*env_, StoreOptions());
  EXPECT_EQ(Trim(/*now=*/30), 1);
  EXPECT_EQ(At(3, /*now=*/30), "5");
}

TEST_F(KeptClockTest, HistoryAgesWhileACorrectedClockRepeatsItsTimes) {
  Begin(std::nullopt);
  Write("other", 0, 100, /*interval=*/kHour);  // the clock is 9 hours ahead
  Compact(100);
  Write("other", 91 * kHour, 3, /*interval=*/kHour);  // revisions 102 to 104
  EXPECT_EQ(At(92 * kHour, /*now=*/93 * kHour), "ambiguous_time");
  EXPECT_EQ(Aged(kHour, /*now=*/93 * kHour), 103);
}

TEST_F(KeptClockTest, TheOutlineIsBoundedAndIndependentOfTheCompactions) {
  std::string outlines[2];
  for (const bool compacts_often : {false, true}) {
    Begin(std::nullopt);
    for (int64_t boot = 0; boot < 40; ++boot) {
      Write("other", -50 * kYear, 3);
      Write("other", boot * kHour, 10, /*interval=*/boot);
      if (compacts_often || boot == 39) Compact(store()->revision().value());
    }
    const auto state = store()->Pin()->keyspace()->CurrentState();
    const auto outline = ReadClockOutline(*state->view).value();
    EXPECT_EQ(outline.size(), 1U + 16 + 32);
    for (const TimeSpan& span : outline)
      outlines[compacts_often ? 1 : 0] +=
          std::to_string(span.last.value()) + " ";
    EXPECT_EQ(At(40 * kHour, /*now=*/40 * kHour), "521");
  }
  EXPECT_EQ(outlines[0], outlines[1]);
}

// The journal has no entries for the revisions that changed "other". Only that
// shows that no kept key changed then, so the lost values of "kept/a" must not
// make the journal count as incomplete.
TEST_F(KeptClockTest, LostValuesOfOneKeyLeaveTheOtherTimesReadable) {
  work_.lost_value = "lost";
  Begin(kYear);
  for (const int64_t time : {0, 1000}) {
    store()->SetStamp({Nanos(time) / 1000});
    CHECK_OK(store()->Put({.key = "kept/a", .value = work_.lost_value}));
    bed_->EndEntry();
    Write("kept/a", time + 1);
    Write("kept/z", time + 2);  // revision 4, in the first round
    Write("other", time + 3, 900);
  }
  Compact(store()->revision().value());
  EXPECT_EQ(At(500, /*now=*/2000), "4");
}

}  // namespace
}  // namespace strata::engine
