#pragma once

#include <algorithm>
#include <sstream>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/mutex.h"

namespace strata {

// Keeps the lines from level `least` up, for a test to inspect. Thread-safe.
class RecordingLogger final : public Logger {
 public:
  explicit RecordingLogger(LogLevel least = LogLevel::kDebug) : least_(least) {}

  bool Enabled(LogLevel level) const override { return level >= least_; }
  void Log(LogLevel, std::string_view message,
           std::initializer_list<LogField> fields) override {
    std::ostringstream line;
    line << message;
    for (const LogField& field : fields) {
      line << ' ' << field.name << '=';
      std::visit([&](const auto& value) { line << value; }, field.value);
    }
    const MutexLock lock(&mutex_);
    lines_.push_back(line.str());
  }

  // Each as "message name=value name=value".
  std::vector<std::string> lines() const {
    const MutexLock lock(&mutex_);
    return lines_;
  }
  // The number of lines that contain `text`.
  int64_t Count(std::string_view text = "") const {
    return std::ranges::count_if(lines(), [&](const std::string& line) {
      return line.find(text) != std::string::npos;
    });
  }

 private:
  const LogLevel least_;
  mutable Mutex mutex_;
  std::vector<std::string> lines_ GUARDED_BY(mutex_);
};

}  // namespace strata
