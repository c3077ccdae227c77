#include "node/state/compaction_waiters.h"

#include <gtest/gtest.h>

#include <vector>

namespace strata::node {
namespace {

TEST(CompactionWaitersTest, WaitsForItsRevisionOrALaterOne) {
  CompactionWaiters waiters;
  std::vector<int> done;
  for (const int revision : {0, 3, 5}) {
    waiters.Wait(Revision(revision),
                 [&, revision](const Status&) { done.push_back(revision); });
  }
  EXPECT_EQ(done, std::vector<int>{});
  waiters.Finished(Revision(0));
  EXPECT_EQ(done, std::vector{0});
  waiters.Finished(Revision(4));
  EXPECT_EQ(done, (std::vector{0, 3}));
  waiters.Wait(Revision(2), [&](const Status&) { done.push_back(2); });
  EXPECT_EQ(done, (std::vector{0, 3, 2}));
}

TEST(CompactionWaitersTest, GivingUpFailsAllThatWouldWait) {
  CompactionWaiters waiters;
  std::vector<Code> codes;
  const auto note = [&](const Status& done) { codes.push_back(done.code()); };
  waiters.Finished(Revision(2));
  waiters.Wait(Revision(3), note);
  waiters.GiveUp(UnavailableError("stopped"));
  waiters.Wait(Revision(4), note);
  waiters.Wait(Revision(2), note);
  EXPECT_EQ(codes,
            (std::vector{Code::kUnavailable, Code::kUnavailable, Code::kOk}));
}

}  // namespace
}  // namespace strata::node
