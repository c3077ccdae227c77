#include "rpc/grpc/poller_turns.h"

#include <algorithm>
#include <utility>

namespace strata::rpc {
namespace {

// After a call has waited for a log that it does not need, calls for the log
// are left to the node's own thread for this many rounds. Also caps the backoff
// when the log is so slow that the poller is replaced each time.
constexpr int kSuspendedRounds = 64;

}  // namespace

void PollerTurns::Start(Loop* poller, Loop* standby, Poll poll) {
  poll_ = std::move(poll);
  has_standby_ = standby != nullptr;
  {
    const MutexLock lock(&mutex_);
    poller_ = poller;
    standby_ = standby;
  }
  poller->Post([this] { BeginTurn(0); });
}

void PollerTurns::BeginTurn(uint64_t turn) {
  thread_ = std::this_thread::get_id();
  running_inline_ = false;
  poll_(turn);
}

bool PollerTurns::MayRunInline() {
  if (suspended_rounds_ == 0) return true;
  --suspended_rounds_;
  return false;
}

void PollerTurns::SuspendInline() { suspended_rounds_ = kSuspendedRounds; }

bool PollerTurns::TakeReturned() { return std::exchange(returned_, false); }

void PollerTurns::RunInline(const std::function<void()>& work, bool batched) {
  MutexLock lock(&mutex_);
  const uint64_t turn = turn_;
  running_inline_ = true;
  batched_ = batched;
  ++inline_runs_;
  if (!checking_) CheckLater(inline_runs_);
  lock.Unlock();
  work();
  lock.Lock();
  if (turn_ != turn) return;
  running_inline_ = false;
  returned_ = true;
  slow_rounds_ = 0;
}

void PollerTurns::CheckLater(uint64_t run) {
  checking_ = true;
  standby_->After(check_interval_, [this, run] { CheckOnPoller(run); });
}

void PollerTurns::CheckOnPoller(uint64_t run) {
  MutexLock lock(&mutex_);
  checking_ = false;
  // The checks continue while the poller runs the log, so that no call wakes
  // the standby.
  if (inline_runs_ != run) return CheckLater(inline_runs_);
  if (!running_inline_) return;
  std::swap(poller_, standby_);
  const uint64_t turn = ++turn_;
  lock.Unlock();
  // Double the suspension with each consecutive replacement.
  suspended_rounds_ = std::exchange(
      slow_rounds_, std::min(2 * slow_rounds_ + 1, kSuspendedRounds));
  BeginTurn(turn);
}

}  // namespace strata::rpc
