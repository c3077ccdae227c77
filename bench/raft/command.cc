#include "bench/raft/command.h"

#include <utility>

#include "base/format.h"
#include "bench/commands/experiment.h"
#include "bench/measure/format.h"
#include "bench/raft/rounds.h"

namespace strata::bench {
namespace {

// The disk space that the benchmark needs: three members' logs, of a few
// segment files each.
constexpr uint64_t kRaftSpaceBytes = uint64_t{3} << 29;

using RaftWork = std::function<StatusOr<Measurement>(const RaftRound&)>;

Trial RaftTrial(const RunOptions& options, const RaftRound& round,
                const std::string& target, const RaftWork& work) {
  const std::string workload =
      Format("{}, {} in flight", FormatBytes(round.command_bytes),
             FormatNumber(round.in_flight));
  const auto run = [=](const std::string& directory,
                       int) -> StatusOr<Measurement> {
    RaftRound placed = round;
    placed.directory = directory;
    ASSIGN_OR_RETURN(Measurement result, work(placed));
    AddLatencyMetrics(&result);
    // A floor measures only the unavoidable system calls. It is a lower bound
    // and not a competitor, so its results are not ranked.
    for (Metric& metric : result.metrics) metric.better = Better::kNeither;
    return result;
  };
  return ToTrial({.workload = workload,
                  .target = target,
                  .parent = options.directory,
                  .needed_bytes = kRaftSpaceBytes,
                  .in_child = true,
                  .run = run});
}

line::Outcome RunRaftWorkload(const Context& context,
                              const RunOptions& options) {
  context.flags->Use(
      {"value-size", "concurrency", "duration", "warm-up", "dir"});
  std::vector<uint64_t> sizes = {256, 16 << 10};
  std::vector<uint32_t> in_flight = {1, 64, 1024};
  if (options.value_bytes != 0) sizes = {options.value_bytes};
  if (options.drive.concurrency != 0) in_flight = {options.drive.concurrency};
  std::vector<Trial> trials;
  for (const uint64_t bytes : sizes) {
    for (const uint32_t count : in_flight) {
      const RaftRound round = {.command_bytes = bytes,
                               .in_flight = count,
                               .drive = options.drive,
                               .monitor = context.monitor};
      trials.push_back(RaftTrial(options, round, "strata", RunRaftGroup));
      if (count > 1) continue;
      for (const auto& [floor, name] :
           {std::pair(RaftFloor::kThreeMembers, "floor: three members"),
            std::pair(RaftFloor::kSync, "floor: one sync"),
            std::pair(RaftFloor::kRoundTrip, "floor: one round trip")}) {
        trials.push_back(RaftTrial(options, round, name,
                                   std::bind_front(RunRaftFloor, floor)));
      }
    }
  }
  Report report{.title = "stratabench: raft"};
  report.settings = {
      {"raft",
       "three processes on the loopback address, with default options; the "
       "leader proposes, and a majority syncs each command in --dir"},
      {"floor: three members",
       "system calls alone: one process sends the command to two others, all "
       "three write and sync it, and the first waits for one response"}};
  RETURN_IF_ERROR(RunExperiment(context, trials, options.rounds, &report));
  return Publish(context, options.output, std::move(report));
}

}  // namespace

RunExtension WithRaftWorkload(RunExtension extension) {
  extension.workloads.push_back(
      {"raft", "a replicated state machine in three processes, and its floors",
       RunRaftWorkload});
  return extension;
}

}  // namespace strata::bench
