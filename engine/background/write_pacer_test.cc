#include "engine/background/write_pacer.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>

#include "engine/testing/work_bed.h"

namespace strata::engine {
namespace {

class WritePacerTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kAllowance = 100 << 20;
  static constexpr auto kTask = WritePacer::Task::kCompaction;

  WritePacerTest() { bed_.backend.sizes.in_use_bytes = 8 * kAllowance; }

  // Returns what a writer of up to 100 KB a millisecond gets through.
  uint64_t WriteFor(int milliseconds) {
    const uint64_t before = pacer_.written();
    for (int i = 0; i < milliseconds; ++i) {
      if (pacer_.Delay() == Duration::zero())
        pacer_.SetWritten(pacer_.written() + 100'000);
      bed_.world.RunFor(std::chrono::milliseconds(1));
    }
    return pacer_.written() - before;
  }

  testing::WorkBed bed_;
  WritePacer pacer_{bed_.loop.get(), &bed_.backend, &bed_.keyspace};
};

TEST_F(WritePacerTest, AWriterSlowsDownGraduallyAndNeverStops) {
  pacer_.Begin(kTask);
  uint64_t last = WriteFor(500);
  EXPECT_EQ(last, 50'000'000u);
  EXPECT_FALSE(pacer_.IsBehind(kTask));
  for (int i = 0; i < 20; ++i) {
    const uint64_t bytes = WriteFor(250);
    EXPECT_GT(bytes, last / 4) << i;
    EXPECT_LE(bytes, last + 100'000) << i;
    last = bytes;
  }
  EXPECT_TRUE(pacer_.IsBehind(kTask));
  EXPECT_LT(pacer_.written(), kAllowance);
  pacer_.End(kTask);
  EXPECT_EQ(WriteFor(100), 10'000'000u);
}

TEST_F(WritePacerTest, ATaskThatFreesFastEnoughCostsNothing) {
  pacer_.Begin(kTask);
  for (int i = 0; i < 30; ++i) {
    EXPECT_EQ(WriteFor(100), 10'000'000u);
    pacer_.Freed(kTask, 40'000'000);
  }
}

}  // namespace
}  // namespace strata::engine
