#include "extras/proxy/endpoint_picker.h"

#include <gtest/gtest.h>

#include <vector>

namespace strata::proxy {
namespace {

constexpr uint64_t kSeed = 7;

std::vector<size_t> Picks(EndpointPicker* picker, int n) {
  std::vector<size_t> picks;
  picks.reserve(n);
  const std::vector<bool> none(picker->size(), false);
  for (int i = 0; i < n; ++i) picks.push_back(picker->Pick(none).value());
  return picks;
}

TEST(EndpointPickerTest, GoesRound) {
  EndpointPicker picker(std::vector<EndpointShare>(3), kSeed);
  EXPECT_EQ(Picks(&picker, 5), (std::vector<size_t>{0, 1, 2, 0, 1}));
}

TEST(EndpointPickerTest, PassesOverOneThatRests) {
  EndpointPicker picker(std::vector<EndpointShare>(3), kSeed);
  picker.SetAlive(1, false);
  EXPECT_EQ(Picks(&picker, 4), (std::vector<size_t>{0, 2, 0, 2}));
  picker.SetAlive(1, true);
  EXPECT_EQ(Picks(&picker, 3), (std::vector<size_t>{0, 1, 2}));
}

TEST(EndpointPickerTest, TriesOneThatRestsBeforeItGivesUp) {
  EndpointPicker picker(std::vector<EndpointShare>(2), kSeed);
  picker.SetAlive(0, false);
  EXPECT_EQ(picker.Pick({false, false}), 1);
  EXPECT_EQ(picker.Pick({false, true}), 0);
  EXPECT_EQ(picker.Pick({true, true}), std::nullopt);
}

TEST(EndpointPickerTest, TakesTheFirstPriorityThatIsAlive) {
  EndpointPicker picker({{.priority = 2}, {.priority = 1}, {.priority = 1}},
                        kSeed);
  EXPECT_EQ(Picks(&picker, 3), (std::vector<size_t>{1, 2, 1}));
  picker.SetAlive(1, false);
  picker.SetAlive(2, false);
  EXPECT_EQ(Picks(&picker, 1), (std::vector<size_t>{0}));
}

TEST(EndpointPickerTest, GoesByWeight) {
  EndpointPicker picker({{.weight = 1}, {.weight = 3}, {.weight = 0}}, kSeed);
  std::vector<int> times(3);
  for (const size_t pick : Picks(&picker, 4000)) ++times[pick];
  EXPECT_NEAR(times[0], 1000, 150);
  EXPECT_NEAR(times[1], 3000, 150);
  EXPECT_EQ(times[2], 0);
}

}  // namespace
}  // namespace strata::proxy
