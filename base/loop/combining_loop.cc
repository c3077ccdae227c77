#include "base/loop/combining_loop.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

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

void CombiningLoop::Post(Function function) {
  mutex_.Lock();
  posted_.push_back(std::move(function));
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
        Post([this, timer, function = std::move(function)] {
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

void CombiningLoop::RunUntilDone(const bool* done,
                                 const std::function<void()>& start) {
  {
    MutexLock lock(&mutex_);
    ++callers_;
  }
  start();
  Sleepers finished;
  mutex_.Lock();
  // `done` is read only while no batch runs, so it needs no lock of its own.
  while (!Nobody() || !*done) {
    if (Nobody() && !posted_.empty()) {
      Wake(&finished);
      RunBatch(&finished);
      continue;
    }
    Wake(&finished);
    const auto self = std::make_shared<Sleeper>(done);
    sleepers_.push_back(self);
    --callers_;
    mutex_.Unlock();
    self->woken.acquire();
    if (self->finished) return;
    mutex_.Lock();
  }
  --callers_;
  // Wake the next runner first: it has disk I/O to start.
  FindRunner();
  Wake(&finished);
}

void CombiningLoop::Wake(Sleepers* sleepers) {
  for (const auto& sleeper : *sleepers) sleeper->woken.release();
  sleepers->clear();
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
  Sleepers finished;
  if (runs) RunBatch(&finished);
  --callers_;
  FindRunner();
  Wake(&finished);
  return runs;
}

// Sleeps until the helper's batch ends, which wakes every sleeper that is done.
void CombiningLoop::AwaitHelper() {
  static constexpr bool kDone = true;
  const auto self = std::make_shared<Sleeper>(&kDone);
  sleepers_.push_back(self);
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

void CombiningLoop::RunBatch(Sleepers* finished) {
  runner_ = std::this_thread::get_id();
  batch_.swap(posted_);
  mutex_.Unlock();
  for (Function& function : batch_) {
    function();
    function = nullptr;  // destroys its captures here, on the loop
  }
  batch_.clear();
  mutex_.Lock();
  EndRun(finished);
}

bool CombiningLoop::EnterIfIdle() {
  const MutexLock lock(&mutex_);
  if (!Nobody() || !posted_.empty() || callers_ > 0) return false;
  runner_ = std::this_thread::get_id();
  return true;
}

void CombiningLoop::Leave() {
  Sleepers finished;
  mutex_.Lock();
  EndRun(&finished);
  FindRunner();
  Wake(&finished);
}

void CombiningLoop::EndRun(Sleepers* finished) {
  runner_ = std::thread::id();
  std::erase_if(sleepers_, [&](const std::shared_ptr<Sleeper>& sleeper) {
    if (!*sleeper->done) return false;
    sleeper->finished = true;
    finished->push_back(sleeper);
    return true;
  });
}

void CombiningLoop::RunRest() {
  Sleepers finished;
  MutexLock lock(&mutex_);
  while (Nobody() && !posted_.empty() && callers_ == 0) {
    helper_runs_ = true;
    RunBatch(&finished);
    helper_runs_ = false;
    Wake(&finished);
  }
}

}  // namespace strata
