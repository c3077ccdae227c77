#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <thread>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::rpc {

// Decides which of a worker's two threads is its poller.
//
// The poller does not poll while it runs the log inline, so a
// second thread stands by. If the poller does not return soon, the two swap
// roles. If that happens repeatedly, the poller stops running the log inline
// for a while.
class PollerTurns {
 public:
  // Polls for as long as IsCurrent(turn).
  using Poll = std::function<void(uint64_t turn)>;

  // The standby checks every `check_interval` whether the poller is back.
  explicit PollerTurns(Duration check_interval)
      : check_interval_(check_interval) {}

  // Call once, first. `standby` may be null. This object outlives both loops.
  void Start(Loop* poller, Loop* standby, Poll poll);

  // --- Any thread ---

  bool has_standby() const { return has_standby_; }
  bool IsCurrent(uint64_t turn) const {
    return turn_.load(std::memory_order_relaxed) == turn;
  }
  bool OnPoller() const {
    return thread_.load(std::memory_order_relaxed) ==
           std::this_thread::get_id();
  }
  // Whether the caller is the poller, and not in RunInline. BeginTurn sets the
  // thread before it clears the flag, so a poller that was just replaced sees
  // one of the two.
  bool InRound() const { return !running_inline_.load() && OnPoller(); }
  // Whether the poller is in RunInline; whether the last run had several calls.
  bool running_inline() const {
    return running_inline_.load(std::memory_order_relaxed);
  }
  bool batched() const { return batched_.load(std::memory_order_relaxed); }

  // --- The poller ---

  // Call once per round that has calls for the log.
  bool MayRunInline();
  // Suspends inline runs, after a call has waited for a log it does not need.
  void SuspendInline();
  // Runs `work`, which may wait for the disk. Afterwards the caller's turn may
  // be over, and it must touch nothing of the poller's. REQUIRES: has_standby()
  void RunInline(const std::function<void()>& work, bool batched);
  // Whether the poller has returned from a RunInline since the last call.
  bool TakeReturned();

 private:
  void BeginTurn(uint64_t turn);
  // On the standby: takes over if RunInline number `run` is still running.
  void CheckOnPoller(uint64_t run);
  void CheckLater(uint64_t run) REQUIRES(mutex_);

  const Duration check_interval_;
  // Constant once started.
  Poll poll_;
  bool has_standby_ = false;

  // Used by the poller only.
  bool returned_ = false;
  int suspended_rounds_ = 0;  // rounds left without inline runs
  int slow_rounds_ = 0;       // suspended_rounds_ after the next replacement

  Mutex mutex_;
  Loop* poller_ GUARDED_BY(mutex_) = nullptr;
  Loop* standby_ GUARDED_BY(mutex_) = nullptr;
  uint64_t inline_runs_ GUARDED_BY(mutex_) = 0;  // RunInline calls begun
  bool checking_ GUARDED_BY(mutex_) = false;  // CheckOnPoller is to be called

  std::atomic<uint64_t> turn_ = 0;
  std::atomic<std::thread::id> thread_;  // the poller
  std::atomic<bool> running_inline_ = false;
  std::atomic<bool> batched_ = false;
};

}  // namespace strata::rpc
