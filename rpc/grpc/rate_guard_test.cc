#include "rpc/grpc/rate_guard.h"

#include <gtest/gtest.h>

namespace strata::rpc {
namespace {

using namespace std::chrono_literals;

int Taken(RateGuard* guard, Time now) {
  int taken = 0;
  while (guard->Take(now)) ++taken;
  return taken;
}

TEST(RateGuardTest, ABurstThenARate) {
  RateGuard guard(5, 100ms);
  const Time start = Time() + 1h;
  EXPECT_EQ(Taken(&guard, start), 5);
  EXPECT_EQ(Taken(&guard, start + 99ms), 0);
  EXPECT_EQ(Taken(&guard, start + 250ms), 2);
  EXPECT_EQ(Taken(&guard, start + 299ms), 0);
  EXPECT_EQ(Taken(&guard, start + 300ms), 1);
  EXPECT_EQ(Taken(&guard, start + 10h), 5);
}

}  // namespace
}  // namespace strata::rpc
