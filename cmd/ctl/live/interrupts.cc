#include "cmd/ctl/live/interrupts.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <utility>

#include "base/check.h"

namespace strata::ctl {
namespace {

// A signal handler can do little more than write to a pipe. Set before the
// handler is installed, so it needs no lock.
int wake_pipe[2] = {-1, -1};

constexpr char kSignal = 's';
constexpr char kEnd = 'e';

void Wake(char why) {
  const int saved = errno;
  const ssize_t written = write(wake_pipe[1], &why, 1);
  static_cast<void>(written);  // A full pipe also wakes the reader.
  errno = saved;
}

void Handle(void (*function)(int)) {
  struct sigaction action = {};
  action.sa_handler = function;
  action.sa_flags = SA_RESTART;
  sigemptyset(&action.sa_mask);
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  // Under nohup, SIGHUP stays ignored.
  struct sigaction hangup = {};
  sigaction(SIGHUP, nullptr, &hangup);
  if (hangup.sa_handler != SIG_IGN) sigaction(SIGHUP, &action, nullptr);
}

void OnSignal(int /*signal*/) { Wake(kSignal); }

}  // namespace

Interrupts::Interrupts(std::function<void()> on_interrupt)
    : on_interrupt_(std::move(on_interrupt)) {
  CHECK(wake_pipe[0] == -1) << "only one Interrupts may exist at a time";
  CHECK(pipe2(wake_pipe, O_CLOEXEC) == 0) << "cannot create the signal pipe";
  thread_ = std::thread([this] {
    char why = 0;
    while (read(wake_pipe[0], &why, 1) < 0 && errno == EINTR) {
    }
    if (why == kSignal) on_interrupt_();
  });
  Handle(OnSignal);
}

Interrupts::~Interrupts() {
  Handle(SIG_DFL);
  Wake(kEnd);
  thread_.join();
  for (int& end : wake_pipe) {
    close(end);
    end = -1;
  }
}

}  // namespace strata::ctl
