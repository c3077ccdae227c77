#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <semaphore>
#include <string>
#include <thread>
#include <vector>

#include "base/host/fault_domain.h"
#include "base/host/thread_clock.h"
#include "base/loop.h"
#include "base/mutex.h"

namespace strata {

// A loop that its waiting callers run: a caller that needs a result runs the
// posted functions itself instead of waking a thread and waiting for it, which
// saves two thread switches. With several waiting callers one runs while the
// others sleep, and leaves as soon as it has its own result. A thread of the
// loop's own, the helper, runs timers and functions that no caller waits for. A
// sleeping caller is woken once: when it is done, or to be the next runner.
//
//   bool done = false;
//   loop.RunUntilDone(&done, [&] { Start([&] { done = true; }); });
//
// As on every loop, functions run one at a time and in the order of their
// posts. The destructor returns after all posted functions have run.
//
// If a function throws, the loop runs nothing more: later work must not build
// on a half-finished change. Once its FaultDomain is broken and no function is
// running, RunUntilDone throws.
class CombiningLoop : public Loop {
 public:
  explicit CombiningLoop(const std::string& name);
  // Uses `helper`, which has a thread of its own, as the helper.
  explicit CombiningLoop(std::unique_ptr<Loop> helper);
  ~CombiningLoop() override;

  Time Now() const override { return helper_->Now(); }
  int64_t WallNow() const override { return helper_->WallNow(); }
  void Post(Function function) override;
  TimerId After(Duration delay, Function function) override;
  void Cancel(TimerId timer) override;
  bool InLoop() const override;
  // Returns the CPU-time clock of the thread that is running the loop's
  // functions now, or kNone if no thread is.
  ThreadClock RunnerClock() const;

  // Calls `start` on the caller's thread, then runs the loop's functions, or
  // sleeps while another caller does, until one of them or `start` has set
  // `*done`. Must not be called on the loop.
  void RunUntilDone(const bool* done, const std::function<void()>& start);

  // Calls `start` on the caller's thread, then runs one batch of posted
  // functions unless another thread is running the loop. Never waits, and
  // leaves later posts to other threads. Returns whether it ran anything. Must
  // not be called on the loop.
  bool RunAfter(const std::function<void()>& start);

  // Like RunAfter, but if the helper is running a batch, waits for that batch
  // to end and takes over. Otherwise the helper would keep running for as long
  // as posts keep coming. Only one caller at a time waits to take over.
  bool TakeOverAfter(const std::function<void()>& start);

  // Like RunAfter, for a `start` that may block. Only the posts that `start`
  // makes on this thread wait for the caller; posts from other threads find a
  // runner as usual.
  bool RunOwnAfter(const std::function<void()>& start);

  // If the loop has nothing else to do, runs `function` on it, on the caller's
  // thread, and returns true. Never waits. Returns false on the loop.
  template <typename Work>
  bool RunIfIdle(const Work& function) {
    if (!EnterIfIdle()) return false;
    FaultDomain::Critical([&] {
      HaltUnlessFinished run{this};
      function();
      run.loop = nullptr;
      Leave();
    });
    return true;
  }

 private:
  // A caller of RunUntilDone that has nothing to do.
  struct Sleeper {
    explicit Sleeper(const bool* awaited) : done(awaited) {}

    const bool* const done;
    bool finished = false;          // *done was seen true; read after `woken`
    std::shared_ptr<Sleeper> next;  // in a list of finished ones
    std::binary_semaphore woken{0};
  };
  // Shared, because a woken caller may return while its waker still uses the
  // Sleeper.
  using Sleepers = std::vector<std::shared_ptr<Sleeper>>;

  // Sleepers to wake, at the latest in the destructor. Allocates nothing.
  class Finished {
   public:
    ~Finished() { Wake(); }
    void Add(const std::shared_ptr<Sleeper>& sleeper);
    void Wake();

   private:
    std::shared_ptr<Sleeper> first_;
    std::shared_ptr<Sleeper>* end_ = &first_;
  };

  // Halts the loop if an exception ends a run.
  struct HaltUnlessFinished {
    ~HaltUnlessFinished() {
      if (loop != nullptr) loop->AbortRun();
    }
    CombiningLoop* loop;
  };
  void AbortRun();
  bool HaltIfIdle();  // returns whether the loop is halted
  void Halt() REQUIRES(mutex_);
  // Adds a sleeper. Releases the lock if it throws, as RunBatch does.
  std::shared_ptr<Sleeper> AddSleeper(const bool* done) REQUIRES(mutex_);

  // Runs all posted functions without the lock. Moves the sleepers that are
  // then done to `finished`.
  // REQUIRES: there is no runner.
  void RunBatch(Finished* finished) REQUIRES(mutex_);
  void EndRun(Finished* finished) REQUIRES(mutex_);
  bool EnterIfIdle();
  void Leave();
  void RunOrSleep(const bool* done);
  void RunRest();  // on helper_
  bool RunAfter(const std::function<void()>& start, bool take_over);
  void AwaitHelper() REQUIRES(mutex_);
  // Runs at most one batch and decrements callers_. Returns whether it ran one.
  bool RunPosted() RELEASE(mutex_);
  // Makes sure that some thread will run the posted functions.
  void FindRunner() RELEASE(mutex_);
  // Returns the helper's id for a timer that has neither run nor been
  // cancelled.
  std::optional<TimerId> TakeTimer(TimerId timer) EXCLUDES(timers_mutex_);
  bool Nobody() const REQUIRES(mutex_) {
    return runner_ == std::thread::id() && !halted_;
  }

  mutable Mutex mutex_;
  std::vector<Function> posted_ GUARDED_BY(mutex_);
  std::vector<Function> batch_;                // the runner's, without the lock
  std::thread::id runner_ GUARDED_BY(mutex_);  // none: no runner
  ThreadClock runner_clock_ GUARDED_BY(mutex_) = ThreadClock::kNone;
  // Callers that will check posted_: those awake in RunUntilDone or RunAfter,
  // and the one in AwaitHelper.
  int callers_ GUARDED_BY(mutex_) = 0;
  bool halted_ GUARDED_BY(mutex_) = false;
  bool helper_runs_ GUARDED_BY(mutex_) = false;
  bool taken_over_ GUARDED_BY(mutex_) = false;  // a caller is in AwaitHelper
  Sleepers sleepers_ GUARDED_BY(mutex_);
  std::vector<std::thread::id> own_callers_ GUARDED_BY(mutex_);  // RunOwnAfter

  // A timer can be cancelled after the helper has posted its function.
  Mutex timers_mutex_;
  TimerId last_timer_ GUARDED_BY(timers_mutex_) = 0;
  std::map<TimerId, TimerId> timers_ GUARDED_BY(timers_mutex_);

  const FaultDomain::Enrollment enrollment_{[this] { HaltIfIdle(); }};

  // Constructed last and destroyed first, because it uses all of the above.
  std::unique_ptr<Loop> owned_helper_;
  // Also valid while the helper's destructor runs its last functions.
  Loop* const helper_ = owned_helper_.get();
};

// Calls loop->RunAfter(start) if `loop` is a CombiningLoop. Otherwise calls
// `start` and leaves the posted functions to the loop's thread.
bool RunAfter(Loop* loop, const std::function<void()>& start);

}  // namespace strata
