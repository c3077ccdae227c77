#pragma once

#include <atomic>
#include <cstdint>

#include "base/mutex.h"
#include "base/status.h"
#include "base/thread_shards.h"
#include "node/common/errors.h"

namespace strata::embed {

// The error of a call after Close. It equals etcd's for a stopped server.
[[gnu::cold]] inline Status StoreClosedError() {
  return errors::Stopped().WithHint("the store is closed");
}

// Counts the calls in progress on an object, so that closing it can refuse new
// calls and wait for the others. A call costs two atomic operations on its
// thread's cache line, and takes no lock. Thread-safe.
class CallGate {
 public:
  // One call, from construction to destruction.
  class Call {
   public:
    explicit Call(CallGate* gate) : gate_(gate), shard_(gate->Enter()) {}
    ~Call() {
      if (!refused() && shard_->fetch_sub(1) == kClosed + 1)
        gate_->CountDrained();
    }
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    // The gate is closed: the caller must not use the object.
    bool refused() const { return shard_ == nullptr; }

   private:
    CallGate* const gate_;
    std::atomic<uint64_t>* const shard_;
  };

  // Refuses all later calls. Call once.
  void Close() {
    closed_ = true;
    for (size_t i = 0; i < ThreadShards::kShards; ++i) {
      if (shards_[i].fetch_or(kClosed) == 0) CountDrained();
    }
  }
  bool closed() const { return closed_; }
  bool has_calls() const { return (shards_.Sum() & ~kClosed) != 0; }

  // Waits until no call is in progress. REQUIRES: closed()
  void Drain() {
    const MutexLock lock(&mutex_);
    while (drained_ < ThreadShards::kShards) changed_.Wait(&mutex_);
  }

 private:
  static constexpr uint64_t kClosed = uint64_t{1} << 63;

  // A refused call is never counted, so a shard's count reaches zero only once
  // after Close.
  [[gnu::always_inline]] std::atomic<uint64_t>* Enter() {
    std::atomic<uint64_t>& shard = shards_.local();
    uint64_t state = shard.load(std::memory_order_relaxed);
    while (!closed_ && (state & kClosed) == 0) {
      if (shard.compare_exchange_weak(state, state + 1)) return &shard;
    }
    return nullptr;
  }
  [[gnu::cold, gnu::noinline]] void CountDrained() {
    const MutexLock lock(&mutex_);
    ++drained_;
    changed_.NotifyAll();
  }

  ThreadShards shards_;  // each has kClosed, plus its calls in progress
  std::atomic<bool> closed_ = false;
  Mutex mutex_;
  CondVar changed_;
  size_t drained_ GUARDED_BY(mutex_) = 0;  // shards
};

}  // namespace strata::embed
