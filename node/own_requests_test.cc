#include "node/own_requests.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

class OwnRequestsTest : public testing::Test {
 protected:
  Status Compact() {
    std::optional<Status> answer;
    requests_.Compact(Revision(5),
                      [&answer](const Status& done) { answer = done; });
    return answer.value_or(UnavailableError("no answer"));
  }

  FakeMember member_;
  Alarms alarms_;
  std::unique_ptr<Auth> auth_ =
      Auth::New(Level::V3_5(), member_.context->options, member_.context->world)
          .value();
  OwnRequests requests_{member_.context.get(), member_.consensus.get(),
                        &alarms_, auth_.get()};
};

TEST_F(OwnRequestsTest, OnlyThisLeaderEndsALease) {
  requests_.RevokeLease(LeaseId(3), [](const Status&) {});
  ASSERT_EQ(member_.consensus->requests.size(), 1u);
  EXPECT_EQ(member_.consensus->requests[0].lease_revoke().id(), 3);
  EXPECT_EQ(member_.consensus->terms[0], Term(FakeMember::kTerm));
}

TEST_F(OwnRequestsTest, TheLeaderCompacts) {
  EXPECT_EQ(Compact(), Status::Ok());
  member_.context->reign = 0;
  EXPECT_EQ(Compact(), errors::NotLeader());
  member_.consensus->is_alone = true;
  EXPECT_EQ(Compact(), Status::Ok());
  EXPECT_EQ(member_.consensus->requests.size(), 2u);
}

}  // namespace
}  // namespace strata::node
