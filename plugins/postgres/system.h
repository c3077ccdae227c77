#ifndef STRATA_PLUGINS_POSTGRES_SYSTEM_H_
#define STRATA_PLUGINS_POSTGRES_SYSTEM_H_

#include <chrono>
#include <functional>

#include "strata/status.h"
#include "strata/types.h"

// The plug-in's only use of the clock and of threads. libpq does its own I/O on
// real sockets, so there is nothing to inject.
namespace strata::postgres {

using Deadline = std::chrono::steady_clock::time_point;

Deadline Now();
// Waits longer than a year are shortened to a year.
Deadline DeadlineAfter(Duration duration);
bool HasPassed(Deadline deadline);

// `function` must own everything that it uses.
void RunOnDetachedThread(std::function<void()> function);

// A flag that can be awaited together with a socket. Thread-safe.
class Event {
 public:
  Event();
  ~Event();
  Event(const Event&) = delete;
  Event& operator=(const Event&) = delete;

  // An error if the process had no descriptor left.
  const Status& status() const { return status_; }
  int descriptor() const { return descriptor_; }

  void Set();
  void Clear();
  bool IsSet() const;

 private:
  const int descriptor_;
  const Status status_;
};

// The bytes in the send queue of `socket`; 0 if that is unknown.
int UnacknowledgedBytes(int socket);

enum class Wakeup { kReady, kTimeout, kStopped };

// Waits until `descriptor` is readable, or also writable if `or_writable`.
Wakeup Await(int descriptor, bool or_writable, const Event& stop,
             Deadline deadline);

}  // namespace strata::postgres

#endif  // STRATA_PLUGINS_POSTGRES_SYSTEM_H_
