#include "base/posix/log_queue.h"

#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include <cerrno>
#include <exception>
#include <list>
#include <new>
#include <thread>
#include <utility>

#include "base/format.h"
#include "base/host/threads.h"
#include "base/mutex.h"

namespace strata {
namespace {

// The part of a LogQueue's state that RestartInChild replaces after a fork.
// Constructing it allocates nothing.
struct Backlog {
  Mutex mutex;
  CondVar added;
  CondVar written;
  std::list<LogQueue::Line> lines GUARDED_BY(mutex);
  size_t bytes GUARDED_BY(mutex) = 0;
  uint64_t dropped GUARDED_BY(mutex) = 0;  // dropped lines not reported yet
  // Lines are numbered from 1, in the order in which they were queued.
  uint64_t last_added GUARDED_BY(mutex) = 0;
  uint64_t in_flight GUARDED_BY(mutex) = 0;  // the line being written, or 0
  std::thread::id writer GUARDED_BY(mutex);  // empty until the thread starts
  bool closed GUARDED_BY(mutex) = false;

  static size_t BytesOf(const LogQueue::Line& line) {
    return sizeof(line) + line.text.size();
  }
  LogQueue::Line TakeOldest() REQUIRES(mutex) {
    LogQueue::Line line = std::move(lines.front());
    lines.pop_front();
    bytes -= BytesOf(line);
    return line;
  }
  uint64_t LastTaken() const REQUIRES(mutex) {
    return last_added - lines.size();
  }
  bool IsDoneWith(uint64_t line) const REQUIRES(mutex) {
    return LastTaken() >= line && (in_flight == 0 || in_flight > line);
  }
};

}  // namespace

struct LogQueue::State {
  void Run();

  const size_t max_bytes;
  const Write write;
  Backlog backlog = {};
};

void LogQueue::State::Run() {
  MutexLock lock(&backlog.mutex);
  while (!backlog.closed || !backlog.lines.empty()) {
    if (backlog.lines.empty()) {
      backlog.added.Wait(&backlog.mutex);
      continue;
    }
    Line line = backlog.TakeOldest();
    line.dropped_before = std::exchange(backlog.dropped, 0);
    backlog.in_flight = backlog.LastTaken();
    lock.Unlock();
    uint64_t lost = 0;
    try {
      write(line);
    } catch (const std::exception&) {
      lost = line.dropped_before + 1;
    }
    lock.Lock();
    backlog.dropped += lost;
    backlog.in_flight = 0;
    backlog.written.NotifyAll();
  }
}

LogQueue::LogQueue(size_t max_bytes, Write write)
    : state_(new State{.max_bytes = max_bytes, .write = std::move(write)}) {}

LogQueue::~LogQueue() {
  Backlog& backlog = state_->backlog;
  const MutexLock lock(&backlog.mutex);
  backlog.closed = true;
  backlog.added.Notify();
}

void LogQueue::Add(LogLevel level, std::string text) {
  // Leaves the caller's FaultDomain, so that running out of memory or threads
  // here does not stop the store that happens to be logging.
  const FaultDomain::Scope no_store(nullptr, FaultDomain::Role::kCall);
  Backlog& backlog = state_->backlog;
  const MutexLock lock(&backlog.mutex);
  try {
    backlog.lines.push_back({level, std::move(text), SystemWallNow()});
  } catch (const std::bad_alloc&) {
    ++backlog.dropped;
    return;
  }
  ++backlog.last_added;
  backlog.bytes += Backlog::BytesOf(backlog.lines.back());
  while (backlog.bytes > state_->max_bytes && backlog.lines.size() > 1) {
    backlog.TakeOldest();
    ++backlog.dropped;
  }
  if (backlog.writer != std::thread::id()) return backlog.added.Notify();
  try {
    std::thread thread =
        StartThread(nullptr, [state = state_] { state->Run(); });
    backlog.writer = thread.get_id();
    pthread_setname_np(thread.native_handle(), "strata-logger");
    thread.detach();
  } catch (const std::exception&) {
    // The thread could not be started. The line stays in the queue, and the
    // next call of Add tries again.
  }
}

bool LogQueue::Flush(Duration timeout) {
  const Duration deadline = MonotonicNow() + timeout;
  Backlog& backlog = state_->backlog;
  const MutexLock lock(&backlog.mutex);
  const uint64_t last = backlog.last_added;
  const bool may_wait = backlog.writer != std::thread::id() &&
                        backlog.writer != std::this_thread::get_id();
  while (may_wait && !backlog.IsDoneWith(last) &&
         backlog.written.WaitFor(&backlog.mutex, deadline - MonotonicNow())) {
  }
  return backlog.IsDoneWith(last);
}

void LogQueue::AwaitLineInFlight() {
  Backlog& backlog = state_->backlog;
  const MutexLock lock(&backlog.mutex);
  if (backlog.writer == std::this_thread::get_id()) return;
  const uint64_t line = backlog.in_flight;
  while (line != 0 && backlog.in_flight == line) {
    backlog.written.Wait(&backlog.mutex);
  }
}

void LogQueue::RestartInChild() { new (&state_->backlog) Backlog; }

std::string DroppedLinesText(uint64_t count) {
  return Format("dropped {} log lines, because the logger is too slow", count);
}

void WriteToDescriptor(int descriptor, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = write(descriptor, text.data(), text.size());
    if (written > 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (written < 0 && errno == EAGAIN) {
      pollfd output = {.fd = descriptor, .events = POLLOUT, .revents = 0};
      poll(&output, 1, /*timeout=*/-1);
    } else if (written == 0 || errno != EINTR) {
      return;
    }
  }
}

}  // namespace strata
