#include "base/loop/combining_loop.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

namespace strata {
namespace {

using std::chrono::milliseconds;

TEST(CombiningLoop, ACallerRunsWhatItWaitsFor) {
  CombiningLoop loop("test");
  const std::thread::id self = std::this_thread::get_id();
  std::thread::id ran_on;
  bool done = false;
  loop.RunUntilDone(&done, [&] {
    loop.Post([&] {
      ran_on = std::this_thread::get_id();
      EXPECT_TRUE(loop.InLoop());
      done = true;
    });
  });
  EXPECT_EQ(ran_on, self);
  EXPECT_FALSE(loop.InLoop());
}

TEST(CombiningLoop, CancelStopsATimerThatTheHelperHasPosted) {
  bool ran = false;
  {
    std::unique_ptr<Loop> owned = NewThreadedLoop("helper");
    Loop* const helper = owned.get();
    CombiningLoop loop(std::move(owned));
    bool done = false;
    loop.RunUntilDone(&done, [&] {
      loop.Post([&] {
        const Loop::TimerId timer =
            loop.After(milliseconds(1), [&ran] { ran = true; });
        std::promise<void> posted;
        helper->After(milliseconds(2), [&posted] { posted.set_value(); });
        posted.get_future().wait();
        loop.Cancel(timer);
        done = true;
      });
    });
  }
  EXPECT_FALSE(ran);
}

TEST(CombiningLoop, ItsLastFunctionsMayStillUseIt) {
  Time now = Time::min();
  {
    CombiningLoop loop("test");
    loop.Post([&] {
      std::this_thread::sleep_for(milliseconds(20));  // until it is destroyed
      loop.Cancel(loop.After(milliseconds(1), [] {}));
      now = loop.Now();
    });
  }
  EXPECT_NE(now, Time::min());
}

TEST(CombiningLoop, RunsWhatNobodyWaitsFor) {
  int runs = 0;
  {
    CombiningLoop loop("test");
    for (int i = 0; i < 100; ++i) loop.Post([&] { ++runs; });
  }
  EXPECT_EQ(runs, 100);
}

TEST(CombiningLoop, ReturnsAtOnceIfStartHasTheAnswer) {
  CombiningLoop loop("test");
  bool done = false;
  loop.RunUntilDone(&done, [&] { done = true; });
  EXPECT_TRUE(done);
}

TEST(CombiningLoop, AFunctionPostedByAFunctionRunsToo) {
  CombiningLoop loop("test");
  bool done = false;
  loop.RunUntilDone(
      &done, [&] { loop.Post([&] { loop.Post([&] { done = true; }); }); });
  EXPECT_TRUE(done);
}

TEST(CombiningLoop, ATimerEndsAWait) {
  CombiningLoop loop("test");
  bool done = false;
  const Time begin = loop.Now();
  loop.RunUntilDone(&done,
                    [&] { loop.After(milliseconds(5), [&] { done = true; }); });
  EXPECT_GE(loop.Now() - begin, milliseconds(5));
}

TEST(CombiningLoop, RunAfterRunsWhatStartPosts) {
  CombiningLoop loop("test");
  std::thread::id ran_on;
  EXPECT_TRUE(loop.RunAfter(
      [&] { loop.Post([&] { ran_on = std::this_thread::get_id(); }); }));
  EXPECT_EQ(ran_on, std::this_thread::get_id());
  EXPECT_FALSE(loop.RunAfter([] {}));
}

TEST(CombiningLoop, RunAfterWaitsForNobody) {
  CombiningLoop loop("test");
  std::promise<void> running, go_on, last;
  loop.Post([&] {
    running.set_value();
    go_on.get_future().wait();
  });
  running.get_future().wait();
  bool ran = false;  // touched on the loop only
  EXPECT_FALSE(loop.RunAfter([&] { loop.Post([&] { ran = true; }); }));
  go_on.set_value();
  loop.Post([&] {
    EXPECT_TRUE(ran);
    last.set_value();
  });
  last.get_future().wait();
}

TEST(CombiningLoop, RunAfterLeavesTheRestToOthers) {
  CombiningLoop loop("test");
  std::promise<std::thread::id> ran_on;
  EXPECT_TRUE(loop.RunAfter([&] {
    loop.Post([&] {
      loop.Post([&] { ran_on.set_value(std::this_thread::get_id()); });
    });
  }));
  EXPECT_NE(ran_on.get_future().get(), std::this_thread::get_id());
}

// A caller takes over functions that are posted while the helper is busy.
TEST(CombiningLoop, TakesOverFromTheLoopsOwnThread) {
  CombiningLoop loop("test");
  std::promise<void> running, posted;
  loop.Post([&] {
    running.set_value();
    posted.get_future().wait();
  });
  running.get_future().wait();
  std::thread::id ran_on;
  EXPECT_TRUE(loop.TakeOverAfter([&] {
    loop.Post([&] { ran_on = std::this_thread::get_id(); });
    // The helper continues while we wait, or earlier; then there is nothing to
    // take over.
    posted.set_value();
  }));
  EXPECT_EQ(ran_on, std::this_thread::get_id());
}

// While the caller waits for the disk, others are not to wait for the caller.
TEST(CombiningLoop, RunOwnAfterLeavesToItselfOnlyWhatItPosts) {
  CombiningLoop loop("test");
  const std::thread::id self = std::this_thread::get_id();
  std::promise<std::thread::id> others;
  std::thread::id own;
  EXPECT_TRUE(loop.RunOwnAfter([&] {
    std::thread other([&] {
      loop.Post([&] { others.set_value(std::this_thread::get_id()); });
    });
    EXPECT_NE(others.get_future().get(), self);
    other.join();
    // The loop's own thread would run the next function if it were still in
    // its batch. RunUntilDone returns only between batches.
    const bool done = true;
    loop.RunUntilDone(&done, [] {});
    loop.Post([&] { own = std::this_thread::get_id(); });
  }));
  EXPECT_EQ(own, self);
}

// Uses all methods concurrently.
TEST(CombiningLoop, PostersRunnersAndWaiters) {
  constexpr int kThreads = 10;
  constexpr int kCalls = 1000;
  int count = 0;  // touched on the loop only
  {
    CombiningLoop loop("test");
    std::vector<std::thread> threads;
    for (int t = 0; t < kThreads; ++t) {
      threads.emplace_back([&, t] {
        for (int i = 0; i < kCalls; ++i) {
          const auto post = [&] { loop.Post([&] { ++count; }); };
          bool done = false;
          if (t % 5 == 0) post();
          if (t % 5 == 1) loop.RunAfter(post);
          if (t % 5 == 2) loop.TakeOverAfter(post);
          if (t % 5 == 3) loop.RunOwnAfter(post);
          if (t % 5 == 4) {
            loop.RunUntilDone(&done, [&] {
              post();
              loop.Post([&] { done = true; });
            });
          }
        }
      });
    }
    for (std::thread& thread : threads) thread.join();
  }
  EXPECT_EQ(count, kThreads * kCalls);
}

TEST(CombiningLoop, ManyCallersRunOneAtATimeAndNothingIsLost) {
  constexpr int kThreads = 8;
  constexpr int kCalls = 2000;
  CombiningLoop loop("test");
  int count = 0;  // touched on the loop only
  std::atomic<int> inside = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; i < kCalls; ++i) {
        bool done = false;
        loop.RunUntilDone(&done, [&] {
          loop.Post([&] {
            EXPECT_EQ(inside.fetch_add(1), 0);
            ++count;
            inside.fetch_sub(1);
            done = true;
          });
        });
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(count, kThreads * kCalls);
}

}  // namespace
}  // namespace strata
