#include "rpc/callers/audit_log.h"

#include <gtest/gtest.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/recording_logger.h"
#include "base/testing/sim_loop.h"

namespace strata::rpc {
namespace {

class AuditLogTest : public testing::Test {
 protected:
  AuditLogTest() { CHECK_OK(env_.MakeDirs("/logs")); }

  void Open(AuditOptions options = {}) {
    options.path = "/logs/audit.log";
    auto log =
        AuditLog::Open(options, &env_, world_.NewLoop("audit"), &logger_);
    CHECK_OK(log.status());
    log_ = *std::move(log);
  }
  void Add(int number) { log_->Add("\"n\":" + std::to_string(number), false); }
  void Settle() { world_.RunFor(std::chrono::seconds(2)); }

  // "1 2 lost=3 "
  std::string Read(const std::string& name = "audit.log") {
    std::istringstream text(*ReadFile(&env_, "/logs/" + name, 1 << 30));
    std::string summary;
    for (std::string line; std::getline(text, line);) {
      const auto json = nlohmann::json::parse(line, nullptr, false);
      summary += json.is_discarded()     ? "torn"
                 : json.contains("lost") ? "lost=" + json["lost"].dump()
                                         : json["n"].dump();
      summary += " ";
    }
    return summary;
  }

  SimWorld world_;
  FakeEnv env_;
  RecordingLogger logger_;
  std::unique_ptr<AuditLog> log_;
};

TEST_F(AuditLogTest, RotatesBetweenLinesAndKeepsTheNewestFiles) {
  Open({.max_bytes = 100, .max_backups = 2});  // two lines
  for (int i = 1; i <= 7; ++i) Add(i);
  log_.reset();
  EXPECT_EQ(Read("audit.2.log") + Read("audit.1.log") + Read(), "3 4 5 6 7 ");
  EXPECT_EQ(env_.List("/logs")->size(), 3u);
}

TEST_F(AuditLogTest, AFailedWriteLeavesNoPartAndIsReportedLater) {
  Open();
  Add(1);
  Settle();
  env_.Inject({.operation = DiskOperation::kWrite, .count = 1000, .bytes = 9});
  Add(2);
  Add(3);
  Settle();
  EXPECT_EQ(Read(), "1 ");
  EXPECT_EQ(log_->lost(), 2u);
  EXPECT_EQ(logger_.Count("records of the audit log were lost"), 1);
  env_.ClearFaults();
  Settle();
  Add(4);
  Settle();
  EXPECT_EQ(Read(), "1 lost=2 4 ");
  EXPECT_EQ(log_->written(), 2u);
}

TEST_F(AuditLogTest, AStalledDiskLosesOrdinaryRecordsFirst) {
  Open();
  const std::string large = R"("n":1,"pad":")" +
                            std::string(AuditLog::kMaxQueuedBytes / 5, 'x') +
                            '"';
  for (int i = 0; i < 5; ++i) log_->Add(large, /*important=*/false);
  log_->Add(large, /*important=*/true);
  EXPECT_EQ(log_->lost(), 3u);
  Settle();
  EXPECT_EQ(Read(), "lost=3 1 1 1 ");
}

TEST_F(AuditLogTest, FollowsAMoveAndEndsATornLine) {
  Open();
  Add(1);
  Settle();
  CHECK_OK(env_.Rename("/logs/audit.log", "/logs/moved"));
  CHECK_OK((*env_.Open("/logs/audit.log", OpenMode::kCreate))->WriteAt(0, "{"));
  Add(2);
  Settle();
  EXPECT_EQ(Read("moved") + Read(), "1 torn 2 ");
}

TEST_F(AuditLogTest, RefusesWhatItCannotUse) {
  for (const AuditOptions& options :
       {AuditOptions{.path = "/missing/audit.log"},
        AuditOptions{.path = "stdout"},
        AuditOptions{.path = "/logs/a", .max_bytes = 0},
        AuditOptions{.path = "/logs/a", .max_backups = 0}}) {
    EXPECT_FALSE(
        AuditLog::Open(options, &env_, world_.NewLoop("audit"), &logger_).ok());
  }
}

}  // namespace
}  // namespace strata::rpc
