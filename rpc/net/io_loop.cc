#include "rpc/net/io_loop.h"

#include <optional>
#include <utility>

#include "base/loop/timer_queue.h"
#include "base/mutex.h"

namespace strata::rpc {
namespace {

// One Deadline serves all timers. It is set for the earliest and left alone
// while later timers come and go, so a call that completes soon and cancels its
// timer costs no system call.
class IoLoop : public Loop {
 public:
  explicit IoLoop(IoThread* thread)
      : thread_(thread), wake_(thread, [this] { RunDue(); }) {}

  Time Now() const override { return thread_->Now(); }
  int64_t WallNow() const override { return thread_->WallNow(); }
  void Post(Function function) override { thread_->Post(std::move(function)); }
  bool InLoop() const override { return thread_->InThread(); }

  TimerId After(Duration delay, Function function) override {
    const Time due = Now() + BoundedDelay(delay);
    const MutexLock lock(&mutex_);
    const TimerId timer = timers_.Add(due, std::move(function));
    if (due < wakes_at_) {
      wakes_at_ = due;
      if (InLoop()) {
        wake_.Set(delay);
      } else {
        Post([this] { SetWake(); });
      }
    }
    return timer;
  }

  void Cancel(TimerId timer) override {
    Function dropped;  // destroyed after the lock is released
    const MutexLock lock(&mutex_);
    dropped = timers_.Cancel(timer);
  }

 private:
  void SetWake() {
    const MutexLock lock(&mutex_);
    if (wakes_at_ != Time::max()) wake_.Set(wakes_at_ - Now());
  }

  Function PopDue(Time now) {
    const MutexLock lock(&mutex_);
    return timers_.PopDue(now);
  }

  void RunDue() {
    const Time now = Now();
    while (Function function = PopDue(now)) function();
    {
      const MutexLock lock(&mutex_);
      wakes_at_ = timers_.NextDue().value_or(Time::max());
    }
    SetWake();
  }

  IoThread* const thread_;
  Deadline wake_;
  Mutex mutex_;
  TimerQueue timers_ GUARDED_BY(mutex_);
  Time wakes_at_ GUARDED_BY(mutex_) = Time::max();  // max: not at all
};

}  // namespace

std::unique_ptr<Loop> NewIoLoop(IoThread* thread) {
  return std::make_unique<IoLoop>(thread);
}

}  // namespace strata::rpc
