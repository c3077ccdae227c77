#include "bench/cluster/trials.h"

#include "base/format.h"
#include "bench/cluster/cluster_flags.h"
#include "bench/commands/experiment.h"

namespace strata::bench {

Status CheckRealClusters(const std::vector<ClusterSpec>& specs) {
  if (specs.empty()) {
    return InvalidArgumentError(
        "name a cluster with --endpoints, or a program to start with --server");
  }
  for (const ClusterSpec& spec : specs) {
    if (spec.servers && spec.servers->is_echo()) {
      return InvalidArgumentError(
          "the echo server has no revisions or watches; use it with `run put` "
          "or `run get`");
    }
  }
  return Status::Ok();
}

Status RunOnClusters(const Context& context,
                     const std::vector<ClusterSpec>& specs, int rounds,
                     const ClusterRound& round, Report* report) {
  std::vector<Trial> trials;
  for (const ClusterSpec& spec : specs) {
    report->settings.push_back({spec.name, DescribeCluster(spec)});
    const auto run = [&](int number) -> StatusOr<std::vector<Measurement>> {
      std::vector<Measurement> finished;
      const Status status = round(spec, &finished);
      for (Measurement& one : finished) {
        one.target = spec.name;
        one.round = number;
        if (!status.ok()) report->measurements.push_back(one);
      }
      RETURN_IF_ERROR(status);
      return finished;
    };
    trials.push_back(
        {.name = Format("{} on {}", report->title, spec.name), .run = run});
  }
  return RunExperiment(context, trials, rounds, report);
}

}  // namespace strata::bench
