#include "engine/background/worker.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "base/testing/sim_loop.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;

// A worker whose steps record their calls.
struct Story {
  void A() REQUIRES(kWork) {
    text += "a";
    worker->CallAfter([this] { text += "(after a)"; });
    text += ".";
  }
  void B() REQUIRES(kWork) { text += "b"; }
  void End() REQUIRES(kWork) {
    worker->CallAfter([this] { worker.reset(); });
  }

  SimWorld world;
  std::unique_ptr<SimLoop> loop = world.NewLoop("worker");
  std::unique_ptr<Worker> worker = std::make_unique<Worker>(loop.get());
  std::string text;
};

TEST(WorkerTest, StepsThenWhatTheyLeave) {
  Story story;
  story.worker->Post(&story, &Story::B, milliseconds(5));
  story.worker->Post(&story, &Story::A);
  story.worker->Post(&story, &Story::B);
  story.world.RunUntilIdle();
  EXPECT_EQ(story.text, "a.(after a)b");
  story.world.RunFor(milliseconds(5));
  EXPECT_EQ(story.text, "a.(after a)bb");
}

TEST(WorkerTest, AScopeIsWorkToo) {
  Story story;
  {
    const WorkScope work(story.worker.get());
    story.A();
    story.B();
  }
  EXPECT_EQ(story.text, "a.b(after a)");
}

TEST(WorkerTest, AwaitCallbacksWaitsForOtherThreadsOnly) {
  Story story;
  std::promise<void> began;
  std::atomic<bool> ended = false;
  std::thread other([&] {
    const WorkScope work(story.worker.get());
    story.worker->CallAfter([&] {
      story.worker->AwaitCallbacks();
      began.set_value();
      std::this_thread::sleep_for(milliseconds(50));
      ended = true;
    });
  });
  began.get_future().wait();
  story.worker->AwaitCallbacks();
  EXPECT_TRUE(ended);
  other.join();
}

TEST(WorkerTest, NoStepAfterStop) {
  Story story;
  story.worker->Post(&story, &Story::A);
  story.worker->Stop();
  story.worker->Post(&story, &Story::B);
  story.world.RunUntilIdle();
  EXPECT_EQ(story.text, "");
}

TEST(WorkerTest, ACallbackMayDestroyIt) {
  Story story;
  story.worker->Post(&story, &Story::End);
  story.worker->Post(&story, &Story::A);
  story.world.RunUntilIdle();
  EXPECT_EQ(story.worker, nullptr);
  EXPECT_EQ(story.text, "");
}

}  // namespace
}  // namespace strata::engine
