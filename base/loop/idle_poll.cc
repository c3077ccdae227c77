#include "base/loop/idle_poll.h"

#include <pthread.h>
#include <sched.h>

#include <chrono>

namespace strata {
namespace {

using Clock = std::chrono::steady_clock;

// Polls between two clock reads; brief compared with any useful polling time.
constexpr int kLooks = 64;

}  // namespace

IdlePoll::IdlePoll(Duration time, int threads) : time_(time) {
  if (time <= Duration::zero()) return;
  threads_.reserve(threads);
  for (int i = 0; i < threads; ++i) {
    threads_.emplace_back([this] { Run(); });
    pthread_setname_np(threads_.back().native_handle(), "idle-poll");
  }
}

IdlePoll::~IdlePoll() {
  stopping_ = true;
  Touch();
  for (std::thread& thread : threads_) thread.join();
}

void IdlePoll::Touch() {
  if (threads_.empty()) return;
  // A thread that stops polling either sees this increment before it waits, or
  // is missing from polling_ below and gets notified.
  work_.fetch_add(1);
  if (polling_.load() < static_cast<int>(threads_.size())) work_.notify_all();
}

void IdlePoll::Run() {
  const sched_param none = {};
  // At any other priority, polling would take CPU time from real work.
  if (sched_setscheduler(/*pid=*/0, SCHED_IDLE, &none) != 0) return;
  for (;;) {
    polling_.fetch_add(1);
    const uint32_t seen = Poll();
    polling_.fetch_sub(1);
    // The destructor sets stopping_ before its last Touch(), so a thread that
    // saw the touch sees the flag.
    if (stopping_) return;
    work_.wait(seen);
  }
}

uint32_t IdlePoll::Poll() {
  uint32_t seen = work_;
  Clock::time_point end = Clock::now() + time_;
  while (!stopping_) {
    for (int i = 0; i < kLooks; ++i) {
      const uint32_t now = work_.load(std::memory_order_relaxed);
      if (now == seen) continue;
      seen = now;
      end = Clock::now() + time_;
    }
    if (Clock::now() >= end) break;
  }
  return seen;
}

}  // namespace strata
