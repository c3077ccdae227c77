#include "node/limits/callers/ledger.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "base/testing/sim_loop.h"
#include "node/limits/callers/account.h"
#include "rpc/callers/caller_metrics.h"

namespace strata::node {
namespace {

using std::chrono::milliseconds;

class LedgerTest : public testing::Test {
 protected:
  // Returns how many of the requests are served without waiting.
  int Send(const std::string& caller, int count, const Charge& charge = {}) {
    const auto account = ledger_.AccountOf(caller);
    int served = 0;
    for (int i = 0; i < count; ++i) {
      Verdict verdict = account->Begin(charge, clock_->Now());
      if (verdict.delay)
        verdict = account->Retry(charge, /*last=*/true, clock_->Now());
      served += verdict.refused ? 0 : 1;
    }
    return served;
  }

  void Pass(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      world_.RunFor(std::chrono::seconds(1));
      ledger_.Tick();
    }
  }

  SimWorld world_;
  const std::unique_ptr<SimLoop> clock_ = world_.NewLoop("clock");
  CallerLedger ledger_{clock_.get()};
};

TEST_F(LedgerTest, ARateAllowsOneSecondsWorth) {
  ledger_.SetLimits({{"user:a", {.requests_per_second = 10}}});
  EXPECT_EQ(Send("user:a", 30), 10);
  EXPECT_EQ(Send("user:a", 5, {.exempt = true}), 5);
  EXPECT_EQ(Send("user:b", 30), 30);
  world_.RunFor(milliseconds(350));
  EXPECT_EQ(Send("user:a", 30), 3);
  Pass(5);
  EXPECT_EQ(Send("user:a", 30), 10);
  ledger_.SetLimits({{"user:a", {.requests_per_second = 10, .leases = 1}}});
  EXPECT_EQ(Send("user:a", 30), 0);
  ledger_.SetLimits({});
  EXPECT_EQ(Send("user:a", 30), 30);
}

TEST_F(LedgerTest, AWriteLargerThanTheRateIsPaidForAfterwards) {
  ledger_.SetLimits({{"user:a", {.written_bytes_per_second = 100}}});
  EXPECT_EQ(Send("user:a", 2, {.bytes = 350, .lane = Lane::kWrite}), 1);
  EXPECT_EQ(Send("user:a", 2, {.bytes = 350}), 2);
  Pass(2);
  EXPECT_EQ(Send("user:a", 1, {.bytes = 10, .lane = Lane::kWrite}), 0);
  Pass(1);
  EXPECT_EQ(Send("user:a", 9, {.bytes = 10, .lane = Lane::kWrite}), 5);
}

TEST_F(LedgerTest, AListHoldsUpOnlyListsAndAGetEverything) {
  ledger_.SetLimits({{"user:a", {.read_bytes_per_second = 100}}});
  const Charge list = {.lane = Lane::kList};
  ledger_.AccountOf("user:a")->AddRead(list, 350, clock_->Now());
  Pass(2);
  EXPECT_EQ(Send("user:a", 1, list), 0);
  EXPECT_EQ(Send("user:a", 1) + Send("user:a", 1, {.lane = Lane::kWrite}), 2);
  Pass(1);
  EXPECT_EQ(Send("user:a", 5, {.lane = Lane::kList, .weight = 1}), 1);
  ledger_.AccountOf("user:a")->AddRead({}, 150, clock_->Now());
  EXPECT_EQ(Send("user:a", 1) + Send("user:a", 1, list), 0);
}

TEST_F(LedgerTest, OwnLimitsReplaceThoseOfEveryCaller) {
  ledger_.SetLimits(
      {{"*", {.requests_per_second = 2}},
       {"user:a", {.requests_per_second = 3, .report_only = true}}});
  EXPECT_EQ(Send("user:a", 10), 10);
  EXPECT_EQ(Send("user:b", 5), 2);
  EXPECT_EQ(Send("user:c", 4), 2);
  const std::vector<CallerUsage> usage = ledger_.Usage(1);
  ASSERT_EQ(usage.size(), 2u);
  EXPECT_EQ(usage[0].caller, "user:a");
  EXPECT_EQ(usage[0].over_limit, 7u);
  EXPECT_EQ(usage[0].refused, 0u);
  EXPECT_EQ(usage[1].caller, "others");
  EXPECT_EQ(usage[1].refused, 5u);
}

TEST_F(LedgerTest, GrantsInFlightCountAsLeases) {
  ledger_.SetLimits({{"user:a", {.leases = 3}}});
  ledger_.LeaseGranted(LeaseId(1), ledger_.AccountOf("user:a"));
  ledger_.LeaseGranted(LeaseId(1), ledger_.AccountOf("host:h"));
  EXPECT_EQ(ledger_.OwnerOf(LeaseId(1)), "user:a");
  const Charge grant = {.grants_lease = true, .weight = 1};
  EXPECT_EQ(Send("user:a", 5, grant), 2);
  ledger_.KeepLeases([](LeaseId) { return false; });
  EXPECT_EQ(Send("user:a", 5, grant), 1);
}

TEST_F(LedgerTest, ACallerThatHasSentMuchIsHeavyForAWhile) {
  const Charge write = {.bytes = 40, .weight = 1, .max_recent_bytes = 100};
  EXPECT_EQ(Send("user:a", 5, write), 2);
  EXPECT_EQ(Send("user:b", 1, write), 1);
  Pass(5);
  EXPECT_EQ(Send("user:a", 1, write), 0);
  Pass(5);
  EXPECT_EQ(Send("user:a", 1, write), 1);
}

TEST_F(LedgerTest, RatesCoverTheLastSeconds) {
  for (int i = 0; i < 20; ++i) {
    Send("user:a", 50);
    Pass(1);
  }
  EXPECT_NEAR(ledger_.Usage(1)[0].requests_per_second, 50, 0.01);
  Pass(10);
  EXPECT_EQ(ledger_.Usage(1)[0].requests_per_second, 0);
  EXPECT_EQ(ledger_.Usage(1)[0].requests, 1000u);
}

TEST_F(LedgerTest, CallersAreBoundedAndNoRequestIsLost) {
  ledger_.SetLimits({{"user:limited", {.requests_per_second = 1}}});
  ledger_.LeaseGranted(LeaseId(1), ledger_.AccountOf("a holder"));
  constexpr size_t kHosts = CallerLedger::kMaxCallers + 100;
  for (size_t i = 0; i < kHosts; ++i) Send("host:" + std::to_string(i), 1);
  EXPECT_EQ(ledger_.Usage(SIZE_MAX).size(), CallerLedger::kMaxCallers + 1);
  EXPECT_EQ(ledger_.AccountOf("host:new")->name(), "others");
  EXPECT_EQ(Send("user:limited", 2), 1);
  Pass(12);
  EXPECT_EQ(ledger_.AccountOf("host:new")->name(), "host:new");
  EXPECT_EQ(ledger_.Usage(1)[0].leases, 1u);
  EXPECT_EQ(ledger_.Usage(0)[0].requests, kHosts + 2);
}

TEST_F(LedgerTest, MetricsAreBoundedAndOthersNeverFall) {
  rpc::CallerMetrics metrics(&ledger_, nullptr);
  const auto has = [&](const std::string& caller, int requests) {
    return metrics.Text().find("strata_caller_requests_total{caller=\"" +
                               caller + "\"} " + std::to_string(requests) +
                               "\n") != std::string::npos;
  };
  EXPECT_TRUE(has("others", 0));
  for (int i = 0; i < 30; ++i) Send("host:" + std::to_string(i), 10);
  EXPECT_TRUE(has("others", 0));
  const auto lines = std::ranges::count(metrics.Text(), '\n');
  Send("user:a\n\"", 5);
  Send("user:b", 2);
  EXPECT_TRUE(has("others", 7));
  Send("user:a\n\"", 100);
  Send("user:b", 1);
  EXPECT_TRUE(has("others", 8));
  EXPECT_TRUE(has(R"(user:a\\x0a\")", 105));
  EXPECT_EQ(std::ranges::count(metrics.Text(), '\n'), lines);
}

}  // namespace
}  // namespace strata::node
