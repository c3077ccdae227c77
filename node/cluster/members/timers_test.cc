#include "node/cluster/members/timers.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "base/testing/sim_loop.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

TEST(TimersTest, NoneFiresAfterStop) {
  SimWorld world;
  const std::unique_ptr<SimLoop> loop = world.NewLoop("member");
  Timers timers(loop.get());
  int fired = 0;
  loop->Post([&] {
    timers.After(seconds(1), [&] { ++fired; });
    timers.After(seconds(3), [&] { ++fired; });
  });
  world.RunFor(seconds(2));
  EXPECT_EQ(fired, 1);
  loop->Post([&] {
    timers.Stop();
    timers.After(seconds(1), [&] { ++fired; });
  });
  world.RunFor(seconds(5));
  EXPECT_EQ(fired, 1);
  EXPECT_TRUE(timers.stopped());
}

}  // namespace
}  // namespace strata::node
