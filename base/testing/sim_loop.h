#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/loop.h"
#include "base/loop/timer_queue.h"
#include "base/random.h"

namespace strata {

class SimWorld;

// A loop that runs in its SimWorld's thread. As with a ThreadedLoop, the
// destructor runs the posted functions; Halt() simulates a killed process.
class SimLoop : public Loop {
 public:
  ~SimLoop() override;
  SimLoop(const SimLoop&) = delete;
  SimLoop& operator=(const SimLoop&) = delete;

  Time Now() const override;
  int64_t WallNow() const override;
  void Post(Function function) override;
  TimerId After(Duration delay, Function function) override;
  void Cancel(TimerId timer) override;
  bool InLoop() const override;

  // Drops all posted functions and timers, including future ones.
  void Halt();
  // A function that was deferred while the gate was closed.
  struct Held {
    Function function;
    bool timer;  // false: it was posted
  };
  // While `closed` is true, runnable functions go into `held` instead. Both
  // outlive the loop.
  void SetGate(const bool* closed, std::deque<Held>* held) {
    closed_ = closed;
    held_ = held;
  }
  const std::string& name() const { return name_; }

 private:
  friend class SimWorld;

  struct Posted {
    uint64_t order;  // among all posts in the world
    Function function;
  };

  SimLoop(SimWorld* world, std::string name)
      : world_(world), name_(std::move(name)) {}
  bool HasWork() const;
  void PostsChanged() {
    first_posted_ = posted_.empty() ? UINT64_MAX : posted_.front().order;
  }
  void TimersChanged() { due_ = timers_.NextDue().value_or(Time::max()); }
  void RunOne();

  SimWorld* const world_;
  uint64_t first_posted_ = UINT64_MAX;  // the order of the first of posted_
  Time due_ = Time::max();              // when the next timer is due
  const std::string name_;
  std::deque<Posted> posted_;
  TimerQueue timers_;
  bool halted_ = false;
  const bool* closed_ = nullptr;
  std::deque<Held>* held_ = nullptr;
};

struct SimOptions {
  // False: functions run in the order they were posted, whatever their loop.
  // True: the seed decides which loop is next; each loop keeps its own order.
  bool shuffle = false;
  uint64_t random_seed = 1;
  // The initial WallNow(): 2024-01-01.
  int64_t wall_start_ns = int64_t{1704067200} * 1000000000;
};

// Any number of loops on one virtual clock, in one thread. The clock does not
// advance while anything is posted or due and then jumps to the next timer; the
// same options and the same functions give the same run.
//
//   SimWorld world({.shuffle = true, .random_seed = seed});
//   auto a = world.NewLoop("a");
//   auto b = world.NewLoop("b");
//   a->After(std::chrono::milliseconds(10), [&] { b->Post(...); });
//   world.RunFor(std::chrono::seconds(1));
//
// Destroy the loops before the world. The Run methods and Step are not
// reentrant.
class SimWorld {
 public:
  SimWorld() : SimWorld(SimOptions{}) {}
  explicit SimWorld(const SimOptions& options);
  ~SimWorld();
  SimWorld(const SimWorld&) = delete;
  SimWorld& operator=(const SimWorld&) = delete;

  std::unique_ptr<SimLoop> NewLoop(std::string name);

  Time Now() const { return now_; }
  // Functions run so far.
  uint64_t steps() const { return steps_; }

  // Runs one function that is posted or due; false if there is none.
  bool Step();
  // Runs until nothing is posted or due, without advancing the clock. Stops
  // after `max_steps` functions, to break endless cycles. Returns whether the
  // world became idle.
  bool RunUntilIdle(uint64_t max_steps = 10'000'000);
  // Runs everything due in the next `duration`, and advances Now() by exactly
  // that much.
  void RunFor(Duration duration);
  // Runs until `done` returns true, checking after each function. Returns false
  // if `duration` passes first.
  bool RunUntil(const std::function<bool()>& done, Duration duration);

 private:
  friend class SimLoop;

  // Moves the clock to the next timer, if one is due by `end`.
  bool Advance(Time end);
  SimLoop* NextLoop();
  SimLoop* FirstInOrder() const;
  void Run(SimLoop* loop);

  const SimOptions options_;
  Random random_;
  Time now_{0};
  uint64_t steps_ = 0;
  uint64_t last_order_ = 0;
  std::vector<SimLoop*> loops_;  // in creation order
  std::vector<SimLoop*> ready_;  // scratch space of NextLoop()
  SimLoop* running_ = nullptr;
};

}  // namespace strata
