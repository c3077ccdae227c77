#include "engine/read/history_pins.h"

#include <gtest/gtest.h>

#include <deque>
#include <thread>
#include <vector>

namespace strata::engine {
namespace {

TEST(HistoryPinsTest, TheOldestPinDecidesAndAnyThreadMayReleaseIt) {
  HistoryPins pins;
  std::deque<HistoryPins::Pin> held;
  for (int i = 1; i < 100; ++i) {
    held.emplace_back(&pins, Revision(i / 2));
    if (i > 10) std::jthread([&held] { held.pop_front(); }).join();
    EXPECT_TRUE(pins.MayCompact(held.front().compacted()));
    EXPECT_FALSE(pins.MayCompact(held.front().compacted() + 1));
  }
  held.clear();
  EXPECT_TRUE(pins.MayCompact(Revision(100)));
}

// The other threads' revisions keep replacing the recent groups.
TEST(HistoryPinsTest, APinIsNeverCountedForALaterRevision) {
  HistoryPins pins;
  std::vector<std::jthread> others(3);
  for (std::jthread& other : others) {
    other = std::jthread([&pins](const std::stop_token& stop) {
      for (int i = 0; !stop.stop_requested(); ++i) {
        const HistoryPins::Pin pin(&pins, Revision(2 + i % 7));
      }
    });
  }
  for (int i = 0; i < 20'000; ++i) {
    const HistoryPins::Pin pin(&pins, Revision(1));
    ASSERT_FALSE(pins.MayCompact(Revision(2)));
  }
  others.clear();
  EXPECT_TRUE(pins.MayCompact(Revision(100)));
}

}  // namespace
}  // namespace strata::engine
