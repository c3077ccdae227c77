#pragma once

#include <memory>

#include "base/logger.h"
#include "base/loop.h"
#include "cmd/daemon/flags/logger.h"

namespace strata::daemon {

// Receives the process's signals on a thread of its own, so that they work
// whatever the other threads wait for. Thread-safe.
//
// SIGTERM and SIGINT request an orderly stop. If the process is still running
// 25 seconds later, it exits with the status 1, which is as safe as a crash. A
// second such signal ends it immediately.
class Signals {
 public:
  // Call before a second thread exists. Unless `takes_hangup` is set, SIGHUP
  // ends the process, as it ends etcd.
  explicit Signals(bool takes_hangup);

  // Sets the log that reports a forced exit after a stop has timed out. An
  // abort or a crash flushes this log, so that the lines before the fault are
  // not lost.
  void UseLog(std::shared_ptr<ServerLog> log);

  // Sleeps, and returns true as soon as a stop has been requested.
  bool Pause(Duration duration);
  // Waits for a signal. Returns false for SIGHUP. For a request to stop, it
  // logs the signal and returns true.
  bool Wait(Logger* logger);

 private:
  struct State;

  // Shared with the thread, which ends only with the process.
  const std::shared_ptr<State> state_;
};

}  // namespace strata::daemon
