#include "engine/background/shrink_scheduler.h"

#include <gtest/gtest.h>

#include <optional>

#include "engine/testing/work_bed.h"

namespace strata::engine {
namespace {

using std::chrono::seconds;

class ShrinkSchedulerTest : public ::testing::Test {
 protected:
  ShrinkSchedulerTest() { bed_.backend.sizes = {.file_bytes = 1000}; }

  void Free(uint64_t bytes) {
    bed_.backend.sizes.in_use_bytes = 1000 - bytes;
    const WorkScope work(&bed_.worker);
    scheduler_.MaybeBegin();
  }
  void Shrink(ShrinkScheduler::Watch watch = nullptr) {
    scheduler_.Shrink(std::move(watch), [this](const auto& r) { end_ = r; });
  }

  testing::WorkBed bed_;
  ShrinkScheduler scheduler_{&bed_.worker,
                             &bed_.backend,
                             &bed_.flusher,
                             {.free_fraction = 0.3, .free_bytes = 400},
                             Logger::Null()};
  std::optional<StatusOr<ShrinkProgress>> end_;
};

TEST_F(ShrinkSchedulerTest, UnaskedIfItIsWorthItAndOnceAMinute) {
  bed_.backend.shrink.done = true;
  Free(399);
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(bed_.backend.shrink_steps, 0);
  bed_.world.RunFor(seconds(60));
  Free(400);
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(bed_.backend.shrink_steps, 1);
  Free(400);
  bed_.world.RunFor(seconds(60));
  EXPECT_EQ(bed_.backend.shrink_steps, 1);
  Free(400);
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(bed_.backend.shrink_steps, 2);
}

TEST_F(ShrinkSchedulerTest, RequestsShareTheSteps) {
  int seen = 0;
  Shrink([&](const ShrinkProgress&) { return ++seen < 5; });
  std::optional<Status> other;
  scheduler_.Shrink(nullptr, [&](const auto& r) { other = r.status(); });
  ASSERT_TRUE(
      bed_.world.RunUntil([&] { return end_.has_value(); }, seconds(1)));
  EXPECT_EQ(end_->status().code(), Code::kCanceled);
  EXPECT_EQ(seen, 5);
  EXPECT_FALSE(other.has_value());
  bed_.backend.shrink.done = true;
  bed_.world.RunFor(seconds(1));
  ASSERT_TRUE(other.has_value());
  EXPECT_TRUE(other->ok());
}

TEST_F(ShrinkSchedulerTest, GivesUpBehindAReaderAndNamesIt) {
  bed_.backend.shrink.blocker = OldView{.id = 7, .pinned_bytes = 99};
  Shrink();
  bed_.world.RunFor(seconds(29));
  EXPECT_FALSE(end_.has_value());
  bed_.world.RunFor(seconds(2));
  ASSERT_TRUE(end_.has_value());
  EXPECT_EQ(end_->status().code(), Code::kAborted);
  EXPECT_NE(end_->status().message().find("state 7 has pinned 99"),
            std::string::npos);
}

TEST_F(ShrinkSchedulerTest, KnowsHowLongAStateIsBeingRead) {
  const auto look = [this] {
    const WorkScope work(&bed_.worker);
    scheduler_.WatchReaders();
  };
  bed_.backend.old_views = {{.id = 1}, {.id = 2}};
  look();
  bed_.world.RunFor(seconds(20));
  bed_.backend.old_views = {{.id = 2}, {.id = 3}};
  look();
  EXPECT_EQ(scheduler_.OldReaders(seconds(0)).size(), 2u);
  const std::vector<OldReader> old = scheduler_.OldReaders(seconds(20));
  ASSERT_EQ(old.size(), 1u);
  EXPECT_EQ(old[0].id, 2u);
  EXPECT_EQ(old[0].age, seconds(20));
}

TEST_F(ShrinkSchedulerTest, AHaltedStoreRefusesAtTheLatestWhenItCloses) {
  bed_.flusher.Halt(DataLossError("rotten"));
  Shrink();
  bed_.world.RunUntilIdle();
  ASSERT_TRUE(end_.has_value());
  EXPECT_EQ(end_->status().code(), Code::kDataLoss);
  EXPECT_EQ(bed_.backend.shrink_steps, 0);
  end_.reset();
  Shrink();
  {
    const WorkScope work(&bed_.worker);
    scheduler_.Close();
  }
  EXPECT_TRUE(end_.has_value());
}

TEST_F(ShrinkSchedulerTest, AClosedOneSaysSo) {
  Shrink();
  {
    const WorkScope work(&bed_.worker);
    scheduler_.Close();
  }
  ASSERT_TRUE(end_.has_value());
  EXPECT_EQ(end_->status().code(), Code::kUnavailable);
  end_.reset();
  Shrink();
  bed_.world.RunUntilIdle();
  ASSERT_TRUE(end_.has_value());
  EXPECT_EQ(end_->status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::engine
