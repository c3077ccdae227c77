#include "plugins/postgres/system.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <thread>
#include <utility>

namespace strata::postgres {

Deadline Now() { return std::chrono::steady_clock::now(); }

Deadline DeadlineAfter(Duration duration) {
  return Now() + std::clamp<Duration>(duration, Duration::zero(),
                                      std::chrono::years(1));
}

bool HasPassed(Deadline deadline) { return Now() >= deadline; }

void RunOnDetachedThread(std::function<void()> function) {
  std::thread(std::move(function)).detach();
}

Event::Event()
    : descriptor_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      status_(descriptor_ < 0 ? ErrnoError("eventfd", errno) : Status::Ok()) {}

Event::~Event() {
  if (descriptor_ >= 0) close(descriptor_);
}

void Event::Set() { eventfd_write(descriptor_, 1); }

void Event::Clear() {
  eventfd_t count = 0;
  eventfd_read(descriptor_, &count);
}

bool Event::IsSet() const {
  pollfd watched = {.fd = descriptor_, .events = POLLIN, .revents = 0};
  return poll(&watched, 1, 0) > 0;
}

int UnacknowledgedBytes(int socket) {
  int bytes = 0;
  return ioctl(socket, TIOCOUTQ, &bytes) == 0 ? bytes : 0;
}

Wakeup Await(int descriptor, bool or_writable, const Event& stop,
             Deadline deadline) {
  pollfd watched[] = {{.fd = stop.descriptor(), .events = POLLIN, .revents = 0},
                      {.fd = descriptor, .events = POLLIN, .revents = 0}};
  if (or_writable) watched[1].events |= POLLOUT;
  do {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - Now());
    if (poll(watched, 2, std::clamp<int64_t>(left.count(), 0, 60'000)) > 0) {
      return watched[0].revents != 0 ? Wakeup::kStopped : Wakeup::kReady;
    }
  } while (!HasPassed(deadline));
  return Wakeup::kTimeout;
}

}  // namespace strata::postgres
