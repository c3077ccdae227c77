#include "bench/commands/compare.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "bench/report/json_report.h"
#include "bench/report/summary.h"
#include "bench/report/text_report.h"
#include "bench/report/verdicts.h"

namespace strata::bench {
namespace {

constexpr char kCompareNotes[] =
    R"(The test uses the spread of each run's rounds, so it needs at least two, and
five or more are better. It cannot see a change of the machine between the runs.
A workload whose load differs between the runs gets no verdict.

Example:

    stratabench run ycsb-a --rounds 5 --json a.json
    stratabench run ycsb-a --rounds 5 --json b.json --set page-size=16KiB
    stratabench compare a.json b.json)";

struct CompareOptions {
  std::string before;
  std::string after;
  std::vector<std::string> metrics;
  bool fail_if_worse = false;
};

StatusOr<Report> ReadReport(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadFile(Env::Posix(), path, 1 << 30));
  StatusOr<Report> report = ParseJsonReport(bytes);
  RETURN_IF_ERROR(report.status().WithContext(path));
  return report;
}

// The settings that differ, since they may explain a change.
std::string ChangedSettings(const Report& before, const Report& after) {
  std::string text;
  const auto add = [&text](const std::string& name, const std::string& a,
                           const std::string& b) {
    if (a == b) return;
    text += Format("{} differs:\n  A: {}\n  B: {}\n", ForTerminal(name),
                   ForTerminal(a), ForTerminal(b));
  };
  const auto hardware = [](const Report& report) {
    return report.machine.substr(0, report.machine.rfind(", load "));
  };
  add("machine", hardware(before), hardware(after));
  for (const auto& [name, value] : before.settings) {
    const auto other = std::ranges::find(after.settings, name, &Setting::name);
    if (other != after.settings.end()) add(name, value, other->value);
  }
  return text.empty() ? "" : text + "\n";
}

// The workloads and targets of `before` that the comparison leaves out.
std::vector<std::string> MissingResults(const Report& before,
                                        const Report& after) {
  const std::vector<WorkloadSummary> later = Summarize(after);
  std::vector<std::string> missing;
  for (const WorkloadSummary& a : Summarize(before)) {
    const auto b = std::ranges::find(later, a.name, &WorkloadSummary::name);
    for (const TargetSummary& target : a.targets) {
      if (b == later.end() || (a.targets.size() + b->targets.size() > 2 &&
                               std::ranges::count(b->targets, target.name,
                                                  &TargetSummary::name) == 0)) {
        missing.push_back(Format("{} on {}", a.name, target.name));
      }
    }
  }
  return missing;
}

line::Outcome RunCompare(const Context& context,
                         const CompareOptions& options) {
  ASSIGN_OR_RETURN(const Report before, ReadReport(options.before));
  ASSIGN_OR_RETURN(const Report after, ReadReport(options.after));
  ASSIGN_OR_RETURN(const auto rows,
                   CompareReports(before, after, options.metrics));
  *context.out << ChangedSettings(before, after) << TextComparison(rows);
  for (const std::string& name : MissingResults(before, after)) {
    *context.out << "Not compared: B has no " << ForTerminal(name) << ".\n";
  }
  if (before.interrupted) *context.out << "Run A ended early.\n";
  if (after.interrupted) *context.out << "Run B ended early.\n";
  const auto has = [&rows](Verdict verdict) {
    return std::ranges::count(rows, verdict, &Comparison::verdict) > 0;
  };
  if (!options.fail_if_worse) return {};
  if (has(Verdict::kNotComparable)) {
    return InvalidArgumentError(
        "--fail-if-worse needs a verdict for every row; repeat a run with the "
        "other's load");
  }
  if (has(Verdict::kTooFewRounds)) {
    return InvalidArgumentError(
        "--fail-if-worse needs reports with --rounds 2 or more");
  }
  return line::Outcome::Silently(has(Verdict::kWorse) ? 2 : 0);
}

}  // namespace

void AddCompare(Command* root) {
  Command* const command = root->Add(
      "compare [flags]", "Test whether two runs differ by more than the noise");
  command->notes = kCompareNotes;
  const auto options = std::make_shared<CompareOptions>();
  command->positionals
      .Add("A.json", &options->before, "The --json of the first run")
      ->required = true;
  command->positionals
      .Add("B.json", &options->after, "The --json of the second run")
      ->required = true;
  command->flags.Add("metric", &options->metrics,
                     "The metrics to compare, or all (default: throughput, p99 "
                     "and CPU time)");
  command->flags.Add("fail-if-worse", &options->fail_if_worse,
                     "Exit with status 2 if B is worse in any metric");
  command->run = [options](Context& context) {
    return RunCompare(context, *options);
  };
}

}  // namespace strata::bench
