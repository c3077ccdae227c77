#ifndef STRATA_BASE_MUTEX_H_
#define STRATA_BASE_MUTEX_H_

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <shared_mutex>

#include "base/thread_annotations.h"

namespace strata {

// std::mutex with clang's thread-safety annotations (thread_annotations.h).
class CAPABILITY("mutex") Mutex {
 public:
  Mutex() = default;
  Mutex(const Mutex&) = delete;
  Mutex& operator=(const Mutex&) = delete;

  void Lock() ACQUIRE() { mutex_.lock(); }
  void Unlock() RELEASE() { mutex_.unlock(); }
  bool TryLock() TRY_ACQUIRE(true) { return mutex_.try_lock(); }
  // Tells the analysis what it cannot see: in a callback that is run with the
  // mutex held, for example. Does nothing.
  void AssertHeld() const ASSERT_CAPABILITY(this) {}

 private:
  friend class CondVar;

  std::mutex mutex_;
};

// Holds a mutex until the end of the block, except between an Unlock and the
// next Lock.
class SCOPED_CAPABILITY MutexLock {
 public:
  explicit MutexLock(Mutex* mutex) ACQUIRE(mutex) : mutex_(mutex) {
    mutex_->Lock();
  }
  ~MutexLock() RELEASE() {
    if (held_) mutex_->Unlock();
  }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

  void Unlock() RELEASE() {
    mutex_->Unlock();
    held_ = false;
  }
  void Lock() ACQUIRE() {
    mutex_->Lock();
    held_ = true;
  }

 private:
  Mutex* const mutex_;
  bool held_ = true;
};

// std::shared_mutex in the same way, held to the end of a block by one of its
// two guards.
class CAPABILITY("mutex") SharedMutex {
 public:
  class SCOPED_CAPABILITY Exclusive {
   public:
    explicit Exclusive(SharedMutex* mutex) ACQUIRE(mutex)
        : lock_(mutex->mutex_) {}
    ~Exclusive() RELEASE() {}

   private:
    const std::lock_guard<std::shared_mutex> lock_;
  };

  class SCOPED_CAPABILITY Shared {
   public:
    explicit Shared(SharedMutex* mutex) ACQUIRE_SHARED(mutex)
        : lock_(mutex->mutex_) {}
    ~Shared() RELEASE() {}

   private:
    const std::shared_lock<std::shared_mutex> lock_;
  };

 private:
  std::shared_mutex mutex_;
};

// Waits release the mutex and reacquire it. They may wake spuriously, so check
// the condition in a loop:
//
//   while (!ready_) changed_.Wait(&mutex_);
class CondVar {
 public:
  void Wait(Mutex* mutex) REQUIRES(mutex) {
    std::unique_lock<std::mutex> lock(mutex->mutex_, std::adopt_lock);
    changed_.wait(lock);
    lock.release();  // the caller's again
  }
  // False if `timeout` has passed.
  bool WaitFor(Mutex* mutex, std::chrono::nanoseconds timeout) REQUIRES(mutex) {
    std::unique_lock<std::mutex> lock(mutex->mutex_, std::adopt_lock);
    const bool in_time =
        changed_.wait_for(lock, timeout) == std::cv_status::no_timeout;
    lock.release();
    return in_time;
  }
  void Notify() { changed_.notify_one(); }
  void NotifyAll() { changed_.notify_all(); }

 private:
  std::condition_variable changed_;
};

}  // namespace strata

#endif  // STRATA_BASE_MUTEX_H_
