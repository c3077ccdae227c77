#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/logger.h"
#include "strata/types.h"

namespace strata {

// Passes log lines to one output on a thread of its own, so that no caller
// waits for an output that is slow or stalled. The thread starts with the first
// line, belongs to no FaultDomain, and blocks all signals. Thread-safe.
//
// When the queue is full, the oldest lines are dropped, because the last ones
// say why a process has ended.
class LogQueue {
 public:
  struct Line {
    LogLevel level = LogLevel::kInfo;
    std::string text = {};
    int64_t wall_nanos = 0;       // when it was added
    uint64_t dropped_before = 0;  // the lines that were lost just before it
  };
  // Writes one line to the output. It may block forever, and outlive the queue,
  // so it must own or share everything that it uses.
  using Write = std::function<void(const Line&)>;

  LogQueue(size_t max_bytes, Write write);
  // The destructor does not wait. The queue's thread ends when it has written
  // the remaining lines.
  ~LogQueue();
  LogQueue(const LogQueue&) = delete;
  LogQueue& operator=(const LogQueue&) = delete;

  // Queues a line, and never throws. If memory runs out, the line counts as
  // dropped.
  void Add(LogLevel level, std::string text);
  // Waits until the lines added so far have been written or dropped. Returns
  // false if `timeout` passes first, or if `write` itself is the caller.
  bool Flush(Duration timeout);
  // Waits, without a limit, for a call of `write` in progress on another
  // thread.
  void AwaitLineInFlight();

  // Call in a forked child, which has neither the thread nor a usable mutex.
  // The parent writes the lines that were queued.
  void RestartInChild();

 private:
  struct State;

  const std::shared_ptr<State> state_;
};

// Returns the text of the warning that `count` lines were dropped, for
// Line::dropped_before.
std::string DroppedLinesText(uint64_t count);

// Writes all of `text`, and waits for that even if another process has made the
// descriptor non-blocking. Unlike stdio, it holds no lock that `exit` needs.
// Errors are ignored, because there is no place left to report them.
void WriteToDescriptor(int descriptor, std::string_view text);

}  // namespace strata
