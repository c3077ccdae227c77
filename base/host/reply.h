#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/mutex.h"

namespace strata {

// One value from one thread to another. Unlike a std::promise, it allocates
// nothing if it is destroyed without one. The threads must share ownership,
// because Take may throw; see FaultDomain::Wait.
template <typename T>
class Reply {
 public:
  void Set(T value) {
    const MutexLock lock(&mutex_);
    value_.emplace(std::move(value));
    changed_.Notify();
  }

  T Take() {
    const MutexLock lock(&mutex_);
    while (!value_.has_value()) FaultDomain::Wait(&changed_, &mutex_);
    return *std::move(value_);
  }

  // Returns whether the value is set.
  bool WaitFor(Duration timeout) {
    const MutexLock lock(&mutex_);
    for (; !value_.has_value() && timeout > Duration::zero();
         timeout -= FaultDomain::kPoll) {
      FaultDomain::CheckProgress();
      changed_.WaitFor(&mutex_, std::min(timeout, FaultDomain::kPoll));
    }
    return value_.has_value();
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  std::optional<T> value_ GUARDED_BY(mutex_);
};

}  // namespace strata
