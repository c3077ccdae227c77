#pragma once

#include <atomic>
#include <cstdint>
#include <thread>
#include <vector>

#include "base/loop.h"

namespace strata {

// Keeps cores awake for a while after there was work. A core that goes idle
// while a thread waits for the disk or a client is slow to wake: in a virtual
// machine, as slow as the disk. On a polling core the thread resumes
// immediately. The only cost is CPU time: the polling threads are in the
// scheduler's idle class, so every other thread takes precedence.
class IdlePoll {
 public:
  // Polls for `time` after each Touch, on `threads` threads; 0: not at all.
  IdlePoll(Duration time, int threads);
  ~IdlePoll();

  IdlePoll(const IdlePoll&) = delete;
  IdlePoll& operator=(const IdlePoll&) = delete;

  // Reports work. Thread-safe; makes a system call only if a poller had
  // stopped.
  void Touch();

  // Threads that poll now. Any thread.
  int polling() const { return polling_; }

 private:
  void Run();
  // Spins until there has been no work for time_. Returns the last work_ seen.
  uint32_t Poll();

  const Duration time_;
  std::atomic<uint32_t> work_ = 0;  // counts calls of Touch(); wraps
  std::atomic<int> polling_ = 0;
  std::atomic<bool> stopping_ = false;
  std::vector<std::thread> threads_;  // constructed last
};

}  // namespace strata
