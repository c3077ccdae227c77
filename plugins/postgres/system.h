#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <vector>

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
  bool IsSet() const { return is_set_; }

 private:
  const int descriptor_;
  const Status status_;
  std::atomic<bool> is_set_ = false;
};

bool IsNumericAddress(const std::string& host);

// A DNS lookup, which cannot be cancelled. It runs on a thread of its own,
// which shares this object. Thread-safe.
class NameLookup {
 public:
  static StatusOr<std::shared_ptr<const NameLookup>> Start(
      const std::string& host);

  // At least one numeric address, or an error. REQUIRES: `done` is set
  StatusOr<std::vector<std::string>> result() const;

  Event done;

 private:
  mutable std::mutex mutex_;
  StatusOr<std::vector<std::string>> result_ = std::vector<std::string>();
};

// The bytes in the send queue of `socket`; 0 if that is unknown.
int UnacknowledgedBytes(int socket);

enum class Wakeup { kReady, kTimeout, kStopped };

// Waits until `descriptor` is readable, or also writable if `or_writable`.
Wakeup Await(int descriptor, bool or_writable, const Event& stop,
             Deadline deadline);

struct Watched {
  int descriptor = -1;
  bool for_writing = false;  // instead of for reading
  bool is_ready = false;
};

// Waits until one is ready, and sets `is_ready` of each.
Wakeup AwaitAny(std::span<Watched> watched, const Event& stop,
                Deadline deadline);

}  // namespace strata::postgres
