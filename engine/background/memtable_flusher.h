#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/histogram.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "engine/backend.h"
#include "engine/background/worker.h"
#include "engine/index/memtable.h"
#include "engine/read/keyspace.h"
#include "engine/store_options.h"
#include "engine/store_stats.h"

namespace strata::engine {

// Owns the memtables, which hold the changes that the backend does not have
// yet, and writes them to the backend:
//
//   active memtable   the apply thread adds to it, one log entry after another
//   frozen memtables  complete; frozen between two entries, at a threshold,
//                     after a while or on demand
//   backend           a memtable is written as one batch and synced; then a
//                     view that has it takes its place in the keyspace
//
// After a crash the backend has the state after some entry, whole, and at least
// what flushed() had said; all memtables are lost, and the log brings them
// back.
//
// The flusher also handles backend failures for every writer (Survives).
//
// Its mutex is taken before the keyspace's lock and after a WorkScope began.
class MemtableFlusher {
 public:
  using Callback = std::function<void()>;

  // `after_run` is called, as work, when readers have been shown a view with a
  // memtable that was written. All but `options` outlive the flusher.
  MemtableFlusher(Worker* worker, Backend* backend, Keyspace* keyspace,
                  StoreOptions options, Callback after_run, Logger* logger);

  // Call once, before any other method. Resumes from the backend's state.
  void Open(std::shared_ptr<const View> view, LogIndex applied);

  // --- the apply thread ---

  // Returns the active memtable, which stays so until the entry ends.
  Memtable* BeginEntry();
  // Also called, without BeginEntry(), for an entry that changes nothing.
  void EndEntry(LogIndex index, Term term, uint64_t checksum = 0);
  // The same between entries, for side tables that each member maintains for
  // itself. Null, and not to be ended, once the store is closed or broken.
  Memtable* BeginUnlogged();
  void EndUnlogged();
  // Sets a function that gets each memtable just before it is frozen, under the
  // flusher's lock. Call before the first change.
  void BeforeFreeze(std::function<void(Memtable*)> complete) {
    before_freeze_ = std::move(complete);
  }
  // Abandons the open entry, if any. Nothing is written to the backend any
  // more.
  void Break(const Status& error);
  // The same because of `damage`, of which the store's owner is notified.
  void Halt(const Status& damage);

  // --- any thread ---

  // The last entry whose effects readers can see, and the last in the backend.
  LogIndex applied() const {
    return LogIndex(applied_.load(std::memory_order_acquire));
  }
  LogIndex flushed() const {
    return LogIndex(flushed_.load(std::memory_order_acquire));
  }
  // The backend's growth for each byte of the last large memtable. Rows of just
  // over half a page, or just over a page, take twice their size.
  double stored_per_byte() const {
    return stored_per_byte_.load(std::memory_order_relaxed);
  }
  // See Store::Flush.
  void Flush(std::function<void(Status)> done);
  // A view with all applied changes. Blocks for the open entry and the disk.
  StatusOr<std::shared_ptr<const View>> FlushedView() EXCLUDES(kWork);
  // The error that ended all writing, or OK.
  Status broken() const;
  void Count(StoreStats* stats) const;

  // --- work ---

  // Writes all memtables from this thread. Blocks for the open entry.
  Status FlushAll() REQUIRES(kWork);
  // Whether the memtable with this sequence is in the backend, and so those
  // before it. If not, has them written.
  bool HasFlushed(uint64_t sequence) REQUIRES(kWork);
  // The sequence of the last memtable that has any change made so far.
  uint64_t newest_sequence() const REQUIRES(kWork);
  // Takes no more entries and gives `status` to all waiters.
  void Close(const Status& status) REQUIRES(kWork);

  // Call after writing to the backend: gives readers a view of its new state.
  Status ShowBackend() REQUIRES(kWork) { return SwapView(false); }
  // The same after the entry `index` has written the revisions up to `last`
  // there directly. `add` puts them into the index, in the same step for
  // readers. REQUIRES: all memtables are flushed, and no entry is open
  void ShowIngested(std::shared_ptr<const View> view, Revision last,
                    LogIndex index, const std::function<void(KeyIndex*)>& add)
      REQUIRES(kWork);
  // Call after a failed write. Returns true if the backend is out of space, so
  // the caller may retry after NextRetry(). Otherwise all writing ends, and the
  // store's owner is notified.
  bool Survives(const Status& status) REQUIRES(kWork);
  Duration NextRetry() REQUIRES(kWork);
  // Call when the backend has space again.
  void ResetRetry() REQUIRES(kWork) { retry_delay_ = Duration::zero(); }

 private:
  struct Waiter {
    uint64_t sequence;
    std::function<void(Status)> done;
  };

  bool AtThreshold() const REQUIRES(mutex_);
  void MaybeFreeze() REQUIRES(mutex_);
  void Freeze() REQUIRES(mutex_);  // REQUIRES: no entry is open
  void PostFlush(Duration delay = Duration::zero()) REQUIRES(mutex_);
  void OnTimer() REQUIRES(kWork);
  void AnswerWaiters() REQUIRES(kWork);
  void FlushFrozen() REQUIRES(kWork);
  Status WriteFrozen() REQUIRES(kWork);
  Status TryWriteFrozen() REQUIRES(kWork);
  Status WriteMemtable(const Memtable& memtable) REQUIRES(kWork);
  void FinishFlush(const Memtable& memtable) REQUIRES(kWork);
  Status SwapView(bool drop_frozen) REQUIRES(kWork);
  void NotifyWaiters(uint64_t sequence, const Status& status)
      REQUIRES(kWork, mutex_);

  Worker* const worker_;
  Backend* const backend_;
  Keyspace* const keyspace_;
  const StoreOptions options_;
  const Callback after_run_;
  Logger* const logger_;
  const std::shared_ptr<SpareBlocks> spares_ = std::make_shared<SpareBlocks>();
  std::function<void(Memtable*)> before_freeze_;  // may be null

  std::atomic<uint64_t> applied_{0};
  std::atomic<uint64_t> flushed_{0};
  std::atomic<double> stored_per_byte_{1};
  Duration retry_delay_ GUARDED_BY(kWork) = Duration::zero();

  mutable Mutex mutex_;
  CondVar entry_ended_;
  bool entry_open_ GUARDED_BY(mutex_) = false;
  bool entry_awaited_ GUARDED_BY(mutex_) = false;
  bool freeze_wanted_ GUARDED_BY(mutex_) = false;
  bool timer_set_ GUARDED_BY(mutex_) = false;
  bool flush_posted_ GUARDED_BY(mutex_) = false;
  bool closed_ GUARDED_BY(mutex_) = false;
  std::shared_ptr<Memtable> active_ GUARDED_BY(mutex_);
  // The oldest first. They pile up on a slow disk; the store's owner bounds
  // them by watching memtable_bytes().
  std::deque<std::shared_ptr<Memtable>> frozen_ GUARDED_BY(mutex_);
  uint64_t flushed_sequence_ GUARDED_BY(mutex_) = 0;
  std::vector<Waiter> waiters_ GUARDED_BY(mutex_);
  Status broken_ GUARDED_BY(mutex_);  // permanent

  Histogram commit_;
  Histogram commit_write_;
};

}  // namespace strata::engine
