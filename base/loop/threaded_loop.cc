#include <pthread.h>
#include <sys/resource.h>

#include <atomic>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/loop.h"
#include "base/loop/lazy_loop.h"
#include "base/loop/timer_queue.h"
#include "base/mutex.h"

namespace strata {

namespace {

constexpr size_t kMaxThreadName = 15;  // the kernel's, without the final zero
constexpr int kNice = 5;               // weight 335 of 1,024

// One thread that takes all that was posted in one go and runs it without the
// lock. A post wakes the thread only if it sleeps: a busy loop costs its
// posters one uncontended lock and no system call.
class ThreadedLoop : public Loop {
 public:
  ThreadedLoop(const std::string& name, ThreadPriority priority)
      : name_(name.substr(0, kMaxThreadName)), priority_(priority) {}
  ~ThreadedLoop() override;

  // Starts the thread now rather than with the first Post or After.
  void Start() {
    const MutexLock lock(&mutex_);
    StartThread();
  }

  Time Now() const override {
    return std::chrono::steady_clock::now().time_since_epoch();
  }
  int64_t WallNow() const override {
    return Duration(std::chrono::system_clock::now().time_since_epoch())
        .count();
  }
  void Post(Function function) override;
  TimerId After(Duration delay, Function function) override;
  void Cancel(TimerId timer) override;
  bool InLoop() const override {
    return std::this_thread::get_id() ==
           thread_id_.load(std::memory_order_relaxed);
  }

 private:
  void StartThread() REQUIRES(mutex_);  // unless it runs
  void Run();
  // Sleeps until something is posted, a timer is due or the loop is to stop.
  void AwaitWork() REQUIRES(mutex_);
  void RunDueTimers() REQUIRES(mutex_);
  void WakeAndUnlock() RELEASE(mutex_);

  const std::string name_;
  const ThreadPriority priority_;
  std::atomic<std::thread::id> thread_id_;  // set by the thread itself

  Mutex mutex_;
  CondVar wake_;
  std::vector<Function> posted_ GUARDED_BY(mutex_);
  TimerQueue timers_ GUARDED_BY(mutex_);
  bool sleeping_ GUARDED_BY(mutex_) = false;
  bool stopping_ GUARDED_BY(mutex_) = false;
  bool started_ GUARDED_BY(mutex_) = false;
  std::thread thread_;  // set with mutex_ held
};

ThreadedLoop::~ThreadedLoop() {
  CHECK(!InLoop()) << "a loop cannot wait for its own end";
  mutex_.Lock();
  stopping_ = true;
  WakeAndUnlock();
  if (thread_.joinable()) thread_.join();
}

void ThreadedLoop::StartThread() {
  if (std::exchange(started_, true)) return;
  thread_ = std::thread([this] {
    thread_id_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    // On Linux this affects only the calling thread. A failure is harmless.
    if (priority_ == ThreadPriority::kLow) setpriority(PRIO_PROCESS, 0, kNice);
    Run();
  });
  pthread_setname_np(thread_.native_handle(), name_.c_str());
}

void ThreadedLoop::Post(Function function) {
  mutex_.Lock();
  StartThread();
  posted_.push_back(std::move(function));
  WakeAndUnlock();
}

Loop::TimerId ThreadedLoop::After(Duration delay, Function function) {
  const Time due = Now() + BoundedDelay(delay);
  mutex_.Lock();
  StartThread();
  const TimerId timer = timers_.Add(due, std::move(function));
  // If an earlier timer exists, the thread sees this one when it wakes for
  // that.
  if (timers_.NextDue() == due) {
    WakeAndUnlock();
  } else {
    mutex_.Unlock();
  }
  return timer;
}

void ThreadedLoop::Cancel(TimerId timer) {
  Function dropped;  // destroyed after the lock is released
  MutexLock lock(&mutex_);
  dropped = timers_.Cancel(timer);
}

void ThreadedLoop::WakeAndUnlock() {
  const bool wake = std::exchange(sleeping_, false);
  mutex_.Unlock();
  if (wake) wake_.Notify();
}

void ThreadedLoop::AwaitWork() {
  while (posted_.empty() && !stopping_) {
    const std::optional<Time> due = timers_.NextDue();
    if (due && *due <= Now()) return;
    sleeping_ = true;
    if (due) {
      wake_.WaitFor(&mutex_, *due - Now());
    } else {
      wake_.Wait(&mutex_);
    }
    sleeping_ = false;
  }
}

void ThreadedLoop::RunDueTimers() {
  // Timers added meanwhile wait for the next turn, so posts are not starved.
  const Time now = Now();
  while (Function function = timers_.PopDue(now)) {
    mutex_.Unlock();
    function();
    function = nullptr;
    mutex_.Lock();
  }
}

void ThreadedLoop::Run() {
  std::vector<Function> batch;
  MutexLock lock(&mutex_);
  for (;;) {
    AwaitWork();
    if (stopping_ && posted_.empty()) return;
    batch.swap(posted_);
    lock.Unlock();
    for (Function& function : batch) {
      function();
      // Destroy its captures now, not after the whole batch.
      function = nullptr;
    }
    batch.clear();
    lock.Lock();
    if (!stopping_) RunDueTimers();
  }
}

}  // namespace

std::unique_ptr<Loop> NewThreadedLoop(const std::string& name,
                                      ThreadPriority priority) {
  auto loop = std::make_unique<ThreadedLoop>(name, priority);
  loop->Start();
  return loop;
}

std::unique_ptr<Loop> NewLazyLoop(const std::string& name) {
  return std::make_unique<ThreadedLoop>(name, ThreadPriority::kNormal);
}

}  // namespace strata
