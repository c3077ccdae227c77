#include <pthread.h>
#include <sys/resource.h>

#include <atomic>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/host/threads.h"
#include "base/loop.h"
#include "base/loop/lazy_loop.h"
#include "base/loop/timer_queue.h"
#include "base/mutex.h"

namespace strata {

namespace {

constexpr size_t kMaxThreadName = 15;  // the kernel's, without the final zero
constexpr int kNice = 5;               // weight 335 of 1,024

// One thread that takes all posted functions as a batch and runs them without
// the lock. A post wakes the thread only if it sleeps: a busy loop costs its
// posters one uncontended lock and no system call.
class ThreadedLoop : public Loop {
 public:
  ThreadedLoop(const std::string& name, ThreadPriority priority)
      : name_(name.substr(0, kMaxThreadName)), priority_(priority) {}
  ~ThreadedLoop() override;

  // Starts the thread now rather than with the first Post or After.
  void Start() {
    const MutexLock lock(&mutex_);
    Spawn();
  }

  Time Now() const override {
    return std::chrono::steady_clock::now().time_since_epoch();
  }
  int64_t WallNow() const override { return SystemWallNow(); }
  void Post(Function function) override;
  TimerId After(Duration delay, Function function) override;
  void Cancel(TimerId timer) override;
  bool InLoop() const override {
    return std::this_thread::get_id() ==
           thread_id_.load(std::memory_order_relaxed);
  }

 private:
  void Spawn() REQUIRES(mutex_);
  // Starts the thread, unless it runs. In a FaultDomain the work stays queued
  // if that fails, and the domain calls Retry.
  void StartOnDemand() REQUIRES(mutex_);
  bool Retry();
  void Run();
  // Sleeps until something is posted, a timer is due or the loop is to stop.
  void AwaitWork() REQUIRES(mutex_);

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
  std::atomic<bool> missing_ = false;  // the thread could not be started
  std::thread thread_;                 // set with mutex_ held
  // The thread's. If it halts, the functions that are left are not destroyed.
  std::vector<Function> batch_;
  const FaultDomain::Enrollment enrollment_{[this] { wake_.Notify(); },
                                            [this] { return Retry(); }};
};

ThreadedLoop::~ThreadedLoop() {
  CHECK(!InLoop()) << "a loop cannot wait for its own end";
  {
    const MutexLock lock(&mutex_);
    if (missing_) StartOnDemand();
    stopping_ = true;
  }
  wake_.Notify();
  if (thread_.joinable()) thread_.join();
}

void ThreadedLoop::Spawn() {
  thread_ = StartThread(enrollment_.domain(), [this] {
    thread_id_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    // On Linux this affects only the calling thread. A failure is harmless.
    if (priority_ == ThreadPriority::kLow) setpriority(PRIO_PROCESS, 0, kNice);
    Run();
  });
  started_ = true;
  missing_ = false;
  pthread_setname_np(thread_.native_handle(), name_.c_str());
}

void ThreadedLoop::StartOnDemand() {
  if (started_ || stopping_) return;
  if (enrollment_.domain() == nullptr) return Spawn();
  try {
    Spawn();
  } catch (const std::exception&) {
    missing_ = true;
    enrollment_.domain()->NoteMissingThread();
  }
}

bool ThreadedLoop::Retry() {
  if (missing_ && mutex_.TryLock()) {
    StartOnDemand();
    mutex_.Unlock();
  }
  return !missing_;
}

void ThreadedLoop::Post(Function function) {
  MutexLock lock(&mutex_);
  StartOnDemand();
  posted_.push_back(std::move(function));
  const bool wake = std::exchange(sleeping_, false);
  lock.Unlock();
  if (wake) wake_.Notify();
}

Loop::TimerId ThreadedLoop::After(Duration delay, Function function) {
  const Time due = Now() + BoundedDelay(delay);
  MutexLock lock(&mutex_);
  StartOnDemand();
  const TimerId timer = timers_.Add(due, std::move(function));
  // If an earlier timer exists, the thread sees this one when it wakes for
  // that.
  const bool wake = timers_.NextDue() == due && std::exchange(sleeping_, false);
  lock.Unlock();
  if (wake) wake_.Notify();
  return timer;
}

void ThreadedLoop::Cancel(TimerId timer) {
  Function dropped;  // destroyed after the lock is released
  MutexLock lock(&mutex_);
  dropped = timers_.Cancel(timer);
}

void ThreadedLoop::AwaitWork() {
  while (posted_.empty() && !stopping_ && !enrollment_.broken()) {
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

void ThreadedLoop::Run() {
  MutexLock lock(&mutex_);
  while (!enrollment_.broken()) {
    AwaitWork();
    if (stopping_ && posted_.empty()) return;
    batch_.swap(posted_);
    lock.Unlock();
    for (Function& function : batch_) {
      if (enrollment_.broken()) return;
      function();
      // Destroy its captures now, not after the whole batch.
      function = nullptr;
    }
    batch_.clear();
    lock.Lock();
    if (stopping_) continue;
    // Timers added from now on wait for the next turn, so posts are not
    // starved.
    const Time now = Now();
    while (Function function = timers_.PopDue(now)) {
      lock.Unlock();
      if (enrollment_.broken()) return;
      function();
      function = nullptr;
      lock.Lock();
    }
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
