#include "node/cluster/members/publisher.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "base/limits.h"
#include "node/common/errors.h"
#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

class PublisherTest : public testing::Test {
 protected:
  void Start() {
    publisher_.HoldRequests();
    member_.loop->Post([this] { publisher_.Publish(); });
  }
  void Request() {
    publisher_.Await(
        [this](const Status& status) { verdicts_.push_back(status); });
  }
  void Run(int ms) { member_.sim.RunFor(std::chrono::milliseconds(ms)); }

  FakeMember member_;
  Publisher publisher_{member_.context.get(), member_.consensus.get()};
  std::vector<Status> verdicts_;
};

TEST_F(PublisherTest, PublishesAsSoonAsThereIsALeader) {
  member_.consensus->leader_id = MemberId();
  Start();
  Request();
  Run(1'025);
  EXPECT_TRUE(member_.consensus->requests.empty());
  EXPECT_TRUE(verdicts_.empty());
  member_.consensus->leader_id = MemberId(2);
  Run(20);
  EXPECT_EQ(verdicts_, std::vector{Status::Ok()});
  EXPECT_EQ(member_.context->cluster.Find(MemberId(1))->name,
            member_.context->options.name);
  Run(5'000);
  EXPECT_EQ(member_.consensus->requests.size(), 1u);
  publisher_.HoldRequests();  // as after a restart
  EXPECT_FALSE(publisher_.holding());
}

TEST_F(PublisherTest, HeldRequestsAreBoundedInTimeAndNumber) {
  member_.consensus->refusal = errors::TimedOut();
  Start();
  for (size_t i = 0; i <= limits::kMaxPendingReads; ++i) Request();
  EXPECT_EQ(verdicts_, std::vector{errors::TooManyRequests()});
  Run(7'100);
  EXPECT_EQ(verdicts_.size(), limits::kMaxPendingReads + 1);
  EXPECT_EQ(verdicts_.back(), errors::TimedOut());
  EXPECT_TRUE(publisher_.holding());
}

TEST_F(PublisherTest, ARefusalReleasesRequestsAndIsRetried) {
  member_.consensus->refusal = errors::NoSpace();
  Start();
  Request();
  Run(20);
  EXPECT_EQ(verdicts_, std::vector{Status::Ok()});
  member_.consensus->refusal = Status::Ok();
  Run(3'000);
  EXPECT_EQ(member_.context->cluster.Find(MemberId(1))->name,
            member_.context->options.name);
}

}  // namespace
}  // namespace strata::node
