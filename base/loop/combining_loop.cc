#include "base/loop/combining_loop.h"

#include <algorithm>
#include <new>
#include <utility>

#include "base/check.h"
#include "base/host/threads.h"

namespace strata {

CombiningLoop::CombiningLoop(const std::string& name)
    : owned_helper_(NewThreadedLoop(name)) {}

CombiningLoop::CombiningLoop(std::unique_ptr<Loop> helper)
    : owned_helper_(std::move(helper)) {}

CombiningLoop::~CombiningLoop() {
  CHECK(!InLoop()) << "a loop cannot wait for its own end";
  MutexLock lock(&mutex_);
  const bool idle = posted_.empty();  // a lazy helper then need not start
  lock.Unlock();
  if (!idle) helper_->Post([this] { RunRest(); });
  owned_helper_.reset();
}

void CombiningLoop::Post(Function function) NO_THREAD_SAFETY_ANALYSIS {
  mutex_.Lock();
  try {
    posted_.push_back(std::move(function));
  } catch (const std::bad_alloc&) {
    mutex_.Unlock();
    throw;
  }
  if (std::ranges::count(own_callers_, std::this_thread::get_id()) > 0) {
    return mutex_.Unlock();
  }
  FindRunner();
}

void CombiningLoop::FindRunner() {
  // A runner, or a caller that is awake, will check posted_ again.
  if (posted_.empty() || !Nobody() || callers_ > 0) return mutex_.Unlock();
  if (sleepers_.empty()) {
    mutex_.Unlock();
    helper_->Post([this] { RunRest(); });
    return;
  }
  const std::shared_ptr<Sleeper> next = std::move(sleepers_.back());
  sleepers_.pop_back();
  ++callers_;
  mutex_.Unlock();
  next->woken.release();
}

Loop::TimerId CombiningLoop::After(Duration delay, Function function) {
  const MutexLock lock(&timers_mutex_);
  const TimerId timer = ++last_timer_;
  timers_[timer] = helper_->After(
      delay, [this, timer, function = std::move(function)]() mutable {
        Post([this, timer, function = std::move(function)]() mutable {
          if (TakeTimer(timer).has_value()) function();
        });
      });
  return timer;
}

void CombiningLoop::Cancel(TimerId timer) {
  if (const auto helpers = TakeTimer(timer)) helper_->Cancel(*helpers);
}

std::optional<Loop::TimerId> CombiningLoop::TakeTimer(TimerId timer) {
  const MutexLock lock(&timers_mutex_);
  const auto node = timers_.extract(timer);
  return node.empty() ? std::nullopt : std::optional(node.mapped());
}

bool CombiningLoop::InLoop() const {
  MutexLock lock(&mutex_);
  return runner_ == std::this_thread::get_id();
}

ThreadClock CombiningLoop::RunnerClock() const {
  const MutexLock lock(&mutex_);
  return runner_ == std::thread::id() ? ThreadClock::kNone : runner_clock_;
}

void CombiningLoop::RunUntilDone(const bool* done,
                                 const std::function<void()>& start) {
  {
    MutexLock lock(&mutex_);
    ++callers_;
  }
  try {
    FaultDomain::Critical([&] {
      start();
      RunOrSleep(done);
    });
  } catch (const std::exception&) {
    // A function that is running may still use the caller's stack.
    while (enrollment_.broken() && !HaltIfIdle()) SleepFor(FaultDomain::kPoll);
    throw;
  }
}

void CombiningLoop::RunOrSleep(const bool* done) {
  Finished finished;
  mutex_.Lock();
  // `done` is read only while no batch runs, so it needs no lock of its own.
  while (!Nobody() || !*done) {
    if (Nobody() && !posted_.empty()) {
      finished.Wake();
      RunBatch(&finished);
      continue;
    }
    finished.Wake();
    const auto self = AddSleeper(done);
    --callers_;
    mutex_.Unlock();
    self->woken.acquire();
    if (self->finished) return;
    mutex_.Lock();
  }
  --callers_;
  // Wake the next runner first: it has disk I/O to start.
  FindRunner();
}

std::shared_ptr<CombiningLoop::Sleeper> CombiningLoop::AddSleeper(
    const bool* done) NO_THREAD_SAFETY_ANALYSIS {
  try {
    if (halted_ || enrollment_.broken()) throw std::bad_alloc();
    return sleepers_.emplace_back(std::make_shared<Sleeper>(done));
  } catch (const std::bad_alloc&) {
    mutex_.Unlock();
    throw;
  }
}

void CombiningLoop::Finished::Add(const std::shared_ptr<Sleeper>& sleeper) {
  *end_ = sleeper;
  end_ = &sleeper->next;
}

void CombiningLoop::Finished::Wake() {
  while (const std::shared_ptr<Sleeper> sleeper = std::move(first_)) {
    first_ = std::move(sleeper->next);
    sleeper->woken.release();
  }
  end_ = &first_;
}

void CombiningLoop::AbortRun() {
  const MutexLock lock(&mutex_);
  Halt();
}

bool CombiningLoop::HaltIfIdle() {
  if (!mutex_.TryLock()) return false;
  if (Nobody()) Halt();
  const bool halted = halted_;
  mutex_.Unlock();
  return halted;
}

void CombiningLoop::Halt() {
  halted_ = true;
  runner_ = std::thread::id();
  for (const auto& sleeper : sleepers_) sleeper->woken.release();
  sleepers_.clear();
}

bool CombiningLoop::RunAfter(const std::function<void()>& start) {
  return RunAfter(start, /*take_over=*/false);
}

bool CombiningLoop::TakeOverAfter(const std::function<void()>& start) {
  return RunAfter(start, /*take_over=*/true);
}

bool CombiningLoop::RunAfter(const std::function<void()>& start,
                             bool take_over) {
  {
    MutexLock lock(&mutex_);
    ++callers_;
  }
  start();
  mutex_.Lock();
  if (take_over && helper_runs_ && !taken_over_ && !posted_.empty()) {
    AwaitHelper();
  }
  return RunPosted();
}

bool CombiningLoop::RunOwnAfter(const std::function<void()>& start) {
  const std::thread::id self = std::this_thread::get_id();
  {
    const MutexLock lock(&mutex_);
    own_callers_.push_back(self);
  }
  start();
  mutex_.Lock();
  std::erase(own_callers_, self);
  ++callers_;
  return RunPosted();
}

bool CombiningLoop::RunPosted() {
  const bool runs = Nobody() && !posted_.empty();
  Finished finished;
  if (runs) RunBatch(&finished);
  --callers_;
  FindRunner();
  return runs;
}

// Sleeps until the helper's batch ends, which wakes every sleeper that is done.
void CombiningLoop::AwaitHelper() {
  static constexpr bool kDone = true;
  const auto self = AddSleeper(&kDone);
  taken_over_ = true;
  mutex_.Unlock();
  self->woken.acquire();
  mutex_.Lock();
  taken_over_ = false;
}

bool RunAfter(Loop* loop, const std::function<void()>& start) {
  auto* const combining = dynamic_cast<CombiningLoop*>(loop);
  if (combining != nullptr) return combining->RunAfter(start);
  start();
  return false;
}

void CombiningLoop::RunBatch(Finished* finished) {
  runner_ = std::this_thread::get_id();
  runner_clock_ = CurrentThreadClock();
  batch_.swap(posted_);
  mutex_.Unlock();
  HaltUnlessFinished run{this};
  for (Function& function : batch_) {
    function();
    function = nullptr;  // destroys its captures here, on the loop
  }
  run.loop = nullptr;
  batch_.clear();
  mutex_.Lock();
  EndRun(finished);
}

bool CombiningLoop::EnterIfIdle() {
  const MutexLock lock(&mutex_);
  if (!Nobody() || !posted_.empty() || callers_ > 0) return false;
  runner_ = std::this_thread::get_id();
  runner_clock_ = CurrentThreadClock();
  return true;
}

void CombiningLoop::Leave() {
  mutex_.Lock();
  if (sleepers_.empty() && posted_.empty() && !enrollment_.broken())
      [[likely]] {
    runner_ = std::thread::id();
    return mutex_.Unlock();
  }
  Finished finished;
  EndRun(&finished);
  FindRunner();
}

void CombiningLoop::EndRun(Finished* finished) {
  runner_ = std::thread::id();
  std::erase_if(sleepers_, [&](const std::shared_ptr<Sleeper>& sleeper) {
    if (!*sleeper->done) return false;
    sleeper->finished = true;
    finished->Add(sleeper);
    return true;
  });
  if (enrollment_.broken()) Halt();
}

void CombiningLoop::RunRest() {
  Finished finished;
  mutex_.Lock();
  while (Nobody() && !posted_.empty() && callers_ == 0) {
    helper_runs_ = true;
    RunBatch(&finished);
    helper_runs_ = false;
    finished.Wake();
  }
  mutex_.Unlock();
}

}  // namespace strata
