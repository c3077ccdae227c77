#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <initializer_list>
#include <string>

#include "base/testing/recording_logger.h"
#include "strata/logger.h"
#include "tests/replication/shared_log/fixture.h"

// What an instance reports when its log is lost, or the plug-in fails.
namespace strata {
namespace {

TEST_F(SharedLogTest, AnInstanceThatLostTheLogServesNothing) {
  DbOptions options = Options();
  options.local_reads = true;
  const Instance a = Open("a", options);
  const MemoryLog::Content backup = log_->content();
  CHECK_OK(a->Put("k", "lost"));
  const auto watch = a->Watch({.range = {.key = "k"}}).value();
  auto waiting = std::async(std::launch::async, [&] {
    return watch->Next(std::chrono::hours(1)).status();
  });
  log_->Restore(backup);
  const auto lost = [](const Status& status) {
    return Fails(status, Code::kFailedPrecondition, "is not a copy");
  };
  EXPECT_TRUE(lost(waiting.get()));
  EXPECT_TRUE(lost(a->Get("k").status()));
  EXPECT_TRUE(lost(a->NewLocalView().status()));
  EXPECT_TRUE(lost(a->Watch({.range = {.key = "k"}}).status()));
  EXPECT_TRUE(lost(a->Snapshot("backup")));
  // An outage does not make the copy valid again.
  a.link->Set(Fault::kDown);
  EXPECT_TRUE(Eventually(
      [&] { return a->Put("k", "v").status().code() == Code::kUnavailable; }));
  EXPECT_TRUE(lost(a->Get("k").status()));
}

TEST_F(SharedLogTest, RepeatedErrorsAreLoggedAtABoundedRate) {
  RecordingLogger logger(LogLevel::kError);
  DbOptions options = Options();
  options.logger = &logger;
  const Instance a = Open("a", options);
  a.link->Set(Fault::kReadOnly);
  const auto start = std::chrono::steady_clock::now();
  for (int i = 0; i < 200; ++i) ASSERT_FALSE(a->Put("k", "v").ok());
  const auto elapsed = std::chrono::steady_clock::now() - start;
  EXPECT_GE(logger.Count("cannot append"), 1);
  EXPECT_LE(logger.Count("cannot append"),
            1 + elapsed / std::chrono::seconds(10));
}

TEST_F(SharedLogTest, AnErrorOfIsLeaderIsLogged) {
  RecordingLogger logger(LogLevel::kError);
  DbOptions options = Options();
  options.logger = &logger;
  const Instance a = Open("a", options);
  a.link->Set(Fault::kNoElection);
  EXPECT_TRUE(Eventually([&] { return logger.Count("no lease expires") > 0; }));
  EXPECT_EQ(a->Put("k", "v").status(), Status::Ok());
}

TEST_F(SharedLogTest, ShortLivedProgramsTrimTheLog) {
  DbOptions options = Options();
  options.replication_snapshot_bytes = 64 << 10;
  for (int run = 0; run < 20; ++run) {
    CHECK_OK(Open("a", options)->Put("k", std::string(20'000, 'v')));
  }
  const MemoryLog::Content content = log_->content();
  // The store doubles between snapshots, and the log keeps two such intervals.
  EXPECT_GT(content.trimmed, content.entries.size() / 4);
}

}  // namespace
}  // namespace strata
