#include "cmd/daemon/flags/log_flags.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

// Also accepts the other spellings that zap does.
StatusOr<LogLevel> ParseLevel(const std::string& value) {
  const std::string word = Lower(value);
  if (word.empty()) return LogLevel::kInfo;
  if (word == "warning") return LogLevel::kWarn;
  if (word == "dpanic") return LogLevel::kError;
  return OneOf<LogLevel>({{"debug", LogLevel::kDebug},
                          {"info", LogLevel::kInfo},
                          {"warn", LogLevel::kWarn},
                          {"error", LogLevel::kError},
                          {"panic", LogLevel::kError},
                          {"fatal", LogLevel::kError}})(word);
}

// "file:///a/b" is a file's name too.
std::vector<std::string> LogOutputs(const std::string& value) {
  constexpr std::string_view kFile = "file://";
  std::vector<std::string> outputs;
  for (std::string& output : text::ParseList(value)) {
    if (output.starts_with(kFile)) output.erase(0, kFile.size());
    if (std::ranges::count(outputs, output) == 0) outputs.push_back(output);
  }
  return outputs.empty() ? LogOptions().outputs : outputs;
}

}  // namespace

void AddLoggingFlags(LogOptions* log, std::string* rotation,
                     line::Flags* flags) {
  flags->Group("Logging");
  flags->AddCustom(
      "logger", "zap",
      "Logs are in zap's format, even if etcd 3.4's capnslog is requested.",
      [](const std::string& value) {
        return OneOf<bool>({{"zap", true}, {"capnslog", true}})(value).status();
      });
  for (const char* flag : {"log-output", "log-outputs"}) {
    flags->AddCustom(
        flag, "default",
        "Comma-separated log destinations: default, stderr or systemd/journal "
        "(all mean stderr), stdout, or file paths.",
        line::Store(&log->outputs, LogOutputs));
  }
  // --debug is how etcd 3.4 enables debug logging.
  auto set_debug = [log](const std::string& value) {
    ASSIGN_OR_RETURN(const bool debug, line::ParseBool(value));
    if (debug) log->level = LogLevel::kDebug;
    return Status::Ok();
  };
  flags->AddCustom("debug", "false", "etcd 3.4's name for --log-level=debug.",
                   set_debug, line::Kind::kSwitch);
  flags->AddCustom("log-level", "info",
                   "Log level: debug, info, warn or error.",
                   line::Store(&log->level, ParseLevel));
  flags->AddCustom(
      "log-format", "json",
      "Log format: json, or console for human-readable lines.",
      line::Store(&log->format,
                  OneOf<LogFormat>({{"json", LogFormat::kJson},
                                    {"console", LogFormat::kConsole}})));
  flags->Add("enable-log-rotation", &log->rotate,
             "Rotate the single file in --log-outputs when full.");
  flags->Add("log-rotation-config-json", rotation,
             "Rotation settings: maxsize in MB, and maxbackups files "
             "to keep (0: 1000); maxage and compress are ignored.");
}

}  // namespace strata::daemon
