#pragma once

#include <atomic>
#include <cstdint>

#include "base/mutex.h"
#include "base/status.h"
#include "engine/store/store.h"

namespace strata::embed {

// Applies backpressure to the writers of an embedded store. Bounds the sum of
// the writes in progress and the changes that the backend does not have yet.
// Beyond that limit, a new writer waits for a flush. Thread-safe.
class WriteGate {
 public:
  // Writers wait while `max_bytes` or more are pending.
  explicit WriteGate(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  // Call before the first Enter. `store` must exist until Close has returned.
  void Open(engine::Store* store);

  // Reserves `bytes`; the caller must release them with Leave(bytes). Waits for
  // capacity if `may_wait`. Fails, without reserving, if the disk has failed or
  // is full, or the gate is closed.
  Status Enter(uint64_t bytes, bool may_wait);
  void Leave(uint64_t bytes);
  // Calls Leave at the end of its scope.
  struct Entered {
    ~Entered() { gate->Leave(bytes); }
    WriteGate* gate;
    uint64_t bytes;
  };
  // Whether no write is in progress, and Enter would succeed without waiting,
  // given the store's memtable_bytes(). A write that is not queued need not
  // enter.
  bool IsClear(uint64_t memtable_bytes) const {
    return idle_.load(std::memory_order_acquire) && memtable_bytes < max_bytes_;
  }

  // Call after each flush of the memtable, successful or not. Any thread.
  void OnFlushDone(const Status& status);

  // Fails all waiting calls, and returns when all writers have left.
  void Close();

 private:
  bool IsFull() const REQUIRES(mutex_);
  Status Wait() REQUIRES(mutex_);
  void UpdateIdle() REQUIRES(mutex_);

  const uint64_t max_bytes_;
  // Open, without a writer or a permanent failure. Written under mutex_.
  std::atomic<bool> idle_ = false;

  Mutex mutex_;
  CondVar changed_;
  engine::Store* store_ GUARDED_BY(mutex_) = nullptr;  // null: closed
  uint64_t callers_ GUARDED_BY(mutex_) = 0;            // writers inside
  uint64_t bytes_ GUARDED_BY(mutex_) = 0;              // reserved by them
  uint64_t waiting_ GUARDED_BY(mutex_) = 0;
  // Whether a flush of the memtable has been requested.
  bool asked_ GUARDED_BY(mutex_) = false;
  uint64_t failures_ GUARDED_BY(mutex_) = 0;
  // The latest failure; a permanent one is never replaced.
  Status failure_ GUARDED_BY(mutex_);
};

}  // namespace strata::embed
