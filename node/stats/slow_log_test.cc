#include "node/stats/slow_log.h"

#include <gtest/gtest.h>

#include <chrono>

#include "base/testing/recording_logger.h"
#include "base/testing/sim_loop.h"
#include "node/stats/describe_request.h"

namespace strata::node {
namespace {

using std::chrono::milliseconds;

TEST(SlowLogTest, SaysWhatTookLong) {
  SimWorld world;
  const auto loop = world.NewLoop("loop");
  RecordingLogger logger;
  SlowLog log(milliseconds(100), loop.get(), &logger);
  EXPECT_FALSE(log.IsSlow(milliseconds(100)));
  EXPECT_TRUE(log.IsSlow(milliseconds(101)));
  log.ApplyTook(milliseconds(101), "read-only range ", Status::Ok(),
                [] { return std::string("key:\"a\" "); });
  EXPECT_EQ(logger.lines().back(),
            "apply request took too long took=101ms expected-duration=100ms "
            "prefix=read-only range  request=key:\"a\"  error= "
            "lines-left-out=0");
  log.RequestTook(milliseconds(1500),
                  {{"waited", milliseconds(1)}, {"applied", milliseconds(2)}},
                  [] { return std::string("r"); });
  EXPECT_EQ(logger.lines().back(),
            "slow request duration=1.5s request=r steps=waited 1ms; applied "
            "2ms lines-left-out=0");
  EXPECT_EQ(log.slow_applies(), 1U);
}

TEST(SlowLogTest, ACallThatWaitedForAnElectionIsNoWarning) {
  SimWorld world;
  const auto loop = world.NewLoop("loop");
  RecordingLogger warnings(LogLevel::kWarn);
  SlowLog log(milliseconds(100), loop.get(), &warnings);
  log.LeaderChanged();
  world.RunFor(milliseconds(500));
  log.CallTook(milliseconds(600), "/a", 0, 0, Status::Ok());
  EXPECT_EQ(warnings.Count(), 0);
  log.CallTook(milliseconds(400), "/a", 0, 0, Status::Ok());
  EXPECT_EQ(warnings.Count(), 1);
}

TEST(SlowLogTest, TenLinesASecond) {
  SimWorld world;
  const auto loop = world.NewLoop("loop");
  RecordingLogger logger;
  SlowLog log(milliseconds(1), loop.get(), &logger);
  const auto tell = [&] {
    log.ApplyTook(milliseconds(2), "", Status::Ok(), [] { return "x"; });
  };
  for (int i = 0; i < 25; ++i) tell();
  EXPECT_EQ(logger.Count(), 10);
  EXPECT_EQ(log.slow_applies(), 25U);
  world.RunFor(std::chrono::seconds(2));
  tell();
  EXPECT_EQ(logger.Count(), 11);
  EXPECT_TRUE(logger.lines().back().ends_with("lines-left-out=15"));
}

TEST(SlowLogTest, NothingIsSlow) {
  SimWorld world;
  const auto loop = world.NewLoop("loop");
  SlowLog log(Duration::zero(), loop.get(), Logger::Null());
  EXPECT_FALSE(log.IsSlow(std::chrono::hours(1)));
}

TEST(DescribeRequestTest, NeverTheValues) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_header()->set_id(7);
  request.mutable_put()->set_key("a\xff");
  request.mutable_put()->set_value("secret");
  EXPECT_EQ(DescribeRequest(request),
            "header:<ID:7 > put:<key:\"a\\xff\" value_size:6 >");
  request.Clear();
  for (int i = 0; i < 100; ++i) {
    request.mutable_txn()->add_success()->mutable_request_put()->set_key("k");
  }
  const std::string text = DescribeRequest(request);
  EXPECT_LT(text.size(), 500U);
  EXPECT_NE(text.find("92 more"), std::string::npos) << text;
  request.Clear();
  request.mutable_delete_range()->set_key(std::string(5000, 'x'));
  EXPECT_LT(DescribeRequest(request).size(), 1100U);
}

}  // namespace
}  // namespace strata::node
