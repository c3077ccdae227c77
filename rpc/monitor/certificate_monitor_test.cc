#include "rpc/monitor/certificate_monitor.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"

namespace strata::rpc {
namespace {

class ExpiryLog : public Logger {
 public:
  bool Enabled(LogLevel) const override { return true; }
  void Log(LogLevel, std::string_view message,
           std::initializer_list<LogField>) override {
    lines_.emplace_back(message);
  }
  std::vector<std::string> Take() { return std::exchange(lines_, {}); }

 private:
  std::vector<std::string> lines_;
};

class CertificateMonitorTest : public testing::Test {
 protected:
  using Lines = std::vector<std::string>;

  // Starts to monitor a certificate that expires after `left`.
  void Monitor(Duration left) {
    const Duration age = std::chrono::days(365) - left;
    TlsOptions options;
    CHECK_OK(UseSelfSigned(&env_, "/tls", {"localhost"}, /*years=*/1,
                           loop_->WallNow() - age / std::chrono::nanoseconds(1),
                           Logger::Null(), &options));
    context_ = TlsContext::Make(options, &env_, Logger::Null()).value();
    monitor_.emplace(loop_.get(),
                     std::vector<TlsContext*>{context_.get(), nullptr}, &log_);
  }
  Lines LinesWithin(Duration time) {
    world_.RunFor(time);
    return log_.Take();
  }

  FakeEnv env_;
  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("monitor");
  ExpiryLog log_;
  std::unique_ptr<TlsContext> context_;
  std::optional<CertificateMonitor> monitor_;
};

TEST_F(CertificateMonitorTest, WarnsDailyFromThreeWeeksBefore) {
  const Lines soon = {"certificate expires soon; renew it"};
  Monitor(std::chrono::days(21) + std::chrono::minutes(10));
  EXPECT_EQ(LinesWithin(std::chrono::minutes(9)), Lines());
  EXPECT_EQ(LinesWithin(std::chrono::hours(24)), soon);
  EXPECT_EQ(LinesWithin(std::chrono::minutes(2)), soon);
}

TEST_F(CertificateMonitorTest, WarnsAgainOnExpiry) {
  Monitor(std::chrono::minutes(10));
  EXPECT_EQ(log_.Take(), Lines{"certificate expires soon; renew it"});
  EXPECT_EQ(LinesWithin(std::chrono::minutes(11)),
            Lines{"certificate has expired; renew it"});
  monitor_.reset();
  EXPECT_EQ(LinesWithin(std::chrono::days(2)), Lines());
}

}  // namespace
}  // namespace strata::rpc
