#pragma once

#include <atomic>

#include "base/mutex.h"
#include "base/thread_annotations.h"
#include "base/thread_shards.h"

namespace strata {

// A reader-writer lock in which a waiting writer goes before later readers:
// std::shared_mutex would let a stream of readers keep a writer out for ever.
// Readers on different threads write to different cache lines. Not recursive,
// shared or not; released by the thread that took it.
//
// Each side announces itself and then looks for the other, with sequentially
// consistent operations, so at least one of the two sees the other.
class CAPABILITY("lock") RwLock {
 public:
  void Lock() ACQUIRE() {
    while (overtaken_ > 0 || writer_.exchange(true)) AwaitTurn();
    if (readers_.Sum() != 0) AwaitReaders();
  }
  void Unlock() RELEASE() {
    writer_ = false;
    if (sleeping_) Wake();
  }
  void LockShared() ACQUIRE_SHARED() {
    if (!TryEnter()) AwaitEntry();
  }
  void UnlockShared() RELEASE_SHARED() { Leave(); }

 private:
  bool TryEnter() {
    ++readers_.local();
    if (!writer_) return true;
    Leave();
    return false;
  }
  void Leave() {
    --readers_[ThreadShards::ThreadNumber()];
    if (sleeping_) Wake();
  }
  template <typename Condition>
  void Await(const Condition& condition);
  [[gnu::cold]] void AwaitEntry();
  [[gnu::cold]] void AwaitTurn();
  [[gnu::cold]] void AwaitReaders();
  [[gnu::cold]] void Wake();

  ThreadShards readers_;
  std::atomic<bool> writer_ = false;    // holds the lock, or waits for readers
  std::atomic<bool> sleeping_ = false;  // a thread may be waiting for changed_
  // Readers that have waited long. The next writer lets them in first.
  std::atomic<int> overtaken_ = 0;
  Mutex mutex_;
  CondVar changed_;
};

// Holds a lock exclusively from here to the end of the block.
class SCOPED_CAPABILITY WriterLock {
 public:
  explicit WriterLock(RwLock* lock) ACQUIRE(lock) : lock_(lock) {
    lock_->Lock();
  }
  ~WriterLock() RELEASE() { lock_->Unlock(); }
  WriterLock(const WriterLock&) = delete;
  WriterLock& operator=(const WriterLock&) = delete;

 private:
  RwLock* const lock_;
};

// Shares a lock from here to the end of the block.
class SCOPED_CAPABILITY ReaderLock {
 public:
  explicit ReaderLock(RwLock* lock) ACQUIRE_SHARED(lock) : lock_(lock) {
    lock_->LockShared();
  }
  ~ReaderLock() RELEASE() { lock_->UnlockShared(); }
  ReaderLock(const ReaderLock&) = delete;
  ReaderLock& operator=(const ReaderLock&) = delete;

 private:
  RwLock* const lock_;
};

}  // namespace strata
