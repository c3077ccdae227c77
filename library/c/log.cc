#include "library/c/log.h"

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <exception>
#include <new>
#include <string>

#include "base/host/fault_domain.h"
#include "base/mutex.h"
#include "base/posix/log_queue.h"
#include "base/posix/stderr_logger.h"
#include "library/c/handles.h"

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

// Passes lines to the program through a queue. The store's threads log under
// their locks, so they must not wait for the program, or for Python's GIL.
// Thread-safe.
class QueuingLogger final : public Logger {
 public:
  // Never destroyed: a store may still be open when the program exits.
  static QueuingLogger* Get() {
    static QueuingLogger* const logger = [] {
      auto* const created = new QueuingLogger;
      pthread_atfork(nullptr, nullptr, [] { Get()->RestartInChild(); });
      return created;
    }();
    return logger;
  }

  bool Enabled(LogLevel level) const override {
    return static_cast<int>(level) >= least_level_;
  }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    const FaultDomain::Scope no_store(nullptr, FaultDomain::Role::kCall);
    try {
      queue_.Add(level, FormatLogLine(message, fields));
    } catch (const std::exception&) {
      // Without memory the line is lost, and the store continues.
    }
  }

  void Flush() { queue_.Flush(kLogFlushTime); }

  // The previous receiver is not called after this returns.
  void SetReceiver(LogReceiver next, int level) {
    if (next != receiver()) {
      Flush();
      {
        const MutexLock lock(&mutex_);
        receiver_ = next;
      }
      queue_.AwaitLineInFlight();
    }
    least_level_ = next.log == nullptr ? kOff : level;
  }

 private:
  static constexpr int kOff = STRATA_LOG_ERROR + 1;

  LogReceiver receiver() {
    const MutexLock lock(&mutex_);
    return receiver_;
  }
  void Send(const LogQueue::Line& line) {
    const LogReceiver to = receiver();
    if (to.log == nullptr) return;
    if (line.dropped_before > 0) {
      to.log(to.context, STRATA_LOG_WARNING,
             DroppedLinesText(line.dropped_before).c_str());
    }
    to.log(to.context, static_cast<int>(line.level), line.text.c_str());
  }
  void RestartInChild() {
    new (&mutex_) Mutex;  // another thread of the parent may have held it
    queue_.RestartInChild();
  }

  std::atomic<int> least_level_ = kOff;
  Mutex mutex_;
  LogReceiver receiver_ GUARDED_BY(mutex_);
  LogQueue queue_{kQueuedLogBytesMax,
                  [this](const LogQueue::Line& line) { Send(line); }};
};

}  // namespace

Logger* ProgramLogger() {
  Logger* const logger = QueuingLogger::Get();
  return logger->Enabled(LogLevel::kError) ? logger : Logger::Null();
}

void FlushLog() {
  QueuingLogger::Get()->Flush();
  FlushStderrLog();
}

extern "C" const strata_error* strata_set_logger(int level, strata_log log,
                                                 void* context) {
  return Guard([&]() -> Status {
    if (level < STRATA_LOG_DEBUG || level > STRATA_LOG_ERROR) {
      return InvalidArgumentError("level must be one of STRATA_LOG_*");
    }
    QueuingLogger::Get()->SetReceiver({log, context}, level);
    return Status::Ok();
  });
}

}  // namespace strata::c
