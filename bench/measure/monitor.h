#pragma once

#include <atomic>
#include <ostream>
#include <string>

#include "base/status.h"
#include "bench/measure/clock.h"

namespace strata::bench {

// Connects a running measurement with its user: it shows a progress line, and
// reports whether the user has interrupted the program.
class Monitor {
 public:
  // `terminal` gets the progress line; null: there is none. A signal handler
  // sets `interrupted`; null: never. Both must outlive the monitor.
  explicit Monitor(std::ostream* terminal = nullptr,
                   const std::atomic<bool>* interrupted = nullptr)
      : terminal_(terminal), interrupted_(interrupted) {}

  // Returns Canceled after SIGINT, SIGTERM or SIGHUP. A workload polls this,
  // then cleans up and returns the error. Thread-safe and cheap.
  Status CheckInterrupt() const;

  bool has_terminal() const { return terminal_ != nullptr; }

  // The others are used by one thread at a time.

  // The start of the progress line: "[3/12] ycsb-a on lmdb".
  void SetHeading(std::string heading);
  // Shows "HEADING: STATE", about ten times a second, or when the
  // part of `state` before the first comma changes.
  void Show(const std::string& state);
  // Erases the line, so that something else can be printed.
  void Clear();

 private:
  std::ostream* const terminal_;
  const std::atomic<bool>* const interrupted_;
  std::string heading_;
  std::string activity_;
  Clock::time_point shown_;
};

}  // namespace strata::bench
