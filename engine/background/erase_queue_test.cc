#include "engine/background/erase_queue.h"

#include <gtest/gtest.h>

namespace strata::engine {
namespace {

TEST(EraseQueueTest, GivesAllInOrderAndABucketAtMost) {
  constexpr int64_t kChanges = 3 * EraseQueue::kBucketRevisions + 5;
  EraseQueue queue;
  for (int stage = 0; stage < 2; ++stage) {
    EXPECT_TRUE(queue.Front().empty());
    for (int64_t i = 0; i < kChanges; ++i)
      queue.Add({Revision(i * 7919 % kChanges)});
    int64_t next = 0;
    while (queue.size() > 0) {
      const auto front = queue.Front();
      ASSERT_FALSE(front.empty());
      ASSERT_LE(std::ssize(front), EraseQueue::kBucketRevisions);
      const size_t count = std::min<size_t>(front.size(), 500);
      for (const RemovedChange& change : front.first(count)) {
        ASSERT_EQ(change.main, Revision(next++));
      }
      queue.Pop(count);
    }
    EXPECT_EQ(next, kChanges);
  }
}

}  // namespace
}  // namespace strata::engine
