#include "bindings/c/log.h"

#include <pthread.h>

#include <array>
#include <atomic>
#include <chrono>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <list>
#include <memory>
#include <new>
#include <string>
#include <utility>

#include "base/host/fault_domain.h"
#include "base/loop/lazy_loop.h"
#include "base/mutex.h"
#include "base/posix/stderr_logger.h"
#include "bindings/c/handles.h"

namespace strata::c {
namespace {

constexpr size_t kQueuedLogBytesMax = size_t{1} << 20;
// The program's function may be waiting for a lock that the caller holds.
constexpr Duration kLogFlushTime = std::chrono::seconds(1);

struct LogReceiver {
  bool operator==(const LogReceiver&) const = default;

  strata_log log = nullptr;
  void* context = nullptr;
};

// Passes lines to the program on a thread that starts with the first line. The
// store's threads log under their locks, so they must not wait for the program,
// or for Python's GIL. Thread-safe.
class LogQueue {
 public:
  explicit LogQueue(LogReceiver receiver) : receiver_(receiver) {}

  void Add(int level, std::string text) {
    const MutexLock lock(&mutex_);
    if (loop_ == nullptr) loop_ = NewLazyLoop("strata-logger");
    if (!posted_) loop_->Post([this] { Deliver(); });
    posted_ = true;
    if (bytes_ >= kQueuedLogBytesMax) {
      ++lines_.back().dropped_after;
      return;
    }
    lines_.push_back({.level = level, .text = std::move(text)});
    bytes_ += lines_.back().text.size();
  }

  void Flush() {
    const MutexLock lock(&mutex_);
    if (lines_.empty() || loop_->InLoop()) return;
    const uint64_t wanted = delivered_ + lines_.size();
    const Time deadline = loop_->Now() + kLogFlushTime;
    while (delivered_ < wanted &&
           changed_.WaitFor(&mutex_, deadline - loop_->Now())) {
    }
  }

  void SetReceiver(LogReceiver receiver) {
    MutexLock lock(&mutex_);
    if (receiver == receiver_) return;
    lock.Unlock();
    Flush();
    lock.Lock();
    receiver_ = receiver;
    const uint64_t before = delivered_;
    while (calling_ && delivered_ == before && !loop_->InLoop()) {
      changed_.Wait(&mutex_);
    }
  }

  // A forked child has neither the thread nor a usable mutex.
  void RestartInChild() NO_THREAD_SAFETY_ANALYSIS {
    const LogReceiver receiver = receiver_;
    new (this) LogQueue(receiver);
  }

 private:
  struct Line {
    int level = 0;
    std::string text = {};
    uint64_t dropped_after = 0;
  };

  void Deliver() {
    MutexLock lock(&mutex_);
    while (!lines_.empty()) {
      const Line line = std::move(lines_.front());
      const LogReceiver receiver = receiver_;
      bytes_ -= line.text.size();
      calling_ = true;
      lock.Unlock();
      if (receiver.log != nullptr) Send(receiver, line);
      lock.Lock();
      calling_ = false;
      lines_.pop_front();
      ++delivered_;
      changed_.NotifyAll();
    }
    posted_ = false;
  }

  static void Send(const LogReceiver& receiver, const Line& line) {
    receiver.log(receiver.context, line.level, line.text.c_str());
    if (line.dropped_after == 0) return;
    std::array<char, 80> warning = {};
    std::snprintf(warning.data(), warning.size(),
                  "dropped %" PRIu64
                  " log lines, because the logger is too slow",
                  line.dropped_after);
    receiver.log(receiver.context, STRATA_LOG_WARNING, warning.data());
  }

  Mutex mutex_;
  CondVar changed_;
  LogReceiver receiver_ GUARDED_BY(mutex_);
  std::unique_ptr<Loop> loop_ GUARDED_BY(mutex_);
  std::list<Line> lines_ GUARDED_BY(mutex_);
  size_t bytes_ GUARDED_BY(mutex_) = 0;
  uint64_t delivered_ GUARDED_BY(mutex_) = 0;
  bool posted_ GUARDED_BY(mutex_) = false;
  bool calling_ GUARDED_BY(mutex_) = false;  // with the first of lines_
};

struct QueuingLogger final : Logger {
  static constexpr int kOff = STRATA_LOG_ERROR + 1;

  // Never destroyed: a store may still be open when the program exits.
  static QueuingLogger* Get() {
    static QueuingLogger* const logger = [] {
      auto* const created = new QueuingLogger;
      pthread_atfork(nullptr, nullptr, [] { Get()->queue.RestartInChild(); });
      return created;
    }();
    return logger;
  }

  bool Enabled(LogLevel level) const override {
    return static_cast<int>(level) >= least_level;
  }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    // The queue's thread must not stop with the store that happens to start it.
    const FaultDomain::Scope no_store(nullptr, FaultDomain::Role::kCall);
    try {
      queue.Add(static_cast<int>(level), FormatLogLine(message, fields));
    } catch (const std::exception&) {
      // Without memory or a thread the line is lost, and the store continues.
    }
  }

  std::atomic<int> least_level = kOff;
  LogQueue queue{LogReceiver()};
};

}  // namespace

Logger* ProgramLogger() {
  Logger* const logger = QueuingLogger::Get();
  return logger->Enabled(LogLevel::kError) ? logger : Logger::Null();
}

void FlushLog() { QueuingLogger::Get()->queue.Flush(); }

extern "C" const strata_error* strata_set_logger(int level, strata_log log,
                                                 void* context) {
  return Guard([&]() -> Status {
    if (level < STRATA_LOG_DEBUG || level > STRATA_LOG_ERROR) {
      return InvalidArgumentError("level must be one of STRATA_LOG_*");
    }
    QueuingLogger* const logger = QueuingLogger::Get();
    logger->queue.SetReceiver({log, context});
    logger->least_level = log == nullptr ? QueuingLogger::kOff : level;
    return Status::Ok();
  });
}

}  // namespace strata::c
