#include <google/protobuf/arena.h>
#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "node/limits/load/budget.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/diff_call.h"
#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

class KvDiffTest : public testing::Test {
 protected:
  void PutKeys(int count, size_t value_bytes) {
    const std::vector<UnaryMethod> methods = member_.services()->Methods();
    for (int i = 0; i < count; ++i) {
      etcdserverpb::PutRequest put;
      put.set_key("k" + std::to_string(1000 + i));
      put.set_value(std::string(value_bytes, 'v'));
      ASSERT_TRUE(
          CallUnary(methods, "/etcdserverpb.KV/Put", put.SerializeAsString())
              .ok());
    }
  }
  StatusOr<std::string> Call(const std::string& request,
                             node::CallBudget* budget = nullptr) {
    google::protobuf::Arena arena;
    const auto answered =
        std::make_shared<std::promise<StatusOr<std::string>>>();
    for (const UnaryMethod& method : member_.services()->OwnMethods()) {
      if (method.path != kDiffMethod) continue;
      method.call({.budget = budget}, request, &arena,
                  [answered](StatusOr<std::string> answer) {
                    answered->set_value(std::move(answer));
                  });
    }
    return answered->get_future().get();
  }

  const std::shared_ptr<node::Budget> budget_ =
      std::make_shared<node::Budget>(256 << 10);
  const std::shared_ptr<node::ConnectionBudget> account_ =
      std::make_shared<node::ConnectionBudget>(budget_);
  TestMember member_{Level::V3_5()};
};

TEST_F(KvDiffTest, PagesFitASmallBudget) {
  PutKeys(50, 10'000);
  size_t rows = 0;
  for (std::string key = "k"; !key.empty();) {
    node::CallBudget call(account_);
    const StatusOr<std::string> page =
        Call(DiffCall{.key = key, .range_end = "l"}.Encode(), &call);
    ASSERT_EQ(page.status(), Status::Ok());
    EXPECT_GE(budget_->used(), page->size());
    const DiffReply reply = DiffReply::Decode(*page).value();
    rows += reply.rows.size();
    key = reply.resume;
  }
  EXPECT_EQ(rows, 50);
  EXPECT_EQ(budget_->used(), 0);
}

TEST_F(KvDiffTest, AKeyThatExceedsTheBudgetIsRefused) {
  PutKeys(1, 500'000);
  node::CallBudget call(account_);
  EXPECT_EQ(Call(DiffCall{.key = "k1000"}.Encode(), &call).status().code(),
            Code::kResourceExhausted);
}

TEST_F(KvDiffTest, ALongPageRunsOnThePoolAndCanBeCanceled) {
  PutKeys(100, 1);
  node::CallBudget call(nullptr);
  call.Cancel();
  const auto code = [&](std::string_view end) {
    const DiffCall request = {.key = "k", .range_end = end};
    return Call(request.Encode(), &call).status().code();
  };
  EXPECT_EQ(code("k1002"), Code::kOk);
  EXPECT_EQ(code("l"), Code::kCanceled);
}

TEST_F(KvDiffTest, RefusesABadRequest) {
  EXPECT_EQ(Call("\x0a\x7f").status().code(), Code::kInvalidArgument);
  EXPECT_EQ(Call("").status().reason(), Reason::kEmptyKey);
  EXPECT_EQ(Call(DiffCall{.key = "k", .from = Revision(INT64_MAX)}.Encode())
                .status()
                .code(),
            Code::kOutOfRange);
}

}  // namespace
}  // namespace strata::rpc
