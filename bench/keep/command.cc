#include "bench/keep/command.h"

#include <string>
#include <utility>
#include <vector>

#include "bench/commands/scratch_directory.h"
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
};

constexpr KeepWorkload kKeepWorkloads[] = {
    {"keep-reads", "reads of the present and of --operations kept versions",
     RunKeptReads, 10'000, 1'000'000, 300},
    {"keep-pods", "the size of the kept history of Kubernetes' pods",
     RunKeptPods, 1000, 30'000, 10'000},
    {"keep-year", "a year of configuration beside counters and sessions",
     RunKeptYear, 10'000, 10'000'000, 30},
};

line::Outcome RunKeepWorkload(const KeepWorkload& workload,
                              const Context& context,
                              const RunOptions& options) {
  context.flags->Use({"keys", "operations", "dir"});
  const uint64_t keys = options.keys != 0 ? options.keys : workload.keys;
  const uint64_t writes =
      options.operations != 0 ? options.operations : workload.writes;
  const std::string name = workload.name;
  Report report{.title = "stratabench: " + name};
  report.settings.push_back({name, std::to_string(writes) + " writes, " +
                                       std::to_string(keys) +
                                       " keys; no write is synced"});
  std::vector<Trial> trials;
  for (const bool has_rule : {true, false}) {
    const char* const target = has_rule ? "rule" : "no-rule";
    const auto run = [&, has_rule,
                      target](int) -> StatusOr<std::vector<Measurement>> {
      ASSIGN_OR_RETURN(
          const auto scratch,
          ScratchDirectory::Create(options.directory,
                                   writes * workload.disk_bytes_per_write));
      Measurement result{.target = target, .workload = name};
      ASSIGN_OR_RETURN(result.metrics,
                       workload.run({scratch->path(), has_rule, keys, writes,
                                     context.monitor}));
      return std::vector{std::move(result)};
    };
    trials.push_back({.name = name + " on " + target, .run = run});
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
