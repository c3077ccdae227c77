#pragma once

#include <pthread.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>  // for programs that get it through this header
#include <cstdint>
#include <ctime>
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
//
// This is no std::condition_variable, because a libstdc++ that was built for an
// old glibc measures its timeouts by the wall clock. If that clock then steps
// back by an hour, every timer is an hour late.
class CondVar {
 public:
  CondVar() {
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&changed_, &attributes);
    pthread_condattr_destroy(&attributes);
  }
  ~CondVar() { pthread_cond_destroy(&changed_); }
  CondVar(const CondVar&) = delete;
  CondVar& operator=(const CondVar&) = delete;

  void Wait(Mutex* mutex) REQUIRES(mutex) {
    pthread_cond_wait(&changed_, mutex->mutex_.native_handle());
  }
  // False if `timeout` has passed.
  bool WaitFor(Mutex* mutex, std::chrono::nanoseconds timeout) REQUIRES(mutex) {
    using std::chrono::nanoseconds;
    constexpr int64_t kSecond = 1'000'000'000;
    const nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
    const nanoseconds end =
        now + std::clamp(timeout, nanoseconds(0), nanoseconds::max() - now);
    const timespec deadline = {end.count() / kSecond, end.count() % kSecond};
    return pthread_cond_timedwait(&changed_, mutex->mutex_.native_handle(),
                                  &deadline) == 0 &&
           std::chrono::steady_clock::now().time_since_epoch() < end;
  }
  void Notify() { pthread_cond_signal(&changed_); }
  void NotifyAll() { pthread_cond_broadcast(&changed_); }

 private:
  pthread_cond_t changed_;
};

}  // namespace strata
