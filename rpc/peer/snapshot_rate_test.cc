#include "rpc/peer/snapshot_rate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <vector>

namespace strata::rpc::peer {
namespace {

// A leader that logs an entry every millisecond, and a link of 1000 MiB/s.
class SnapshotRateTest : public testing::Test {
 protected:
  // Milliseconds that a write takes at a rate in MiB/s. Null: no writes.
  using Latency = std::function<double(double rate)>;
  struct Outcome {
    double rate = 0;  // the mean, in MiB/s
    double p99 = 0;   // in milliseconds
  };
  static constexpr double kMiB = 1 << 20;

  Outcome Run(int seconds, const Latency& latency) {
    const double before = sent_;
    std::vector<double> took = {0};
    for (const int end = now_ + 1000 * seconds; now_ < end;) {
      ++now_;
      const double rate = std::min(Limit(), 1000.0);
      sent_ += rate * kMiB / 1000;
      if (latency != nullptr) {
        took.push_back(latency(rate));
        due_.push_back(now_ + took.back());
      }
      for (; !due_.empty() && due_.front() <= now_; due_.pop_front())
        ++applied_;
      if (now_ % 5 != 0) continue;
      rate_.Sample(std::chrono::milliseconds(now_),
                   LogIndex(applied_ + due_.size()), LogIndex(applied_),
                   static_cast<uint64_t>(sent_));
    }
    std::sort(took.begin(), took.end());
    return {(sent_ - before) / kMiB / seconds, took[took.size() * 99 / 100]};
  }
  double Limit() const {
    return static_cast<double>(rate_.bytes_per_second()) / kMiB;
  }
  // A disk whose queue grows beyond `capacity`.
  static Latency Saturates(double capacity, double base = 4) {
    return [=](double rate) {
      return base + 100 * std::max(0.0, rate / capacity - 1);
    };
  }

  int now_ = 0;
  double sent_ = 0;
  uint64_t applied_ = 0;
  std::deque<double> due_;
  SnapshotRate rate_{Time()};
};

TEST_F(SnapshotRateTest, AnIdleClusterUsesTheWholeLinkWithinTwoSeconds) {
  Run(2, nullptr);
  EXPECT_GT(Run(10, nullptr).rate, 999);
  EXPECT_LE(Limit(), 2001);
}

TEST_F(SnapshotRateTest, WritesThatStayFastDoNotSlowIt) {
  Run(2, Saturates(5000));
  EXPECT_GT(Run(10, Saturates(5000)).rate, 999);
}

TEST_F(SnapshotRateTest, ABusyClusterKeepsItsLatencyAndMostOfTheCapacity) {
  const Outcome outcome = Run(60, Saturates(100));
  EXPECT_LT(outcome.p99, 30);
  EXPECT_GT(outcome.rate, 80);
}

TEST_F(SnapshotRateTest, FollowsALoadThatComesAndGoes) {
  Run(5, nullptr);
  Run(4, Saturates(100));
  EXPECT_LT(Run(20, Saturates(100)).p99, 30);
  Run(4, nullptr);
  EXPECT_GT(Run(5, nullptr).rate, 999);
}

TEST_F(SnapshotRateTest, ADistantQuorumIsNoReasonToBeSlow) {
  const Outcome outcome = Run(60, Saturates(200, /*base=*/70));
  EXPECT_LT(outcome.p99, 125);
  EXPECT_GT(outcome.rate, 150);
}

TEST_F(SnapshotRateTest, AnOverloadedClusterStillSends) {
  Run(1, Saturates(100));
  Run(3, [](double) { return 300; });
  EXPECT_EQ(rate_.bytes_per_second(), SnapshotRate::kLeastBytesPerSecond);
}

TEST_F(SnapshotRateTest, AQuorumThatWaitsForTheReceiverGetsFullSpeed) {
  const Latency never = [](double) { return 1e9; };
  Run(7, never);
  EXPECT_GT(Run(5, never).rate, 999);
}

}  // namespace
}  // namespace strata::rpc::peer
