#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>

#include "base/host/descriptors.h"
#include "base/mutex.h"
#include "strata/session.h"

namespace strata::c {

// The threads of one store's locks. A renewal may wait for a network, so many
// locks get several. A thread ends with its last user. Thread-safe.
class Keepers {
 public:
  ~Keepers() {
    if (pool_.load()->forks == ForkCount()) delete pool_.load();
  }

  std::shared_ptr<SessionKeeper> Get() {
    Pool* const pool = OwnPool();
    const MutexLock lock(&pool->mutex);
    std::weak_ptr<SessionKeeper>* chosen = pool->keepers.data();
    for (std::weak_ptr<SessionKeeper>& each : pool->keepers) {
      if (chosen->use_count() < kLocksPerThread) break;
      if (each.use_count() < chosen->use_count()) chosen = &each;
    }
    std::shared_ptr<SessionKeeper> keeper = chosen->lock();
    if (keeper == nullptr) *chosen = keeper = std::make_shared<SessionKeeper>();
    return keeper;
  }

 private:
  static constexpr int kThreadsMax = 8;
  static constexpr int kLocksPerThread = 16;  // until all threads exist

  struct Pool {
    const uint64_t forks = ForkCount();
    Mutex mutex;
    std::array<std::weak_ptr<SessionKeeper>, kThreadsMax> keepers
        GUARDED_BY(mutex);
  };

  // A forked child has neither the threads nor a usable mutex.
  Pool* OwnPool() {
    Pool* seen = pool_;
    if (seen->forks == ForkCount()) return seen;
    auto own = std::make_unique<Pool>();
    return pool_.compare_exchange_strong(seen, own.get()) ? own.release()
                                                          : seen;
  }

  std::atomic<Pool*> pool_ = new Pool;  // owned, unless it is inherited
};

}  // namespace strata::c
