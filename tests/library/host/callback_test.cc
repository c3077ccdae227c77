// A program's callbacks allocate and throw as its other code does.
#include <atomic>
#include <filesystem>
#include <memory>
#include <new>
#include <stdexcept>
#include <string>

#include "base/testing/fake_env.h"
#include "gtest/gtest.h"
#include "strata/client.h"
#include "strata/db.h"
#include "strata/member.h"
#include "tests/library/host/process.h"

namespace strata::host_test {
namespace {

// Inside a fault domain, the first would never return, and the second would
// stop the store.
void Misbehave() {
  EXPECT_THROW(operator delete(operator new(size_t{1} << 60)), std::bad_alloc);
  throw std::runtime_error("the user pressed Cancel");
}

class MisbehavingLogger final : public Logger {
 public:
  bool Enabled(LogLevel) const override { return true; }
  void Log(LogLevel, std::string_view,
           std::initializer_list<LogField>) override {
    ++lines;
    Misbehave();
  }
  std::atomic<int> lines = 0;
};

TEST(CallbackTest, ALoggerLosesOnlyItsLine) {
  MisbehavingLogger logger;
  const auto db = Db::Open("", {.logger = &logger, .in_memory = true}).value();
  EXPECT_GT(logger.lines, 0);
  EXPECT_EQ(db->Put("k", "v").status(), Status::Ok());
  EXPECT_EQ(db->Close(), Status::Ok());
}

TEST(CallbackTest, ShrinkReturnsTheExceptionAndTheStoreContinues) {
  const auto db = Db::Open("", {.in_memory = true}).value();
  for (int i = 0; i < 3000; ++i)
    ASSERT_TRUE(db->Put("k", std::string(3000, 'v')).ok());
  const auto shrunk = db->Shrink([](const ShrinkProgress&) {
    Misbehave();
    return true;
  });
  EXPECT_EQ(shrunk.status(),
            Status(Code::kUnknown,
                   "a callback threw an exception: the user pressed Cancel"));
  EXPECT_EQ(shrunk.status().reason(), Reason::kNone);
  EXPECT_TRUE(db->Get("k").value().has_value());
  EXPECT_EQ(db->Shrink().status(), Status::Ok());
}

TEST(CallbackTest, OnFatalDoesNotChangeTheError) {
  FakeEnv env;
  const auto on_fatal = [](const Status&) { Misbehave(); };
  const auto db = Db::Open("db", {.env = &env, .on_fatal = on_fatal}).value();
  env.Inject({.operation = DiskOperation::kSync, .path_part = ".wal"});
  for (int i = 0; i < 2; ++i)
    EXPECT_EQ(db->Put("k", "v").status().code(), Code::kDataLoss);
}

TEST(CallbackTest, AMemberAndAClientKeepTheirWatches) {
  const std::string directory = testing::TempDir() + "callbacks";
  std::filesystem::remove_all(directory);
  std::atomic<int> calls = 0;
  const auto callback = [&calls](const auto&...) {
    ++calls;
    Misbehave();
  };
  MemberOptions options = MemberOf(getpid());
  options.on_leadership = callback;
  const auto member = Member::Start(directory, options).value();
  ASSERT_TRUE(Eventually([&] { return calls > 0; }, kWaitLimit));
  const auto client = Client::Connect(options.client_url).value();
  const auto local = member->Watch({.range = {.key = "k"}}).value();
  const auto remote = client->Watch({.range = {.key = "k"}}, callback).value();
  // Such a watch reports its creation as a result without changes.
  ASSERT_TRUE(remote->Next(kWaitLimit).value().value().changes.empty());
  for (WatchReader* const watch : {local.get(), remote.get()})
    ASSERT_FALSE(watch->Next(Duration::zero()).value().has_value());
  const int before = calls;
  ASSERT_TRUE(local->NotifyWhenReady(callback));
  client->Put({.key = "k", .value = "v"}, callback, {});
  ASSERT_TRUE(Eventually([&] { return calls >= before + 3; }, kWaitLimit));
  ASSERT_TRUE(client->Put("k", "w").ok());
  for (WatchReader* const watch : {local.get(), remote.get()})
    EXPECT_EQ(watch->Next(kWaitLimit).status(), Status::Ok());
}

}  // namespace
}  // namespace strata::host_test
