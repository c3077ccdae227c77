#pragma once

#include <memory>

#include "base/status.h"
#include "strata/types.h"

namespace strata {

// A descriptor that becomes readable at a time, for the program's event loop.
// A forked child gets a placeholder. Thread-safe.
class TimerDescriptor {
 public:
  static StatusOr<std::unique_ptr<TimerDescriptor>> New();
  ~TimerDescriptor();
  TimerDescriptor(const TimerDescriptor&) = delete;
  TimerDescriptor& operator=(const TimerDescriptor&) = delete;

  int get() const { return descriptor_; }
  // It is readable from `time` on, by MonotonicNow, and not before.
  // Duration::max() is never.
  void Set(Duration time);

 private:
  TimerDescriptor() = default;

  int descriptor_ = -1;
};

}  // namespace strata
