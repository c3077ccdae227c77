#include "cmd/daemon/flags/logger.h"

#include <spdlog/logger.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/format.h"
#include "base/json/json.h"
#include "base/posix/log_queue.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

using Json = nlohmann::ordered_json;

// etcd's name for systemd's journal, which captures stderr.
constexpr std::string_view kJournal = "systemd/journal";
// The most bytes that may wait for each log output, which is some 30,000 lines.
constexpr size_t kQueuedLogBytes = 8 << 20;
constexpr Duration kLogFlushTime = std::chrono::seconds(2);

spdlog::level::level_enum ToSpdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarn:
      return spdlog::level::warn;
    case LogLevel::kError:
      break;
  }
  return spdlog::level::err;
}

// zap's names of the levels: spdlog's own say "warning".
class LevelName : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& out) override {
    const std::string_view name = Name(message.level);
    out.append(name.data(), name.data() + name.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<LevelName>();
  }

 private:
  static std::string_view Name(spdlog::level::level_enum level) {
    switch (level) {
      case spdlog::level::debug:
        return "debug";
      case spdlog::level::info:
        return "info";
      case spdlog::level::warn:
        return "warn";
      default:
        return "error";
    }
  }
};

// Invalid UTF-8 becomes U+FFFD, so a log line is always valid JSON.
std::string Dump(const Json& json) { return DumpJson(json); }

Json ToJson(const LogField& field) {
  return std::visit([](const auto& value) { return Json(value); }, field.value);
}

// The part of a line that follows its level and time.
std::string LineText(LogFormat format, std::string_view message,
                     std::initializer_list<LogField> fields) {
  if (format == LogFormat::kJson) {
    std::string line = "\"msg\":" + Dump(message);
    for (const LogField& field : fields) {
      line += "," + Dump(field.name) + ":" + Dump(ToJson(field));
    }
    return line;
  }
  std::string line(message);
  if (fields.size() == 0) return line;
  Json json;
  for (const LogField& field : fields) {
    json[std::string(field.name)] = ToJson(field);
  }
  return line + "\t" + Dump(json);
}

// Writes log lines directly to a file descriptor. spdlog's own sinks for stdout
// and stderr share one mutex and use stdio, so one stalled stream would block
// the other.
class DescriptorSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit DescriptorSink(int descriptor) : descriptor_(descriptor) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    WriteToDescriptor(descriptor_, {line.data(), line.size()});
  }
  void flush_() override {}

  const int descriptor_;
};

spdlog::sink_ptr OpenSink(const LogOptions& options,
                          const std::string& output) {
  if (!IsLogFile(output)) {
    return std::make_shared<DescriptorSink>(output == "stdout" ? STDOUT_FILENO
                                                               : STDERR_FILENO);
  }
  if (!options.rotate) {
    return std::make_shared<spdlog::sinks::basic_file_sink_mt>(output);
  }
  return std::make_shared<spdlog::sinks::rotating_file_sink_mt>(
      output, options.rotation.max_bytes, options.rotation.max_backups);
}

using OpenedOutputs = std::vector<std::shared_ptr<spdlog::logger>>;

StatusOr<OpenedOutputs> OpenOutputs(const LogOptions& options) {
  OpenedOutputs outputs;
  for (const std::string& name : options.outputs) {
    try {
      outputs.push_back(
          std::make_shared<spdlog::logger>("stratad", OpenSink(options, name)));
    } catch (const spdlog::spdlog_ex& error) {
      return InvalidArgumentError(Format("--log-outputs: {}", error.what()));
    }
    auto formatter = std::make_unique<spdlog::pattern_formatter>(
        spdlog::pattern_time_type::utc);
    formatter->add_flag<LevelName>('*').set_pattern(
        options.format == LogFormat::kJson
            ? R"({"level":"%*","ts":"%Y-%m-%dT%H:%M:%S.%eZ",%v})"
            : "%Y-%m-%dT%H:%M:%S.%eZ\t%*\t%v");
    outputs.back()->set_formatter(std::move(formatter));
    outputs.back()->set_level(spdlog::level::debug);
    outputs.back()->flush_on(spdlog::level::debug);
  }
  return outputs;
}

class DirectLog final : public Logger {
 public:
  DirectLog(const LogOptions& options, OpenedOutputs outputs)
      : level_(options.level),
        format_(options.format),
        outputs_(std::move(outputs)) {}

  bool Enabled(LogLevel level) const override { return level >= level_; }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (!Enabled(level)) return;
    const std::string text = LineText(format_, message, fields);
    for (const auto& output : outputs_) output->log(ToSpdlog(level), text);
  }

 private:
  const LogLevel level_;
  const LogFormat format_;
  const OpenedOutputs outputs_;
};

void WriteQueuedLine(const std::shared_ptr<spdlog::logger>& output,
                     LogFormat format, const LogQueue::Line& line) {
  const spdlog::log_clock::time_point time(Duration(line.wall_nanos));
  if (line.dropped_before > 0) {
    output->log(time, {}, spdlog::level::warn,
                LineText(format,
                         "dropped log lines, because this output did not take "
                         "them in time",
                         {{"lines", line.dropped_before}}));
  }
  output->log(time, {}, ToSpdlog(line.level), line.text);
}

class QueuedLog final : public ServerLog {
 public:
  QueuedLog(const LogOptions& options, const OpenedOutputs& outputs)
      : level_(options.level), format_(options.format) {
    for (const auto& output : outputs) {
      queues_.push_back(std::make_unique<LogQueue>(
          kQueuedLogBytes, std::bind_front(WriteQueuedLine, output, format_)));
    }
  }
  ~QueuedLog() override { Flush(); }

  bool Enabled(LogLevel level) const override { return level >= level_; }
  void Log(LogLevel level, std::string_view message,
           std::initializer_list<LogField> fields) override {
    if (!Enabled(level)) return;
    const std::string text = LineText(format_, message, fields);
    for (const auto& queue : queues_) queue->Add(level, text);
  }
  bool Flush() final {
    const auto deadline = std::chrono::steady_clock::now() + kLogFlushTime;
    bool flushed = true;
    for (const auto& queue : queues_) {
      flushed &= queue->Flush(deadline - std::chrono::steady_clock::now());
    }
    return flushed;
  }

 private:
  const LogLevel level_;
  const LogFormat format_;
  std::vector<std::unique_ptr<LogQueue>> queues_;
};

}  // namespace

bool IsLogFile(const std::string& output) {
  return output != "default" && output != "stderr" && output != "stdout" &&
         output != kJournal;
}

StatusOr<LogRotation> ParseLogRotation(const std::string& json,
                                       std::vector<std::string>* warnings) {
  const nlohmann::json parsed = JsonFromText(json);
  if (!parsed.is_object()) {
    return InvalidArgumentError(
        "invalid log rotation config: not a JSON object");
  }
  LogRotation rotation;
  const auto warn = [&](const std::string& key, const std::string& why) {
    warnings->push_back(
        Format("--log-rotation-config-json: \"{}\" has no effect{}", key, why));
  };
  for (const auto& [name, value] : parsed.items()) {
    const std::string key = Lower(name);
    const bool number = value.is_number_unsigned();
    if (key == "maxsize" && number) {
      if (value > 0) rotation.max_bytes = value.get<uint64_t>() << 20;
    } else if (key == "maxbackups" && number) {
      if (value > 0) rotation.max_backups = value.get<size_t>();
    } else if (key == "maxage" && number) {
      if (value != 0) warn(name, ": log files are not removed by age");
    } else if (key == "compress" && value.is_boolean()) {
      if (value) warn(name, ": log files are not compressed");
    } else if (key == "maxsize" || key == "maxbackups" || key == "maxage" ||
               key == "compress") {
      return InvalidArgumentError(Format(
          "invalid log rotation config: \"{}\" is {}", name, DumpJson(value)));
    } else if (key != "localtime") {
      warn(name, "");
    }
  }
  return rotation;
}

Status CheckLogRotation(const LogOptions& options) {
  if (!options.rotate ||
      std::ranges::count_if(options.outputs, IsLogFile) == 1) {
    return Status::Ok();
  }
  return InvalidArgumentError(
      "--enable-log-rotation requires a single file path in --log-outputs");
}

StatusOr<std::unique_ptr<Logger>> NewLogger(const LogOptions& options) {
  ASSIGN_OR_RETURN(OpenedOutputs outputs, OpenOutputs(options));
  return std::make_unique<DirectLog>(options, std::move(outputs));
}

StatusOr<std::unique_ptr<ServerLog>> ServerLog::Open(
    const LogOptions& options) {
  ASSIGN_OR_RETURN(const OpenedOutputs outputs, OpenOutputs(options));
  return std::make_unique<QueuedLog>(options, outputs);
}

}  // namespace strata::daemon
