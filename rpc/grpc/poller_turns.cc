#include "rpc/grpc/poller_turns.h"

#include <algorithm>
#include <utility>

namespace strata::rpc {
namespace {

// After a call has waited for a log that it does not need, calls for the log
// are left to the node's own thread for this many rounds. Also caps the backoff
// when the log is so slow that the poller is replaced each time.
constexpr int kSparedRounds = 64;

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
  in_carry_ = false;
  poll_(turn);
}

bool PollerTurns::MayCarry() {
  if (spared_rounds_ == 0) return true;
  --spared_rounds_;
  return false;
}

void PollerTurns::Spare() { spared_rounds_ = kSparedRounds; }

bool PollerTurns::TakeCameBack() { return std::exchange(came_back_, false); }

void PollerTurns::Carry(const std::function<void()>& work, bool several) {
  MutexLock lock(&mutex_);
  const uint64_t turn = turn_;
  in_carry_ = true;
  several_ = several;
  ++carried_;
  if (!checking_) CheckLater(carried_);
  lock.Unlock();
  work();
  lock.Lock();
  if (turn_ != turn) return;
  in_carry_ = false;
  came_back_ = true;
  slow_rounds_ = 0;
}

void PollerTurns::CheckLater(uint64_t carried) {
  checking_ = true;
  standby_->After(check_interval_, [this, carried] { CheckOnPoller(carried); });
}

void PollerTurns::CheckOnPoller(uint64_t carried) {
  MutexLock lock(&mutex_);
  checking_ = false;
  // The checks continue while the poller runs the log, so that no call wakes
  // the standby.
  if (carried_ != carried) return CheckLater(carried_);
  if (!in_carry_) return;
  std::swap(poller_, standby_);
  const uint64_t turn = ++turn_;
  lock.Unlock();
  // Double the spared rounds with each consecutive replacement.
  spared_rounds_ = std::exchange(slow_rounds_,
                                 std::min(2 * slow_rounds_ + 1, kSparedRounds));
  BeginTurn(turn);
}

}  // namespace strata::rpc
