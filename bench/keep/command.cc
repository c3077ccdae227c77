#include "bench/keep/command.h"

#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "bench/commands/experiment.h"
#include "bench/keep/revert.h"
#include "bench/keep/rounds.h"

namespace strata::bench {
namespace {

struct KeepWorkload {
  const char* name;
  const char* about;
  StatusOr<std::vector<Metric>> (*run)(const KeepRound&);
  uint64_t keys;
  uint64_t writes;
  uint64_t disk_bytes_per_write;  // a cautious estimate
  const char* method = "no write is synced";
  // The names of the two targets.
  const char* with_rule = "rule";
  const char* without_rule = "no-rule";
};

constexpr KeepWorkload kKeepWorkloads[] = {
    {"keep-reads", "reads of the present and of --operations kept versions",
     RunKeptReads, 10'000, 1'000'000, 300},
    {"keep-pods", "the size of the kept history of Kubernetes' pods",
     RunKeptPods, 1000, 30'000, 10'000},
    {"keep-year", "a year of configuration beside counters and sessions",
     RunKeptYear, 10'000, 10'000'000, 30},
    {"revert", "a revert of one small revision, compared with transactions",
     RunReverts, 3000, 300, 20'000,
     "at least 3 keys for each write; every write is synced; median latency",
     "kept", "recent"},
};

line::Outcome RunKeepWorkload(const KeepWorkload& workload,
                              const Context& context,
                              const RunOptions& options) {
  context.flags->Use({"keys", "operations", "dir"});
  const uint64_t keys = options.keys != 0 ? options.keys : workload.keys;
  const uint64_t writes =
      options.operations != 0 ? options.operations : workload.writes;
  const std::string name = workload.name;
  Report report{.title = Format("stratabench: {}", name)};
  report.settings.push_back(
      {name, Format("{} writes, {} keys; {}", writes, keys, workload.method)});
  std::vector<Trial> trials;
  for (const bool has_rule : {true, false}) {
    const char* const target =
        has_rule ? workload.with_rule : workload.without_rule;
    const auto run = [&, has_rule](const std::string& directory,
                                   int) -> StatusOr<Measurement> {
      Measurement result;
      ASSIGN_OR_RETURN(result.metrics, workload.run({directory, has_rule, keys,
                                                     writes, context.monitor}));
      return result;
    };
    trials.push_back(
        ToTrial({.workload = name,
                 .target = target,
                 .parent = options.directory,
                 .needed_bytes = writes * workload.disk_bytes_per_write,
                 .run = run}));
  }
  RETURN_IF_ERROR(RunExperiment(context, trials, options.rounds, &report));
  return Publish(context, options.output, std::move(report));
}

}  // namespace

RunExtension WithKeepWorkloads(RunExtension extension) {
  for (const KeepWorkload& workload : kKeepWorkloads) {
    extension.workloads.push_back(
        {workload.name, workload.about,
         [workload](const Context& context, const RunOptions& options) {
           return RunKeepWorkload(workload, context, options);
         }});
  }
  return extension;
}

}  // namespace strata::bench
