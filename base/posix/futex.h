#pragma once

#include <atomic>
#include <cstdint>

#include "strata/types.h"

// Waiting on memory that processes share. A waiter owns nothing, so it may be
// killed at any moment. A process may also die just before it would have woken
// the others, so every wait has a timeout.
namespace strata {

// Sleeps if `*word` is `expected`: until FutexWake, for at most `timeout`. May
// return spuriously.
void FutexWait(const std::atomic<uint32_t>* word, uint32_t expected,
               Duration timeout);
// Wakes all waiters.
void FutexWake(const std::atomic<uint32_t>* word);

// Lets threads wait for a condition without a mutex. Any bytes are a valid
// EventCount. Notify makes a system call only if a thread waits.
//
//   const uint32_t seen = event->Read();
//   if (!Condition()) event->Wait(seen, timeout);
class EventCount {
 public:
  uint32_t Read() const { return word_; }
  // Returns immediately if Notify was called since Read returned `seen`.
  void Wait(uint32_t seen, Duration timeout);
  void Notify();

 private:
  static constexpr uint32_t kHasWaiter = 1;

  std::atomic<uint32_t> word_ = 0;  // twice the count, plus kHasWaiter
};

}  // namespace strata
