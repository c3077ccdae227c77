#include <cstdlib>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "bench/cluster/cluster_flags.h"
#include "bench/cluster/commands.h"
#include "bench/cluster/recording.h"
#include "bench/cluster/replay.h"
#include "bench/cluster/trials.h"
#include "bench/commands/experiment.h"

namespace strata::bench {
namespace {

struct RecordFlags {
  ClusterFlags cluster;
  RecordOptions record;
};

line::Outcome RunRecord(const Context& context, RecordFlags* flags) {
  RecordOptions& options = flags->record;
  ASSIGN_OR_RETURN(options.caller, flags->cluster.Connection());
  if (options.caller.cluster.endpoints.empty()) {
    return InvalidArgumentError("name the cluster with --endpoints");
  }
  context.monitor->SetHeading("recording");
  const auto writes = Record(options, context.monitor);
  context.monitor->Clear();
  RETURN_IF_ERROR(writes.status());
  *context.out << "Recorded " << *writes << " writes in " << options.path
               << "\n";
  return {};
}

struct ReplayFlags {
  ClusterFlags clusters;
  ReplayOptions replay;
  std::string speed = "1";
  std::string directory = ".";
  int32_t rounds = 1;
  OutputOptions output;
};

StatusOr<std::vector<ClusterSpec>> CheckReplay(ReplayFlags* flags,
                                               FlagUse* use) {
  use->Use({"speed", "concurrency"});
  char* end = nullptr;
  const double speed = std::strtod(flags->speed.c_str(), &end);
  if (flags->speed.empty() || *end != '\0' ||
      !(speed == 0 || (speed >= 0.01 && speed <= 1e6))) {
    return InvalidArgumentError(
        "--speed must be 0, or a number from 0.01 to 1000000");
  }
  flags->replay.speed = speed;
  if (flags->rounds < 1 || flags->replay.in_flight < 1) {
    return InvalidArgumentError("--rounds and --concurrency must be positive");
  }
  ASSIGN_OR_RETURN(auto specs, flags->clusters.Specs(flags->directory, use));
  RETURN_IF_ERROR(CheckRealClusters(specs));
  return specs;
}

line::Outcome RunReplay(const Context& context, ReplayFlags* flags) {
  ASSIGN_OR_RETURN(const auto specs, CheckReplay(flags, context.flags));
  const ReplayOptions& options = flags->replay;
  RETURN_IF_ERROR(RecordingReader::Open(options.path).status());
  RETURN_IF_ERROR(CheckOutput(flags->output));
  Report report{.title = "replay"};
  report.settings.push_back(
      {"load",
       options.path + (options.speed == 0
                           ? " in a closed loop"
                           : Format(" at {} times its speed", flags->speed))});
  if (options.in_flight != ReplayOptions().in_flight) {
    report.settings.back().value += Format("; {} in flight", options.in_flight);
  }
  RETURN_IF_ERROR(RunOnClusters(
      context, specs, flags->rounds,
      [&](const ClusterSpec& spec, std::vector<Measurement>* finished) {
        ASSIGN_OR_RETURN(
            Measurement measurement,
            WithCluster(spec, context.monitor, [&](Cluster* cluster) {
              return Replay(cluster, options);
            }));
        measurement.workload = "replay";
        finished->push_back(std::move(measurement));
        return Status::Ok();
      },
      &report));
  return Publish(context, flags->output, std::move(report));
}

}  // namespace

void AddRecord(Command* root) {
  const auto flags = std::make_shared<RecordFlags>();
  Command* const record =
      root->Add("record [flags]",
                "Records a cluster's write pattern, without its values");
  record->positionals.Add("FILE", &flags->record.path, "The file to create")
      ->required = true;
  record->flags.Add("prefix", &flags->record.prefix,
                    "Record only the keys with this prefix");
  record->flags.Add("depth", &flags->record.depth,
                    "Directories of each key that stay readable; the rest of "
                    "its name is hashed");
  record->flags.Add("duration", &flags->record.duration,
                    "Stop after this time (0: at Ctrl-C)");
  flags->cluster.AddConnectionFlags(&record->flags);
  record->notes =
      "Example:\n  stratabench record writes.rec --endpoints db1:2379 "
      "--duration 10m";
  record->run = [flags](Context& context) {
    return RunRecord(context, flags.get());
  };
}

void AddReplay(Command* root) {
  const auto flags = std::make_shared<ReplayFlags>();
  Command* const replay = root->Add(
      "replay [flags]", "Plays a recording on a cluster, and measures it");
  replay->positionals.Add("FILE", &flags->replay.path, "A recording")
      ->required = true;
  replay->flags.Add("speed", &flags->speed,
                    "Multiple of the recorded speed (0: as fast as possible)");
  replay->flags.Add("concurrency", &flags->replay.in_flight,
                    "The most requests in flight");
  replay->flags.Add("rounds", &flags->rounds, "Replays on each cluster");
  replay->flags.Add("dir", &flags->directory, "Where --server keeps its data");
  AddOutputFlags(&replay->flags, &flags->output);
  flags->clusters.AddTargetFlags(&replay->flags);
  replay->notes =
      "Example:\n  stratabench replay writes.rec --server stratad --server "
      "etcd "
      "--speed 5";
  replay->run = [flags](Context& context) {
    return RunReplay(context, flags.get());
  };
}

}  // namespace strata::bench
