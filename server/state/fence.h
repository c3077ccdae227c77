#ifndef STRATA_SERVER_STATE_FENCE_H_
#define STRATA_SERVER_STATE_FENCE_H_

#include <atomic>
#include <utility>

#include "base/mutex.h"
#include "base/status.h"

namespace strata::server {

// Keeps the clients of a replaced cluster from taking it for the real one. If
// NodeDeps::observer is also a Fence, the node refuses writes, renewals of
// leases and linearizable reads while it is closed. Thread-safe.
class Fence {
 public:
  // Closes the fence with this error for clients, or opens it with OK.
  void SetRefusal(Status refusal) {
    const MutexLock lock(&mutex_);
    closed_ = !refusal.ok();
    refusal_ = std::move(refusal);
  }
  Status refusal() const {
    if (!closed_) return Status::Ok();
    const MutexLock lock(&mutex_);
    return refusal_;
  }

 private:
  std::atomic<bool> closed_ = false;  // saves each request the lock
  mutable Mutex mutex_;
  Status refusal_ GUARDED_BY(mutex_);
};

}  // namespace strata::server

#endif  // STRATA_SERVER_STATE_FENCE_H_
