#include "rpc/grpc/poller_turns.h"

#include <gtest/gtest.h>

#include <future>
#include <vector>

#include "base/testing/sim_loop.h"

namespace strata::rpc {
namespace {

TEST(PollerTurnsTest, APollerThatComesBackKeepsItsTurn) {
  PollerTurns turns(std::chrono::milliseconds(2));
  SimWorld world;
  const auto first = world.NewLoop("first");
  const auto second = world.NewLoop("second");
  std::vector<uint64_t> polled;
  turns.Start(first.get(), second.get(), [&](uint64_t turn) {
    polled.push_back(turn);
    turns.RunInline([&] { EXPECT_FALSE(turns.InRound()); }, /*batched=*/false);
    EXPECT_TRUE(turns.InRound());
  });
  world.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(polled, std::vector<uint64_t>{0});
  EXPECT_TRUE(turns.TakeReturned());
  EXPECT_TRUE(turns.MayRunInline());
  turns.SuspendInline();
  EXPECT_FALSE(turns.MayRunInline());
}

TEST(PollerTurnsTest, TheStandbyTakesOverFromOneThatWaitsForTheDisk) {
  PollerTurns turns(std::chrono::milliseconds(2));
  std::promise<void> taken_over;
  const auto second = NewThreadedLoop("second");
  const auto first = NewThreadedLoop("first");  // joined before the second
  turns.Start(first.get(), second.get(), [&](uint64_t turn) {
    EXPECT_TRUE(turns.InRound());
    if (turn == 1) return taken_over.set_value();
    turns.RunInline([&] { taken_over.get_future().wait(); }, /*batched=*/false);
    EXPECT_FALSE(turns.IsCurrent(turn));
    EXPECT_FALSE(turns.InRound());
  });
}

}  // namespace
}  // namespace strata::rpc
