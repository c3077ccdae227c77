#include "node/limits/load/budget.h"

#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <memory>

namespace strata::node {
namespace {

using std::chrono::seconds;

constexpr uint64_t kMiB = 1 << 20;

class BudgetTest : public testing::Test {
 protected:
  std::shared_ptr<ConnectionBudget> Connect() {
    return std::make_shared<ConnectionBudget>(budget_);
  }

  const std::shared_ptr<Budget> budget_ = std::make_shared<Budget>(32 * kMiB);
};

TEST_F(BudgetTest, OneResponseMayTakeThreeQuarters) {
  {
    CallBudget call(Connect());
    EXPECT_TRUE(call.Reserve(24 * kMiB).ok());
    const Status refused = call.Reserve(24 * kMiB + 1);
    EXPECT_EQ(refused.code(), Code::kResourceExhausted);
    EXPECT_NE(refused, OutOfMemoryError()) << "a retry cannot help";
    EXPECT_EQ(CallBudget(Connect()).Reserve(4 * kMiB), OutOfMemoryError());
    EXPECT_EQ(budget_->used(), 24 * kMiB);
    call.Settle(kMiB);
    EXPECT_EQ(budget_->used(), kMiB);
  }
  EXPECT_EQ(budget_->used(), 0U);
}

TEST_F(BudgetTest, AConnectionPastItsShareWaitsAndOthersDoNot) {
  const auto account = Connect();
  CallBudget first(account);
  ASSERT_TRUE(first.Reserve(9 * kMiB).ok());
  EXPECT_TRUE(first.WithinShare());
  EXPECT_FALSE(CallBudget(account).WithinShare());
  EXPECT_TRUE(CallBudget(Connect()).WithinShare());
  EXPECT_TRUE(account->Take(100 << 10)) << "its requests are counted apart";
}

TEST_F(BudgetTest, SmallCallsFitWhateverOthersHold) {
  std::deque<CallBudget> held;
  for (uint64_t bytes = 16 * kMiB; bytes > (64 << 10); bytes /= 2) {
    while (held.emplace_back(Connect()).Reserve(bytes).ok()) {
    }
  }
  EXPECT_LE(budget_->used(), budget_->limit());
  EXPECT_TRUE(CallBudget(Connect()).Reserve(60 << 10).ok());
  while (held.emplace_back(Connect()).Reserve(32 << 10).ok()) {
  }
  EXPECT_TRUE(Connect()->Take(8 << 10));
}

TEST_F(BudgetTest, AnAppliedWriteMayOverdraw) {
  CallBudget other(Connect());
  ASSERT_TRUE(other.Reserve(24 * kMiB).ok());
  CallBudget write(Connect());
  write.MarkApplied();
  EXPECT_TRUE(write.Reserve(20 * kMiB).ok());
  EXPECT_FALSE(write.Reserve(25 * kMiB).ok());
}

TEST_F(BudgetTest, NoResponseIsLargerThanAMessageCanBe) {
  CallBudget call(
      std::make_shared<ConnectionBudget>(std::make_shared<Budget>(0)));
  EXPECT_TRUE(call.Reserve(2047 * kMiB).ok());
  EXPECT_EQ(call.Reserve(2048 * kMiB).code(), Code::kResourceExhausted);
}

TEST_F(BudgetTest, AStalledClientIsClosedSoonerWhenMemoryIsShort) {
  StallGuard guard;
  const auto must_close = [&](int at) {
    return guard.MustClose(seconds(at), seconds(60), budget_.get());
  };
  EXPECT_FALSE(must_close(0));
  EXPECT_FALSE(must_close(59));
  guard.Sent(100);  // a trickle is not progress
  EXPECT_TRUE(must_close(60));
  guard.Sent(StallGuard::kProgressBytes);
  CallBudget call(Connect());
  ASSERT_TRUE(call.Reserve(9 * kMiB).ok());
  EXPECT_FALSE(must_close(61));
  EXPECT_FALSE(must_close(65));
  EXPECT_TRUE(must_close(66));
}

}  // namespace
}  // namespace strata::node
