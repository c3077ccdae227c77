#include "rpc/monitor/sent_status.h"

#include <gtest/gtest.h>

#include "engine/errors.h"
#include "node/common/errors.h"

namespace strata::rpc {
namespace {

TEST(SentStatusTest, SomeAreUnknownOnTheWire) {
  for (const Status& error :
       {errors::TooManyRequests(), errors::NotEnoughStarted()}) {
    EXPECT_EQ(AsSent(error, Level::V3_4()),
              Status(Code::kUnknown, error.message()));
    EXPECT_EQ(AsSent(error, Level::V3_6()),
              Status(Code::kUnknown, error.message()));
  }
}

TEST(SentStatusTest, SomeDependOnTheLevel) {
  for (const Status& error :
       {errors::NotSupportedForLearner(), errors::NotCapable(),
        errors::ClusterVersionNotFound()}) {
    EXPECT_EQ(AsSent(error, Level::V3_5()), UnavailableError(error.message()));
    EXPECT_EQ(AsSent(error, Level::V3_6()),
              FailedPreconditionError(error.message()));
  }
}

TEST(SentStatusTest, TheRestIsSentAsItIs) {
  for (const Status& status :
       {Status::Ok(), errors::LeaseNotFound(), errors::NoSpace(),
        errors::NoLeader(), errors::LearnerNotReady()}) {
    EXPECT_EQ(AsSent(status, Level::V3_4()), status);
  }
}

}  // namespace
}  // namespace strata::rpc
