#include "base/posix/stderr_logger.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <ctime>
#include <variant>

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

class StderrLogger final : public Logger {
 public:
  bool Enabled(LogLevel level) const override {
    return level >= LogLevel::kWarn;
  }
  void Log(LogLevel /*level*/, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (!kStartedWithStderr || !HasStderr()) return;
    const std::string line = "strata: " + FormatLogLine(message, fields) + "\n";
    sigset_t broken_pipe;
    sigset_t before;
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &broken_pipe, &before);
    if (write(STDERR_FILENO, line.data(), line.size()) < 0 && errno == EPIPE) {
      const timespec no_wait = {};
      sigtimedwait(&broken_pipe, nullptr, &no_wait);
    }
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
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

}  // namespace strata
