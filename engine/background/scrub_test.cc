#include "engine/background/scrub.h"

#include <gtest/gtest.h>

#include "base/testing/recording_logger.h"
#include "engine/testing/work_bed.h"

namespace strata::engine {
namespace {

using std::chrono::seconds;

TEST(ScrubTest, KeepsItsPaceAndItsPause) {
  testing::WorkBed bed;
  Scrub scrub(&bed.worker, &bed.backend,
              {.bytes_per_second = 100 << 10, .pause = seconds(100)},
              Logger::Null());
  bed.backend.file_bytes = 1000 << 10;
  scrub.Start();
  bed.world.RunFor(seconds(5));
  EXPECT_EQ(scrub.stats().bytes, uint64_t{500 << 10});
  EXPECT_EQ(scrub.stats().passes, 0u);
  bed.world.RunFor(seconds(50));
  EXPECT_EQ(scrub.stats().bytes, uint64_t{1000 << 10});
  EXPECT_EQ(scrub.stats().passes, 1u);
  bed.world.RunFor(seconds(100));
  EXPECT_EQ(scrub.stats().passes, 2u);
}

TEST(ScrubTest, NoneIfNoneIsWanted) {
  testing::WorkBed bed;
  Scrub scrub(&bed.worker, &bed.backend, {}, Logger::Null());
  scrub.Start();
  bed.world.RunFor(seconds(1000));
  EXPECT_EQ(bed.backend.scrubbed, 0u);
}

TEST(ScrubTest, CountsAllFaultsAndLogsAHundredOfAPass) {
  testing::WorkBed bed;
  RecordingLogger logger(LogLevel::kError);
  Scrub scrub(&bed.worker, &bed.backend,
              {.bytes_per_second = 10 << 10, .pause = seconds(100)}, &logger);
  bed.backend.file_bytes = 150 << 10;
  bed.backend.faults = {"rotten"};
  scrub.Start();
  bed.world.RunFor(seconds(20));
  EXPECT_EQ(scrub.stats().faults, 150u);
  EXPECT_EQ(logger.Count(), 100);
  bed.world.RunFor(seconds(120));
  EXPECT_EQ(scrub.stats().faults, 300u);
  EXPECT_EQ(logger.Count(), 200);
}

}  // namespace
}  // namespace strata::engine
