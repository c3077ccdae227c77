#include "base/host/threads.h"

#include <pthread.h>

#include <cerrno>
#include <csignal>
#include <memory>
#include <system_error>
#include <utility>

#include "base/host/memory_reserve.h"
#include "base/host/reply.h"

namespace strata {
namespace {

// A thread inherits its creator's mask. If it set its own, a signal could
// arrive first.
class LibrarySignalMask {
 public:
  LibrarySignalMask() {
    sigset_t blocked;
    sigfillset(&blocked);
    // A blocked fault would kill the process without calling its handler.
    for (const int fault : {SIGBUS, SIGSEGV, SIGFPE, SIGILL, SIGTRAP, SIGSYS}) {
      sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, &before_);
  }
  ~LibrarySignalMask() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  LibrarySignalMask(const LibrarySignalMask&) = delete;
  LibrarySignalMask& operator=(const LibrarySignalMask&) = delete;

 private:
  sigset_t before_;
};

}  // namespace

std::thread StartThread(FaultDomain* domain, std::function<void()> body) {
  // Only the new thread may destroy the body's captures.
  const auto run =
      [domain = domain == nullptr ? nullptr : domain->shared_from_this(),
       shared = std::make_shared<std::function<void()>>(std::move(body))] {
        const std::function<void()> once = [&shared] {
          (*shared)();
          *shared = nullptr;
        };
        domain == nullptr ? once() : domain->RunThread(once);
      };
  const LibrarySignalMask mask;
  for (bool last = false;; last = true) {
    try {
      return std::thread(run);
    } catch (const std::system_error& error) {
      if (last) ThrowSystemError(error.code().value(), kCannotStartThread);
      ReleaseMemoryReserve();  // for the stack
    }
  }
}

Status RunInDomain(FaultDomain* domain, std::function<Status()> job) {
  const FaultDomain::Scope scope(domain, FaultDomain::Role::kCritical);
  std::thread thread;
  try {
    const auto result = std::make_shared<Reply<Status>>();
    thread = StartThread(domain, [result, job = std::move(job)] {
      try {
        result->Set(job());
      } catch (const std::system_error& error) {
        result->Set(ExceptionError(error));
      }
    });
    Status status = result->Take();
    thread.join();
    return domain->broken() ? domain->error() : std::move(status);
  } catch (const std::exception& exception) {
    if (thread.joinable()) thread.detach();
    domain->Break(ExceptionError(exception));
    return domain->error();
  }
}

Status NoThreadError() {
  return Contain([] {
    return ExceptionError(
        std::system_error(EAGAIN, std::generic_category(), kCannotStartThread));
  });
}

void ThrowSystemError(int error_number, const char* what) {
  throw std::system_error(error_number, std::generic_category(), what);
}

Duration MonotonicNow() {
  return std::chrono::steady_clock::now().time_since_epoch();
}

int64_t SystemWallNow() {
  return Duration(std::chrono::system_clock::now().time_since_epoch()).count();
}

void SleepFor(Duration duration) { std::this_thread::sleep_for(duration); }

}  // namespace strata
