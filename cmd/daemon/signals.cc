#include "cmd/daemon/signals.h"

#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <thread>
#include <utility>

#include "base/mutex.h"
#include "base/posix/stderr_logger.h"

namespace strata::daemon {
namespace {

// How long an orderly stop may take before the process is forced to exit.
// Together with the log's flush, this is less than the 30 seconds after which
// Kubernetes kills a container by default.
constexpr Duration kStopTimeout = std::chrono::seconds(25);

sigset_t StopSignals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  return signals;
}

// The log that FlushAndDie flushes. It is global because a signal handler
// cannot be given an argument.
std::atomic<ServerLog*> log_of_faults = nullptr;

// A flush takes a mutex, which the faulting thread may hold. The alarm ends the
// process in that case.
void FlushAndDie(int signal) {
  alarm(5);
  log_of_faults.load()->Flush();
  std::signal(signal, SIG_DFL);
  raise(signal);
}

void FlushAtFaults(ServerLog* log) {
  log_of_faults = log;
  for (const int fault : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
    struct sigaction action = {};
    sigaction(fault, nullptr, &action);
    // Keep a handler that is already installed, such as a sanitizer's.
    if (action.sa_handler != SIG_DFL) continue;
    action.sa_handler = FlushAndDie;
    sigaction(fault, &action, nullptr);
  }
}

}  // namespace

struct Signals::State {
  [[noreturn]] void Receive(const sigset_t& awaited);
  [[noreturn]] void EnforceStop();

  Mutex mutex;
  CondVar changed;
  int stop_signal GUARDED_BY(mutex) = 0;  // 0: none has come
  bool hangup GUARDED_BY(mutex) = false;
  std::shared_ptr<ServerLog> log GUARDED_BY(mutex);  // may be null
};

void Signals::State::Receive(const sigset_t& awaited) {
  int signal = SIGHUP;
  while (signal == SIGHUP) {
    sigwait(&awaited, &signal);
    const MutexLock lock(&mutex);
    if (signal == SIGHUP) {
      hangup = true;
    } else {
      stop_signal = signal;
    }
    changed.NotifyAll();
  }
  EnforceStop();
}

void Signals::State::EnforceStop() {
  const sigset_t signals = StopSignals();
  pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  std::this_thread::sleep_for(kStopTimeout);
  const MutexLock lock(&mutex);
  OrStderr(log == nullptr ? Logger::Null() : log.get())
      ->Error(
          "the orderly stop has not finished in time; exiting without it. No "
          "acknowledged write is lost. See docs/hangs.md for the causes",
          {{"seconds", kStopTimeout / std::chrono::seconds(1)}});
  if (log != nullptr) log->Flush();
  FlushStderrLog();
  std::_Exit(EXIT_FAILURE);
}

Signals::Signals(bool takes_hangup) : state_(std::make_shared<State>()) {
  sigset_t awaited = StopSignals();
  if (takes_hangup) sigaddset(&awaited, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &awaited, nullptr);
  std::thread thread([state = state_, awaited] { state->Receive(awaited); });
  pthread_setname_np(thread.native_handle(), "signals");
  thread.detach();
}

void Signals::UseLog(std::shared_ptr<ServerLog> log) {
  FlushAtFaults(log.get());
  const MutexLock lock(&state_->mutex);
  state_->log = std::move(log);
}

bool Signals::Pause(Duration duration) {
  const auto end = std::chrono::steady_clock::now() + duration;
  const MutexLock lock(&state_->mutex);
  while (state_->stop_signal == 0 &&
         state_->changed.WaitFor(&state_->mutex,
                                 end - std::chrono::steady_clock::now())) {
  }
  return state_->stop_signal != 0;
}

bool Signals::Wait(Logger* logger) {
  const MutexLock lock(&state_->mutex);
  while (state_->stop_signal == 0) {
    if (std::exchange(state_->hangup, false)) return false;
    state_->changed.Wait(&state_->mutex);
  }
  logger->Info("received signal; shutting down",
               {{"signal",
                 state_->stop_signal == SIGTERM ? "terminated" : "interrupt"}});
  return true;
}

}  // namespace strata::daemon
