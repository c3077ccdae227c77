#include "base/posix/stderr_logger.h"

#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <variant>

#include "base/format.h"
#include "base/posix/log_queue.h"
#include "base/text.h"

namespace strata {
namespace {

struct FieldText {
  std::string operator()(const std::string& text) const { return Quoted(text); }
  std::string operator()(bool value) const { return value ? "true" : "false"; }
  std::string operator()(auto number) const { return std::to_string(number); }
};

bool HasStderr() noexcept { return fcntl(STDERR_FILENO, F_GETFD) == 0; }

const bool kStartedWithStderr = HasStderr();

void Print(const LogQueue::Line& line) {
  if (!HasStderr()) return;
  const std::string dropped =
      line.dropped_before == 0
          ? ""
          : Format("strata: {}\n", DroppedLinesText(line.dropped_before));
  WriteToDescriptor(STDERR_FILENO,
                    Format("{}strata: {}\n", dropped, line.text));
}

// Null until the first line. Never destroyed: a store may still be open when
// the program exits.
std::atomic<LogQueue*> stderr_queue = nullptr;

LogQueue* StderrQueue() {
  static LogQueue* const queue = [] {
    stderr_queue = new LogQueue(/*max_bytes=*/1 << 20, Print);
    pthread_atfork(nullptr, nullptr,
                   [] { stderr_queue.load()->RestartInChild(); });
    std::atexit(FlushStderrLog);
    return stderr_queue.load();
  }();
  return queue;
}

class StderrLogger final : public Logger {
 public:
  bool Enabled(LogLevel level) const override {
    return level >= LogLevel::kWarn;
  }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (!kStartedWithStderr || !HasStderr()) return;
    StderrQueue()->Add(level, FormatLogLine(message, fields));
  }
};

}  // namespace

std::string FormatLogLine(std::string_view message,
                          std::initializer_list<LogField> fields) {
  std::string line(message);
  for (const LogField& field : fields) {
    line.append(" ").append(field.name).append("=");
    line.append(std::visit(FieldText(), field.value));
  }
  return line;
}

Logger* OrStderr(Logger* logger) {
  // Never destroyed: a store may still be open when the program exits.
  static Logger* const fallback = new StderrLogger;
  return logger == Logger::Null() ? fallback : logger;
}

void FlushStderrLog() {
  if (LogQueue* const queue = stderr_queue) {
    queue->Flush(std::chrono::seconds(1));
  }
}

}  // namespace strata
