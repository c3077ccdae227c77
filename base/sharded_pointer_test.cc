#include "base/sharded_pointer.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace strata {
namespace {

TEST(ShardedPointerTest, TheCopiesOfAThreadHoldOneReference) {
  ShardedPointer<int> pointer;
  EXPECT_EQ(pointer.Share(), nullptr);
  const auto object = std::make_shared<int>(7);
  pointer.Exchange(object);
  std::vector copies = {pointer.Share(), pointer.Share(), pointer.Share()};
  EXPECT_EQ(copies.back(), object);
  EXPECT_EQ(pointer.Exchange(nullptr), object);
  EXPECT_EQ(object.use_count(), 2);
  copies.clear();
  EXPECT_EQ(object.use_count(), 1);
}

// With more threads than shards.
TEST(ShardedPointerTest, CopiesOutliveAnExchangeAndLeakNothing) {
  constexpr int kLast = 200;
  std::vector<std::weak_ptr<int>> objects;
  {
    AtomicShardedPointer<int> pointer;
    pointer.Exchange(std::make_shared<int>(0));
    std::vector<std::jthread> readers(ThreadShards::kShards + 8);
    for (std::jthread& reader : readers) {
      reader = std::jthread([&pointer] {
        for (auto seen = pointer.Share(); *seen < kLast;
             seen = pointer.Share()) {
          std::this_thread::yield();
          EXPECT_LE(*seen, *pointer.Share());
        }
      });
    }
    for (int i = 1; i <= kLast; ++i) {
      const auto next = std::make_shared<int>(i);
      objects.emplace_back(next);
      pointer.Exchange(next);
      std::this_thread::yield();
    }
  }
  for (const auto& object : objects) EXPECT_TRUE(object.expired());
}

}  // namespace
}  // namespace strata
