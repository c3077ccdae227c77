#ifndef STRATA_ENGINE_KEYSPACE_RW_LOCK_H_
#define STRATA_ENGINE_KEYSPACE_RW_LOCK_H_

#include <pthread.h>

#include "base/check.h"
#include "base/thread_annotations.h"

namespace strata::engine {

// A reader-writer lock in which a waiting writer goes before later readers:
// std::shared_mutex would let a stream of readers keep a writer out for ever.
// Not recursive, shared or not.
class CAPABILITY("lock") RwLock {
 public:
  RwLock() {
    pthread_rwlockattr_t attributes;
    CHECK_EQ(pthread_rwlockattr_init(&attributes), 0);
    CHECK_EQ(pthread_rwlockattr_setkind_np(
                 &attributes, PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP),
             0);
    CHECK(pthread_rwlock_init(&lock_, &attributes) == 0);
    pthread_rwlockattr_destroy(&attributes);
  }
  ~RwLock() { pthread_rwlock_destroy(&lock_); }
  RwLock(const RwLock&) = delete;
  RwLock& operator=(const RwLock&) = delete;

  void Lock() ACQUIRE() { CHECK(pthread_rwlock_wrlock(&lock_) == 0); }
  void Unlock() RELEASE() { CHECK(pthread_rwlock_unlock(&lock_) == 0); }
  void LockShared() ACQUIRE_SHARED() {
    CHECK(pthread_rwlock_rdlock(&lock_) == 0);
  }
  void UnlockShared() RELEASE_SHARED() {
    CHECK(pthread_rwlock_unlock(&lock_) == 0);
  }

 private:
  pthread_rwlock_t lock_;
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

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_RW_LOCK_H_
