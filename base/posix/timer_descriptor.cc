#include "base/posix/timer_descriptor.h"

#include <sys/timerfd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>

#include "base/env.h"
#include "base/host/descriptors.h"

namespace strata {

StatusOr<std::unique_ptr<TimerDescriptor>> TimerDescriptor::New() {
  std::unique_ptr<TimerDescriptor> timer(new TimerDescriptor);
  timer->descriptor_ = NewDescriptor([] {
    return timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
  });
  if (timer->descriptor_ < 0) return ErrnoError("create a timer", errno);
  return timer;
}

TimerDescriptor::~TimerDescriptor() { CloseDescriptor(descriptor_); }

void TimerDescriptor::Set(Duration time) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  itimerspec setting = {};  // disarms it
  if (time != Duration::max()) {
    time = std::max(time, Duration(1));
    setting.it_value = {.tv_sec = time / kSecond,
                        .tv_nsec = (time % kSecond).count()};
  }
  timerfd_settime(descriptor_, TFD_TIMER_ABSTIME, &setting, nullptr);
}

}  // namespace strata
