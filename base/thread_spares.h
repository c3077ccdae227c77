#pragma once

#include <array>
#include <atomic>
#include <memory>

#include "base/thread_shards.h"

namespace strata {

// Keeps an object that is costly to create for a thread's next call: at most
// ThreadShards::kShards in all. Thread-safe, without a lock.
template <typename T>
class ThreadSpares {
 public:
  ThreadSpares() = default;
  ~ThreadSpares() {
    for (const Slot& slot : slots_) delete slot.spare.load();
  }
  ThreadSpares(const ThreadSpares&) = delete;
  ThreadSpares& operator=(const ThreadSpares&) = delete;

  // Null if this thread has none.
  std::unique_ptr<T> Take() { return Exchange(nullptr); }
  void Return(std::unique_ptr<T> spare) { Exchange(spare.release()); }

 private:
  struct alignas(64) Slot {
    std::atomic<T*> spare = nullptr;  // owned
  };

  std::unique_ptr<T> Exchange(T* spare) {
    return std::unique_ptr<T>(
        slots_[ThreadShards::ThreadNumber()].spare.exchange(spare));
  }

  std::array<Slot, ThreadShards::kShards> slots_;
};

}  // namespace strata
