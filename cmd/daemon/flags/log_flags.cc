#include "cmd/daemon/flags/log_flags.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <vector>

#include "cmd/daemon/flags/flag_kinds.h"
#include "cmd/daemon/flags/values.h"

namespace strata {
namespace {

Flag LevelFlag(LogOptions* log) {
  const auto level = [log](LogLevel value) {
    return [log, value] { log->level = value; };
  };
  Flag flag = ChoiceFlag("log-level", "info",
                         {{"debug", level(LogLevel::kDebug)},
                          {"info", level(LogLevel::kInfo)},
                          {"warn", level(LogLevel::kWarn)},
                          {"error", level(LogLevel::kError)},
                          {"panic", level(LogLevel::kError)},
                          {"fatal", level(LogLevel::kError)}},
                         "debug, info, warn or error.");
  flag.set = [exact = flag.set](const std::string& value) {
    // Other spellings that zap accepts.
    static const std::map<std::string, std::string> kOthers = {
        {"", "info"}, {"warning", "warn"}, {"dpanic", "panic"}};
    const auto other = kOthers.find(Lower(value));
    return exact(other == kOthers.end() ? Lower(value) : other->second);
  };
  return flag;
}

// "file:///a/b" is a file's name too.
std::vector<std::string> LogOutputs(const std::string& value) {
  constexpr std::string_view kFile = "file://";
  std::vector<std::string> outputs;
  for (std::string& output : ParseList(value)) {
    if (output.starts_with(kFile)) output.erase(0, kFile.size());
    if (std::ranges::count(outputs, output) == 0) outputs.push_back(output);
  }
  return outputs.empty() ? LogOptions().outputs : outputs;
}

}  // namespace

void AddLoggingFlags(LogOptions* log, std::string* rotation, FlagSet* flags) {
  flags->Group("Logging");
  flags->Add(ChoiceFlag(
      "logger", "zap", {{"zap", [] {}}, {"capnslog", [] {}}},
      "Logs are in zap's format, even if etcd 3.4's capnslog is requested."));
  auto set_outputs = [log](const std::string& value) {
    log->outputs = LogOutputs(value);
    return Status::Ok();
  };
  for (const char* flag : {"log-output", "log-outputs"}) {
    flags->Add({.name = flag,
                .shown_default = "default",
                .help = "Comma-separated: default or stderr (systemd/journal "
                        "is the same), stdout, files.",
                .set = set_outputs});
  }
  // --debug is how etcd 3.4 enables debug logging.
  auto set_debug = [log](const std::string& value) {
    bool debug = false;
    RETURN_IF_ERROR(SwitchFlag("", &debug, "").set(value));
    if (debug) log->level = LogLevel::kDebug;
    return Status::Ok();
  };
  flags->Add({.name = "debug",
              .shown_default = "false",
              .help = "etcd 3.4's name of --log-level=debug.",
              .set = set_debug,
              .kind = FlagKind::kSwitch});
  flags->Add(LevelFlag(log));
  flags->Add(
      ChoiceFlag("log-format", "json",
                 {{"json", [log] { log->format = LogFormat::kJson; }},
                  {"console", [log] { log->format = LogFormat::kConsole; }}},
                 "json, or console for people."));
  flags->Add(SwitchFlag("enable-log-rotation", &log->rotate,
                        "Rotate the single file in --log-outputs when full."));
  flags->Add(TextFlag("log-rotation-config-json", rotation,
                      "Rotation settings: maxsize in MB, and maxbackups files "
                      "to keep (0: 1000); maxage and compress are ignored."));
}

}  // namespace strata
