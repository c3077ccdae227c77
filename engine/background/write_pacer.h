#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>

#include "base/loop.h"
#include "base/mutex.h"
#include "engine/backend.h"
#include "engine/read/keyspace.h"

namespace strata::engine {

// Slows writers down while the work that frees space is behind, so that a
// store's size follows what it keeps and not how fast it is written.
//
// A task that begins gives the writers an allowance: an eighth of the store's
// size, plus half of what the task frees. It is assumed to take as long again
// as it has taken so far, and the rest of the allowance is spread over that
// time. So a steady writer loses nothing until it has used half, then slows
// down gradually, and never stops.
//
// Thread-safe. Its mutex is a leaf, but Begin takes the keyspace's lock.
class WritePacer {
 public:
  enum class Task { kCompaction, kMerge };

  // The pointers must outlive this object.
  WritePacer(const Loop* clock, const Backend* backend,
             const Keyspace* keyspace)
      : clock_(clock), backend_(backend), keyspace_(keyspace) {}

  // Each does nothing if the task has begun, or has ended. A task must end
  // while it waits for something that slower writers would not bring about.
  void Begin(Task task);
  void End(Task task);
  // Ends the compaction's task, and begins it again when written() reaches
  // `bytes`, however busy the background thread is then.
  void PostponeCompaction(uint64_t bytes);
  void Freed(Task task, uint64_t bytes);
  // Whether the writers have used half of the task's allowance.
  bool IsBehind(Task task) const;
  bool has_tasks() const { return has_tasks_.load(std::memory_order_relaxed); }

  // Sets the bytes of all rows put so far. Each new byte takes
  // `stored_per_byte` in the backend. The apply thread, without the keyspace's
  // lock.
  void SetWritten(uint64_t bytes, double stored_per_byte = 1);
  // What those rows take in the backend, which is also what tasks free.
  uint64_t written() const { return written_.load(std::memory_order_relaxed); }
  // The bytes of all rows put so far, before the backend's compression.
  uint64_t put_bytes() const {
    return put_bytes_.load(std::memory_order_relaxed);
  }
  // See Store::write_delay.
  Duration Delay() const;

 private:
  struct Allowance {
    Time began;
    int64_t granted;  // bytes, at the beginning
    int64_t left;     // may be negative
    Time next_write;
  };

  Allowance NewAllowance() const;
  void Set(Task task, const std::optional<Allowance>& allowance)
      REQUIRES(mutex_);

  const Loop* const clock_;
  const Backend* const backend_;
  const Keyspace* const keyspace_;

  std::atomic<uint64_t> put_bytes_ = 0;  // written by the apply thread
  std::atomic<uint64_t> written_ = 0;
  // See PostponeCompaction. Written with mutex_ held.
  std::atomic<uint64_t> postponed_until_ = UINT64_MAX;
  std::atomic<bool> has_tasks_ = false;  // written with mutex_ held

  mutable Mutex mutex_;
  std::array<std::optional<Allowance>, 2> tasks_ GUARDED_BY(mutex_);
};

// The bytes of a backend's current rows, without compression.
inline uint64_t RowBytes(const BackendSizes& sizes) {
  return sizes.in_use_bytes - sizes.pending_bytes + sizes.saved_bytes;
}

}  // namespace strata::engine
