#include "engine/background/memtable_flusher.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "engine/testing/work_bed.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(MemtableFlusherTest, WritesAfterAWhileOrWhenARunIsFull) {
  testing::WorkBed bed({.batch_changes = 10});
  bed.Put("a", "1");
  bed.world.RunFor(milliseconds(99));
  EXPECT_EQ(bed.backend.writes, 0);
  EXPECT_EQ(bed.flusher.applied(), LogIndex(1));
  bed.world.RunFor(milliseconds(2));
  EXPECT_EQ(bed.backend.writes, 1);
  EXPECT_EQ(bed.flusher.flushed(), LogIndex(1));
  for (int i = 0; i < 25; ++i) bed.Put("b", "2");
  bed.world.RunUntilIdle();  // no time passes
  EXPECT_EQ(bed.flusher.flushed(), LogIndex(21));
  bed.world.RunFor(seconds(1));
  EXPECT_EQ(bed.flusher.flushed(), LogIndex(26));
  EXPECT_EQ(bed.backend.Rows(), 26u);
}

TEST(MemtableFlusherTest, NoRunEndsWithinAnEntry) {
  testing::WorkBed bed;
  bed.Put("a", "1");
  strata::engine::Memtable* const memtable = bed.flusher.BeginEntry();
  memtable->PutRecord(Table::kMembers, "half", "");
  std::optional<Status> flushed;
  bed.flusher.Flush([&](const Status& status) { flushed = status; });
  bed.world.RunFor(seconds(1));
  EXPECT_FALSE(flushed.has_value());
  EXPECT_EQ(bed.backend.writes, 0);
  bed.flusher.EndEntry(LogIndex(2), Term(1));
  bed.world.RunUntilIdle();
  ASSERT_TRUE(flushed.has_value());
  CHECK_OK(*flushed);
  EXPECT_EQ(bed.flusher.flushed(), LogIndex(2));
}

TEST(MemtableFlusherTest, AFullDiskIsTriedAgain) {
  testing::WorkBed bed;
  bed.backend.refusal = ResourceExhaustedError("full");
  std::optional<Status> flushed;
  bed.Put("a", "1");
  bed.flusher.Flush([&](const Status& status) { flushed = status; });
  bed.world.RunFor(seconds(60));
  EXPECT_FALSE(flushed.has_value());
  EXPECT_LT(bed.backend.writes, 25) << "it waits ever longer, up to 5 s";
  bed.backend.refusal = Status::Ok();
  bed.world.RunFor(seconds(5));
  ASSERT_TRUE(flushed.has_value());
  CHECK_OK(*flushed);
  EXPECT_FALSE(bed.fatal.has_value());
}

TEST(MemtableFlusherTest, AnyOtherFailureIsForGood) {
  testing::WorkBed bed;
  bed.backend.refusal = DataLossError("rotten");
  std::optional<Status> flushed;
  bed.Put("a", "1");
  bed.flusher.Flush([&](const Status& status) {
    EXPECT_FALSE(bed.fatal.has_value()) << "who waits is told first";
    flushed = status;
  });
  bed.world.RunFor(seconds(1));
  ASSERT_TRUE(flushed.has_value());
  EXPECT_EQ(flushed->code(), Code::kDataLoss);
  EXPECT_EQ(bed.fatal->code(), Code::kDataLoss);
  EXPECT_EQ(bed.flusher.broken().code(), Code::kDataLoss);
  bed.backend.refusal = Status::Ok();
  bed.Put("a", "2");
  bed.world.RunFor(seconds(60));
  EXPECT_EQ(bed.backend.writes, 1);
}

TEST(MemtableFlusherTest, AViewOfAllAndClose) {
  testing::WorkBed bed;
  for (int i = 0; i < 5; ++i) bed.Put("a", std::to_string(i));
  const auto view = bed.flusher.FlushedView();
  CHECK_OK(view);
  EXPECT_EQ(bed.backend.Rows(), 5u);
  bed.Put("a", "5");
  std::optional<Status> flushed;
  bed.flusher.Flush([&](const Status& status) { flushed = status; });
  {
    const WorkScope work(&bed.worker);
    bed.flusher.Close(UnavailableError("closed"));
  }
  ASSERT_TRUE(flushed.has_value());
  EXPECT_EQ(flushed->code(), Code::kUnavailable);
}

// Close must complete every flush itself. The loop may run a task later, when
// the caller of Close has already destroyed what the callbacks use.
TEST(MemtableFlusherTest, CloseAnswersAFlushThatHasNothingToWrite) {
  for (const Status& damage : {Status::Ok(), DataLossError("rotten")}) {
    testing::WorkBed bed;
    if (!damage.ok()) bed.flusher.Halt(damage);
    std::vector<Status> answers;
    const auto note = [&](const Status& status) { answers.push_back(status); };
    bed.flusher.Flush(note);
    bed.world.RunUntilIdle();
    EXPECT_EQ(answers, std::vector({damage}));
    bed.flusher.Flush(note);
    {
      const WorkScope work(&bed.worker);
      bed.flusher.Close(Status::Ok());
    }
    EXPECT_EQ(answers, std::vector({damage, damage}));
    bed.world.RunUntilIdle();
    EXPECT_EQ(answers.size(), 2u);
  }
}

}  // namespace
}  // namespace strata::engine
