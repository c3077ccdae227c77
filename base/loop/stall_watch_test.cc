#include "base/loop/stall_watch.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include "base/loop/combining_loop.h"
#include "base/loop/run_and_wait.h"
#include "base/testing/recording_logger.h"

namespace strata {
namespace {

constexpr int kPatienceInLooks = 10;

// The tests call Look themselves instead of using a timer, so a stall of five
// seconds takes no real time.
class StallWatchTest : public testing::Test {
 protected:
  // Calls Look until Check fails, and returns the error's text. The number of
  // calls varies, because the blocked thread uses CPU time until it sleeps.
  std::string AwaitStall() {
    while (watch_.Check().ok()) Look();
    return watch_.Check().message();
  }
  // Calls StallWatch::Look, but first waits until the loops that are not
  // blocked have run what was posted to them.
  void Look() {
    for (Loop* const loop : free_) RunAndWait(loop, [] {});
    watch_.Look();
  }
  // Returns a function that blocks its thread until Resume is called.
  std::function<void()> Blocker() {
    return [resumed = resumed_] { resumed.wait(); };
  }
  void Resume() { resume_.set_value(); }

  std::promise<void> resume_;
  const std::shared_future<void> resumed_ = resume_.get_future().share();
  CombiningLoop node_{"node"};
  CombiningLoop log_{"log"};
  const std::unique_ptr<Loop> audit_ = NewThreadedLoop("audit");
  std::vector<Loop*> free_ = {&node_, &log_, audit_.get()};
  RecordingLogger lines_;
  StallWatch watch_{
      {{.name = "node", .job = "applies", .loop = &node_},
       {.name = "log", .job = "logs", .loop = &log_},
       {.name = "audit", .loop = audit_.get(), .harm = StallWatch::Harm::kNone},
       {.name = "absent"}},
      &lines_};
};

TEST_F(StallWatchTest, IdleLoopsAreHealthy) {
  for (int i = 0; i < 3 * kPatienceInLooks; ++i) Look();
  EXPECT_EQ(watch_.Check(), Status::Ok());
  EXPECT_EQ(lines_.Count(), 0);
}

TEST_F(StallWatchTest, ABlockedLoopIsNamedUntilItResumes) {
  std::erase(free_, &log_);
  log_.Post(Blocker());
  EXPECT_EQ(AwaitStall(),
            "the thread 'log', which logs, has made no progress for 5 s");
  EXPECT_EQ(lines_.Count("no progress; check the disk that it uses thread=log"),
            1);
  EXPECT_TRUE(watch_.stuck());
  Resume();
  free_.push_back(&log_);
  Look();
  EXPECT_EQ(watch_.Check(), Status::Ok());
  EXPECT_EQ(lines_.Count("progress again thread=log"), 1);
}

TEST_F(StallWatchTest, AHarmlessStallIsOnlyLogged) {
  std::erase(free_, audit_.get());
  audit_->Post(Blocker());
  while (lines_.Count("thread=audit") == 0) Look();
  EXPECT_EQ(watch_.Check(), Status::Ok());
  Resume();
}

TEST_F(StallWatchTest, ACallerThatBlocksBeforeItRunsTheLoopIsNoticed) {
  std::erase(free_, &node_);
  std::thread caller([this] { node_.RunAfter(Blocker()); });
  EXPECT_TRUE(AwaitStall().starts_with("the thread 'node'"));
  Resume();
  caller.join();
}

// A long computation of the node's loop runs on a caller's thread, which will
// run the log's loop only afterwards. Neither loop may count as stalled.
TEST_F(StallWatchTest, ALongStepThatAdvancesIsHealthy) {
  for (Loop* const loop : free_) RunAndWait(loop, [] {});
  free_ = {audit_.get()};
  std::atomic<uint64_t> steps = 0;
  std::atomic<bool> finish = false;
  const auto compute = [&] {
    while (!finish) ++steps;
  };
  std::thread caller([&] {
    log_.RunAfter([&] { node_.RunAfter([&] { node_.Post(compute); }); });
  });
  for (int i = 0; i < 3 * kPatienceInLooks; ++i) {
    const uint64_t before = steps;
    while (steps == before) std::this_thread::yield();
    Look();
    EXPECT_EQ(watch_.Check(), Status::Ok());
  }
  finish = true;
  caller.join();
}

}  // namespace
}  // namespace strata
