#include "engine/arena.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

namespace strata::engine {
namespace {

constexpr size_t kMiB = 1 << 20;

TEST(ArenaTest, TheNextArenaGetsTheBlocksOfTheLast) {
  const auto spares = std::make_shared<SpareBlocks>();
  Arena next(spares);
  {
    Arena last(spares);
    *last.Allocate(kMiB + 30) = 'x';
  }
  EXPECT_EQ(*next.Allocate(kMiB + 31), 'x');
  EXPECT_EQ(spares->Take(kMiB).bytes(), 0u);
}

TEST(ArenaTest, OnlyALargeArenaTakesHugePages) {
  const auto takes_huge_page = [](size_t item_bytes, size_t items) {
    const auto spares = std::make_shared<SpareBlocks>();
    {
      Arena arena(spares);
      for (size_t i = 0; i < items; ++i)
        arena.Copy(std::string(item_bytes, 'x'));
    }
    return spares->Take(kHugePageBytes).data() != nullptr;
  };
  EXPECT_FALSE(takes_huge_page(100, 8'000));
  EXPECT_TRUE(takes_huge_page(100, 80'000));
  EXPECT_TRUE(takes_huge_page(32 << 10, 200));
}

TEST(ArenaTest, SpareBlocksAreBounded) {
  const auto spares = std::make_shared<SpareBlocks>();
  {
    Arena large(spares);
    for (int i = 0; i < 30; ++i) large.Allocate(kMiB);
  }
  for (int i = 0; i < 20; ++i) EXPECT_EQ(spares->Take(kMiB).bytes(), kMiB);
  EXPECT_EQ(spares->Take(kMiB).bytes(), 0u);
  Arena(spares).Allocate(kMiB);
  Arena(spares).Allocate(1);
  EXPECT_EQ(spares->Take(kMiB).bytes(), 0u);
}

}  // namespace
}  // namespace strata::engine
