#include "bench/commands/experiment.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "bench/commands/scratch_directory.h"
#include "bench/measure/child_process.h"
#include "bench/measure/memory_limit.h"
#include "bench/measure/process_stat.h"
#include "bench/report/html_report.h"
#include "bench/report/json_report.h"
#include "bench/report/summary.h"
#include "bench/report/text_report.h"

namespace strata::bench {
namespace {

// A child process returns its measurements as JSON.
StatusOr<std::string> Serialized(StatusOr<std::vector<Measurement>> result) {
  Report report;
  ASSIGN_OR_RETURN(report.measurements, std::move(result));
  return JsonReport(report);
}

StatusOr<std::vector<Measurement>> Parsed(const StatusOr<std::string>& json) {
  RETURN_IF_ERROR(json.status());
  ASSIGN_OR_RETURN(Report report, ParseJsonReport(*json));
  return std::move(report.measurements);
}

StatusOr<std::vector<Measurement>> RunTrial(const Trial& trial, int round,
                                            const Monitor& monitor) {
  if (!trial.in_child) return trial.run(round);
  return Parsed(
      RunInChild([&] { return Serialized(trial.run(round)); }, monitor));
}

Status CheckWritable(const std::string& flag, const std::string& path) {
  if (path.empty()) return Status::Ok();
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) {
    return InvalidArgumentError(
        Format("{} {} is a directory; name a file", flag, path));
  }
  if (access(path.c_str(), W_OK) == 0) return Status::Ok();
  const std::string parent =
      (std::filesystem::path(path).parent_path() / ".").string();
  if (errno == ENOENT && access(parent.c_str(), W_OK) == 0) return Status::Ok();
  return ErrnoError(Format("cannot write {} {}", flag, path), errno);
}

// Writes in place, so that the path may be a pipe or a device.
Status WriteOutput(const std::string& path, const std::string& content) {
  std::ofstream file(path, std::ios::binary);
  file << content;
  file.close();
  return file.good() ? Status::Ok()
                     : ErrnoError(Format("cannot write {}", path), errno);
}

// Keeps the measurements so far, if there are any. `rounds` is "2 of 5".
Status EndEarly(const Status& cause, const std::string& rounds, bool partial,
                Report* report) {
  if (report->measurements.empty()) return cause;
  report->interrupted = true;
  report->error = cause;
  const bool failed = cause.code() != Code::kCanceled;
  std::string note = failed ? "Failed" : "Interrupted";
  note.append(": these results are only of the ").append(rounds);
  note.append(" rounds that were complete");
  if (partial) note.append(", and of the finished steps of the next");
  note.append(failed ? Format(". The error: {}", cause.message()) : ".");
  report->conclusions.insert(report->conclusions.begin(), note);
  return Status::Ok();
}

std::string CurrentDate() {
  return UtcText(std::time(nullptr), "%Y-%m-%d %H:%M UTC");
}

}  // namespace

Trial ToTrial(const ScratchTrial& trial) {
  const auto run = [trial](int round) -> StatusOr<std::vector<Measurement>> {
    ASSIGN_OR_RETURN(const auto scratch, ScratchDirectory::Create(
                                             trial.parent, trial.needed_bytes));
    ASSIGN_OR_RETURN(Measurement result, trial.run(scratch->path(), round));
    result.target = trial.target;
    result.workload = trial.workload;
    return std::vector{std::move(result)};
  };
  return {.name = Format("{} on {}", trial.workload, trial.target),
          .run = run,
          .in_child = trial.in_child};
}

StatusOr<std::vector<Measurement>> RunLimitedTrial(const Trial& trial,
                                                   int round,
                                                   const std::string& cgroup,
                                                   uint64_t limit_bytes,
                                                   const Monitor& monitor) {
  return Parsed(RunWithMemoryLimit(
      cgroup, limit_bytes, [&] { return Serialized(trial.run(round)); },
      monitor));
}

Status RunExperiment(const Context& context, const std::vector<Trial>& trials,
                     int rounds, Report* report) {
  if (context.flags != nullptr) {
    context.flags->Use({"rounds", "json", "html"});
    RETURN_IF_ERROR(context.flags->RefuseUnused());
  }
  // Now, so that the load average is that of the other programs.
  if (report->machine.empty()) report->machine = DescribeMachine();
  Monitor& monitor = *context.monitor;
  const std::string total = std::to_string(trials.size() * rounds);
  int started = 0;
  for (int round = 1; round <= rounds; ++round) {
    for (size_t i = 0; i < trials.size(); ++i) {
      const Trial& trial = trials[round % 2 == 1 ? i : trials.size() - 1 - i];
      std::string heading = "[";
      heading.append(std::to_string(++started)).append("/").append(total);
      heading.append("] ").append(ForTerminal(trial.name));
      monitor.SetHeading(heading);
      monitor.Show("starting");
      const size_t before = report->measurements.size();
      auto measurements = RunTrial(trial, round, monitor);
      monitor.Clear();
      Status stop = monitor.CheckInterrupt();
      if (stop.ok()) stop = measurements.status().WithContext(trial.name);
      if (!stop.ok()) {
        return EndEarly(stop, Format("{} of {}", started - 1, total),
                        report->measurements.size() > before, report);
      }
      for (Measurement& measurement : *measurements) {
        measurement.round = round;
        for (const std::string& note : measurement.notes) {
          if (std::ranges::count(report->conclusions, note) > 0) continue;
          report->conclusions.push_back(note);
        }
        report->measurements.push_back(std::move(measurement));
      }
      if (context.err != nullptr && !monitor.has_terminal()) {
        *context.err << heading << ": round " << round << " done\n";
      }
    }
  }
  return Status::Ok();
}

void AddOutputFlags(line::Flags* flags, OutputOptions* options) {
  flags->Group("Output");
  flags->Add("json", &options->json,
             "Write all results to this file, for scripts and for compare");
  flags->Add("html", &options->html,
             "Write a self-contained report with charts to this file");
}

Status CheckOutput(const OutputOptions& options) {
  if (!options.json.empty() && options.json == options.html) {
    return InvalidArgumentError("--json and --html name the same file");
  }
  RETURN_IF_ERROR(CheckWritable("--json", options.json));
  return CheckWritable("--html", options.html);
}

line::Outcome Publish(const Context& context, const OutputOptions& options,
                      Report report) {
  report.command = context.command_line;
  report.date = CurrentDate();
  if (report.machine.empty()) report.machine = DescribeMachine();
  // The files come first, because a closed pipe ends the program.
  const Status json = options.json.empty()
                          ? Status::Ok()
                          : WriteOutput(options.json, JsonReport(report));
  const Status html = options.html.empty()
                          ? Status::Ok()
                          : WriteOutput(options.html, HtmlReport(report));
  context.monitor->Clear();
  *context.out << TextReport(report);
  RETURN_IF_ERROR(json);
  RETURN_IF_ERROR(html);
  RETURN_IF_ERROR(report.error);
  return line::Outcome::Silently(AllChecksPassed(report) ? 0 : 2);
}

}  // namespace strata::bench
