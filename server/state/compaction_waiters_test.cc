#include "server/state/compaction_waiters.h"

#include <gtest/gtest.h>

#include <vector>

namespace strata::server {
namespace {

TEST(CompactionWaitersTest, WaitsForItsRevisionOrALaterOne) {
  CompactionWaiters waiters;
  std::vector<int> done;
  for (const int revision : {0, 3, 5}) {
    waiters.Wait(Revision(revision),
                 [&, revision] { done.push_back(revision); });
  }
  EXPECT_EQ(done, std::vector<int>{});
  waiters.Finished(Revision(0));
  EXPECT_EQ(done, std::vector{0});
  waiters.Finished(Revision(4));
  EXPECT_EQ(done, (std::vector{0, 3}));
  waiters.Wait(Revision(2), [&] { done.push_back(2); });
  EXPECT_EQ(done, (std::vector{0, 3, 2}));
}

}  // namespace
}  // namespace strata::server
