#include "plugins/postgres/system.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <system_error>
#include <thread>
#include <utility>

namespace strata::postgres {
namespace {

StatusOr<std::vector<std::string>> Resolve(const std::string& host) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  int error = getaddrinfo(host.c_str(), nullptr, &hints, &found);
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owned(found,
                                                                 freeaddrinfo);
  std::vector<std::string> numbers;
  for (; found != nullptr; found = found->ai_next) {
    char number[NI_MAXHOST];
    error = getnameinfo(found->ai_addr, found->ai_addrlen, number,
                        sizeof(number), nullptr, 0, NI_NUMERICHOST);
    if (error == 0) numbers.emplace_back(number);
  }
  if (!numbers.empty()) return numbers;
  return UnavailableError("could not translate host name \"" + host +
                          "\" to address: " + gai_strerror(error));
}

// The first descriptor is that of the stop event.
Wakeup Poll(std::span<pollfd> watched, Deadline deadline) {
  do {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - Now());
    if (poll(watched.data(), watched.size(),
             std::clamp<int64_t>(left.count(), 0, 60'000)) > 0) {
      return watched[0].revents != 0 ? Wakeup::kStopped : Wakeup::kReady;
    }
  } while (!HasPassed(deadline));
  return Wakeup::kTimeout;
}

}  // namespace

Deadline Now() { return std::chrono::steady_clock::now(); }

Deadline DeadlineAfter(Duration duration) {
  return Now() + std::clamp<Duration>(duration, Duration::zero(),
                                      std::chrono::years(1));
}

bool HasPassed(Deadline deadline) { return Now() >= deadline; }

Event::Event()
    : descriptor_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      status_(descriptor_ < 0 ? ErrnoError("eventfd", errno) : Status::Ok()) {}

Event::~Event() {
  if (descriptor_ >= 0) close(descriptor_);
}

void Event::Set() {
  is_set_ = true;
  eventfd_write(descriptor_, 1);
}

void Event::Clear() {
  is_set_ = false;
  eventfd_t count = 0;
  eventfd_read(descriptor_, &count);
}

bool IsNumericAddress(const std::string& host) {
  in6_addr parsed = {};
  return inet_pton(AF_INET, host.c_str(), &parsed) == 1 ||
         inet_pton(AF_INET6, host.c_str(), &parsed) == 1;
}

StatusOr<std::shared_ptr<const NameLookup>> NameLookup::Start(
    const std::string& host) {
  const auto lookup = std::make_shared<NameLookup>();
  STRATA_RETURN_IF_ERROR(lookup->done.status());
  try {
    std::thread([lookup, host] {
      StatusOr<std::vector<std::string>> numbers = Resolve(host);
      const std::lock_guard lock(lookup->mutex_);
      lookup->result_ = std::move(numbers);
      lookup->done.Set();
    }).detach();
  } catch (const std::system_error& error) {
    return UnavailableError("cannot start a thread to look up " + host + ": " +
                            error.what());
  }
  return std::shared_ptr<const NameLookup>(lookup);
}

StatusOr<std::vector<std::string>> NameLookup::result() const {
  const std::lock_guard lock(mutex_);
  return result_;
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
  return Poll(watched, deadline);
}

Wakeup AwaitAny(std::span<Watched> watched, const Event& stop,
                Deadline deadline) {
  std::vector<pollfd> all = {{stop.descriptor(), POLLIN, 0}};
  for (const Watched& one : watched) {
    all.push_back({one.descriptor, POLLIN, 0});
    if (one.for_writing) all.back().events = POLLOUT;
  }
  const Wakeup wakeup = Poll(all, deadline);
  for (size_t i = 0; i < watched.size(); ++i) {
    watched[i].is_ready = all[i + 1].revents != 0;
  }
  return wakeup;
}

}  // namespace strata::postgres
