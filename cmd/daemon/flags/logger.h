#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/status.h"

namespace strata::daemon {

enum class LogFormat { kJson, kConsole };

// --log-rotation-config-json.
struct LogRotation {
  uint64_t max_bytes = 100 << 20;
  size_t max_backups = 1000;
};

struct LogOptions {
  LogLevel level = LogLevel::kInfo;
  LogFormat format = LogFormat::kJson;
  // "default" and "stderr", "stdout", or paths of files that are appended to.
  std::vector<std::string> outputs = {"default"};
  bool rotate = false;  // REQUIRES: one of `outputs` is a file
  LogRotation rotation = {};
};

// Parses etcd's JSON: {"maxsize": 100, "maxbackups": 5}. Returns
// InvalidArgument if malformed, and warns about keys with no effect here.
StatusOr<LogRotation> ParseLogRotation(const std::string& json,
                                       std::vector<std::string>* warnings);
// Whether this one of LogOptions::outputs is a path.
bool IsLogFile(const std::string& output);
// If rotation is enabled, checks that exactly one output is a file.
Status CheckLogRotation(const LogOptions& options);

// Lines in the shape of etcd's logger, zap:
//   {"level":"info","ts":"2026-11-21T12:52:35.714Z","msg":"...","revision":7}
// or, for people, tab-separated with the fields as JSON at the end. Each call
// writes its line before it returns, as a command in a terminal should.
StatusOr<std::unique_ptr<Logger>> NewLogger(const LogOptions& options);

// A logger for a server process, which writes the same lines as NewLogger. Each
// output has a LogQueue, so one that stalls delays neither a caller nor another
// output. The destructor flushes.
class ServerLog : public Logger {
 public:
  static StatusOr<std::unique_ptr<ServerLog>> Open(const LogOptions& options);

  // Waits up to two seconds for the queued lines. Returns false if an output is
  // stalled; `exit` would then wait for it too, so call `_Exit`.
  virtual bool Flush() = 0;
};

}  // namespace strata::daemon
