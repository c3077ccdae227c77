#ifndef STRATA_RPC_GRPC_POLLER_TURNS_H_
#define STRATA_RPC_GRPC_POLLER_TURNS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <thread>

#include "base/loop.h"
#include "base/mutex.h"

namespace strata::rpc {

// Decides which of a worker's two threads is its poller.
//
// The poller does not poll while it runs the log inline ("carries" calls), so a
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
  // Whether the caller is the poller, and not in Carry. BeginTurn sets the
  // thread before it clears the flag, so a poller that was just replaced sees
  // one of the two.
  bool InRound() const { return !in_carry_.load() && OnPoller(); }
  // Whether the poller is in Carry; whether the last Carry had several calls.
  bool carrying() const { return in_carry_.load(std::memory_order_relaxed); }
  bool several() const { return several_.load(std::memory_order_relaxed); }

  // --- The poller ---

  // Call once per round that has calls for the log.
  bool MayCarry();
  // Suspends carrying, after a call has waited for a log it does not need.
  void Spare();
  // Runs `work`, which may wait for the disk. Afterwards the caller's turn may
  // be over, and it must touch nothing of the poller's. REQUIRES: has_standby()
  void Carry(const std::function<void()>& work, bool several);
  // Whether the poller has returned from a Carry since the last call.
  bool TakeCameBack();

 private:
  void BeginTurn(uint64_t turn);
  // On the standby: takes over if Carry number `carried` is still running.
  void CheckOnPoller(uint64_t carried);
  void CheckLater(uint64_t carried) REQUIRES(mutex_);

  const Duration check_interval_;
  // Constant once started.
  Poll poll_;
  bool has_standby_ = false;

  // Used by the poller only.
  bool came_back_ = false;
  int spared_rounds_ = 0;  // rounds left without carrying
  int slow_rounds_ = 0;    // spared_rounds_ after the next replacement

  Mutex mutex_;
  Loop* poller_ GUARDED_BY(mutex_) = nullptr;
  Loop* standby_ GUARDED_BY(mutex_) = nullptr;
  uint64_t carried_ GUARDED_BY(mutex_) = 0;   // Carry calls begun
  bool checking_ GUARDED_BY(mutex_) = false;  // CheckOnPoller is to be called

  std::atomic<uint64_t> turn_ = 0;
  std::atomic<std::thread::id> thread_;  // the poller
  std::atomic<bool> in_carry_ = false;
  std::atomic<bool> several_ = false;
};

}  // namespace strata::rpc

#endif  // STRATA_RPC_GRPC_POLLER_TURNS_H_
