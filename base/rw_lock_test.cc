#include "base/rw_lock.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

namespace strata {
namespace {

// More threads than shards, and holders that yield, so that waiters sleep.
TEST(RwLockTest, WritersExcludeAllOthers) {
  constexpr int kThreads = ThreadShards::kShards + 8;
  RwLock lock;
  int begun = 0;
  int ended = 0;
  const auto work = [&] {
    for (int i = 0; i < 1000; ++i) {
      if (i % 10 == 0) {
        const WriterLock alone(&lock);
        ++begun;
        if (i % 200 == 0) std::this_thread::yield();
        ++ended;
      }
      const ReaderLock shared(&lock);
      const int seen = begun;
      if (i % 201 == 0) std::this_thread::yield();
      ASSERT_EQ(seen, ended);
    }
  };
  std::vector<std::jthread> threads(kThreads);
  for (std::jthread& thread : threads) thread = std::jthread(work);
  threads.clear();
  EXPECT_EQ(ended, 100 * kThreads);
}

}  // namespace
}  // namespace strata
