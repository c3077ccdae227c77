#include "node/limits/load/read_pool.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/testing/sim_loop.h"

namespace strata::node {
namespace {

class ReadPoolTest : public testing::Test {
 protected:
  // Appends `name` to the order for each of its slices.
  ReadPool::Job Slices(char name, int slices) {
    return [this, name, slices]() mutable {
      order_ += name;
      return --slices > 0 ? ReadPool::Next::kMore : ReadPool::Next::kDone;
    };
  }

  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("worker");
  const std::shared_ptr<ReadPool> pool_ =
      std::make_shared<ReadPool>(std::vector<Loop*>{loop_.get()});
  const int one_ = 0;
  const int other_ = 0;
  std::string order_;
};

TEST_F(ReadPoolTest, ConnectionsTakeTurns) {
  pool_->Add(&one_, Slices('a', 3));
  pool_->Add(&one_, Slices('b', 2));
  pool_->Add(&other_, Slices('x', 2));
  world_.RunUntilIdle();
  EXPECT_EQ(order_, "axaxabb");
}

TEST_F(ReadPoolTest, AWaitingJobLetsTheOthersRun) {
  bool waits = true;
  pool_->Add(&one_, [&] {
    if (waits) return ReadPool::Next::kWait;
    order_ += 'w';
    return ReadPool::Next::kDone;
  });
  pool_->Add(&one_, Slices('a', 1));
  pool_->Add(&other_, Slices('x', 2));
  world_.RunFor(std::chrono::seconds(1));
  pool_->Add(&one_, Slices('u', 1), ReadPool::Priority::kUrgent);
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(order_, "xxau");
  waits = false;
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(order_, "xxauw");
}

TEST_F(ReadPoolTest, StopDropsJobs) {
  pool_->Add(&one_, Slices('a', 1));
  pool_->Stop();
  pool_->Add(&one_, Slices('b', 1));
  world_.RunUntilIdle();
  EXPECT_EQ(order_, "");
}

}  // namespace
}  // namespace strata::node
