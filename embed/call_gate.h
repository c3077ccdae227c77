#ifndef STRATA_EMBED_CALL_GATE_H_
#define STRATA_EMBED_CALL_GATE_H_

#include <atomic>
#include <cstdint>

#include "base/mutex.h"
#include "base/status.h"
#include "server/errors.h"

namespace strata::embed {

// The error of a call after Close. It equals etcd's for a stopped server.
inline Status StoreClosedError() {
  return errors::Stopped().WithHint("the store is closed");
}

// Counts the calls in progress on an object, so that closing it can refuse new
// calls and wait for the others. A call costs two atomic operations and takes
// no lock. Thread-safe.
class CallGate {
 public:
  // One call, from construction to destruction.
  class Call {
   public:
    explicit Call(CallGate* gate) : gate_(gate->Enter() ? gate : nullptr) {}
    ~Call() {
      if (gate_ != nullptr) gate_->Leave();
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    // The gate is closed: the caller must not use the object.
    bool refused() const { return gate_ == nullptr; }

   private:
    CallGate* const gate_;
  };

  // Refuses all later calls. Call once.
  void Close() {
    if (state_.fetch_or(kClosed) == 0) SetDrained();
  }
  bool closed() const { return (state_.load() & kClosed) != 0; }

  // Waits until no call is in progress. REQUIRES: closed()
  void Drain() {
    const MutexLock lock(&mutex_);
    while (!drained_) changed_.Wait(&mutex_);
  }

 private:
  static constexpr uint64_t kClosed = uint64_t{1} << 63;

  // A refused call is never counted, so the count reaches zero only once after
  // Close.
  bool Enter() {
    uint64_t state = state_.load(std::memory_order_relaxed);
    while ((state & kClosed) == 0) {
      if (state_.compare_exchange_weak(state, state + 1)) return true;
    }
    return false;
  }
  void Leave() {
    if (state_.fetch_sub(1) == kClosed + 1) SetDrained();
  }
  void SetDrained() {
    const MutexLock lock(&mutex_);
    drained_ = true;
    changed_.NotifyAll();
  }

  std::atomic<uint64_t> state_ = 0;  // kClosed, plus the calls in progress
  Mutex mutex_;
  CondVar changed_;
  bool drained_ GUARDED_BY(mutex_) = false;
};

}  // namespace strata::embed

#endif  // STRATA_EMBED_CALL_GATE_H_
