#include "base/lifetime.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>

namespace strata {
namespace {

TEST(LifetimeTest, AGuardedCallbackRunsOnlyUntilTheDestructor) {
  auto lifetime = std::make_unique<Lifetime>();
  int sum = 0;
  const std::function<void(int)> add =
      lifetime->Guard([&sum](int n) { sum += n; });
  add(1);
  lifetime.reset();
  add(2);
  EXPECT_EQ(sum, 1);
}

TEST(LifetimeTest, EndReachesEarlierAndLaterTokens) {
  Lifetime lifetime;
  const Lifetime::Token earlier = lifetime.token();
  EXPECT_TRUE(earlier.alive());
  lifetime.End();
  EXPECT_FALSE(earlier.alive());
  EXPECT_FALSE(lifetime.token().alive());
}

}  // namespace
}  // namespace strata
