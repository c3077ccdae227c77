#include <algorithm>
#include <cmath>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/text.h"
#include "bench/cluster/cluster_flags.h"
#include "bench/cluster/cluster_target.h"
#include "bench/cluster/commands.h"
#include "bench/cluster/failover.h"
#include "bench/cluster/greedy.h"
#include "bench/cluster/kubernetes.h"
#include "bench/cluster/large_store.h"
#include "bench/cluster/node_search.h"
#include "bench/cluster/trials.h"
#include "bench/workloads/workload_file.h"

namespace strata::bench {
namespace {

constexpr Duration kKubernetesDuration = std::chrono::seconds(30);
constexpr Duration kSearchStepDuration = std::chrono::seconds(10);
constexpr Duration kGreedyDuration = std::chrono::seconds(5);
constexpr uint64_t kGreedyKeys = 100'000;
constexpr int kCompactionsPerRun = 6;
constexpr uint64_t kRequestsForP99 = 1000;
constexpr uint32_t kMaxApiServers = 100, kMaxPodsPerNode = 250;
constexpr Duration kKubernetesCompaction = std::chrono::minutes(5);
constexpr double kMaxHistory = 0.99;
constexpr uint64_t kMaxLargeRate = 1'000'000;
constexpr const char* kPodValues = "pods that compress";
constexpr uint32_t kLargeInFlight = 128, kDefaultInFlight = 64;

// "passes", or "fails 'p99 under 50 ms' (63.0 ms)" and why.
std::string PassOrFail(const KubernetesResult& result) {
  if (result.passed) return "passes";
  std::string text = "fails";
  for (const Check& check : result.paced.measurement.checks) {
    if (check.passed) continue;
    text += text == "fails" ? " " : " and ";
    text += Format("'{}' ({})", check.name, check.observed);
  }
  return text + (result.generator_was_limit
                     ? ". The generator was short of CPU time, so the cluster "
                       "may hold more"
                     : ". The generator was not the limit");
}

std::string DescribeLarge(const LargeStoreOptions& large) {
  std::string text = Format("{} values of {} bytes, {} puts in flight",
                            large.keys, large.value_bytes, large.in_flight);
  if (large.old_revisions != 0)
    text += Format("; {} old revisions", large.old_revisions);
  if (large.rate != 0) text += Format("; then {} updates a second", large.rate);
  if (std::ranges::count(large.steps, "compactions") > 0)
    text += Format("; compact-every={}", DurationText(large.compact_every));
  return text;
}

// For a search that --max-steps has ended.
std::string UnfinishedSearch(const NodeSearch& search) {
  std::string text =
      "the search reached --max-steps before its result was within 15%: ";
  text += search.passed() == 0 ? "no run passed"
                               : Format("{} passed", search.passed());
  text += search.failed() == 0 ? ", and no run failed"
                               : Format(", and {} failed", search.failed());
  return Format("{}. Raise --max-steps, or change --nodes.", text);
}

class ClusterRun {
 public:
  void AddFlags(line::Flags* flags) {
    flags_ = flags;
    clusters_.AddTargetFlags(flags);
    flags->Group("Workload kubernetes");
    flags->Add("nodes", &kubernetes_.nodes, "Nodes; all rates follow from it");
    flags->Add("api-servers", &kubernetes_.api_servers,
               "API servers, each of which watches everything");
    flags->Add("pods-per-node", &kubernetes_.pods_per_node,
               "Pods of 10 KB that exist at any time, per node");
    flags->Add("compact-every", &kubernetes_.compact_every,
               "Compact the whole cluster at this interval (default: never "
               "with --endpoints, six times per run with --server; 5m in "
               "the workload large)");
    flags->Add("preload-history", &kubernetes_.preload_history,
               "First write two intervals of --compact-every at full speed, "
               "so that the run begins with a compaction of full size");
    flags->Add("relist", &kubernetes_.relist,
               "List all objects at half time, as a restarted API server does");
    flags->Add("keep-history", &history_age_,
               "Also run each --server with the rules of 'stratactl keep set "
               "--kubernetes' and this age");
    flags->Add("baseline", &baseline_,
               "With --keep-history, false leaves out the run without rules");
    flags->Add("find-max", &find_max_,
               "Search for the most nodes that pass, starting at --nodes");
    flags->Add("max-steps", &max_steps_, "The most runs of one --find-max");
    flags->Group("Workload large");
    flags->AddSize("size", &large_bytes_,
                   "Bytes of values to write, unless --keys is given");
    flags->AddCustom(
        "history", "", "The share of the values that are old revisions, as 50%",
        [this](const std::string& text) -> Status {
          ASSIGN_OR_RETURN(history_, ParseFraction(text, /*any_scale=*/false));
          if (history_ <= kMaxHistory) return Status::Ok();
          return InvalidArgumentError("it must be at most 99%");
        },
        line::Kind::kText);
    flags->Add("steps", &steps_,
               Format("After the fill: {} (default: list with --endpoints; "
                      "list, compact, restart and join with --server)",
                      LargeStoreStepNames()));
  }

  StatusOr<std::vector<TargetSpec>> Targets(const Context& context,
                                            const RunOptions& options) {
    ASSIGN_OR_RETURN(const auto specs, Specs(context, options));
    const uint32_t in_flight = InFlight(options, kDefaultInFlight);
    std::vector<TargetSpec> targets;
    for (const ClusterSpec& spec : specs) {
      const auto open = [spec, in_flight, monitor = context.monitor] {
        return OpenClusterTarget(spec, in_flight, monitor);
      };
      // gRPC's threads would prevent the embedded engines from forking.
      targets.push_back({.name = spec.name,
                         .settings = DescribeCluster(spec),
                         .open = open,
                         .in_child = true});
    }
    return targets;
  }

  line::Outcome Kubernetes(const Context& context, RunOptions options) {
    ASSIGN_OR_RETURN(auto specs, Prepare(context, &options));
    RETURN_IF_ERROR(AddSpecsWithRules(&specs));
    context.flags->Use({"keep-history", "baseline", "nodes", "api-servers",
                        "pods-per-node", "compact-every", "relist", "find-max",
                        "duration", "warm-up", "concurrency", "seed",
                        "preload-history"});
    if (kubernetes_.preload_history &&
        kubernetes_.compact_every == Duration::zero()) {
      return InvalidArgumentError("--preload-history needs --compact-every");
    }
    if (find_max_) context.flags->Use({"max-steps"});
    if (!flags_->Given("duration")) {
      options.drive.duration =
          find_max_ ? kSearchStepDuration : kKubernetesDuration;
    }
    Report report{.title = "kubernetes"};
    report.settings.push_back(
        {"load",
         Format("fixed rate, {} after a warm-up of {}, {} API servers",
                DurationText(options.drive.duration),
                DurationText(options.drive.warm_up), kubernetes_.api_servers)});
    report.settings.push_back({"model", DescribeModel(options.drive)});
    report.settings.push_back({"values", kPodValues});
    for (const ClusterSpec& spec : specs) {
      if (JudgesGrowth(ModelFor(spec, options.drive), options.drive)) continue;
      report.conclusions.push_back(
          Format("{}: whether the database stops growing is not judged; that "
                 "needs a run of five intervals of --compact-every.",
                 spec.name));
    }
    RETURN_IF_ERROR(RunOnClusters(
        context, specs, options.rounds,
        [&](const ClusterSpec& spec, Measurements* finished) {
          return find_max_
                     ? Search(context, spec, options.drive, &report, finished)
                     : RunOnce(context, spec, options.drive, &report, finished);
        },
        &report));
    return Publish(context, options.output, std::move(report));
  }

  line::Outcome Large(const Context& context, RunOptions options) {
    ASSIGN_OR_RETURN(const auto specs, Prepare(context, &options));
    ASSIGN_OR_RETURN(const LargeStoreOptions large,
                     LargeOptions(context, options));
    Report report{.title = "large",
                  .settings = {{"load", DescribeLarge(large)}}};
    if (large.content == Content::kPod)
      report.settings.push_back({"values", kPodValues});
    RETURN_IF_ERROR(RunOnClusters(
        context, specs, options.rounds,
        [&](const ClusterSpec& spec, Measurements* finished) {
          const auto run = [&](Cluster* cluster) -> StatusOr<bool> {
            RETURN_IF_ERROR(RunLargeStore(cluster, large, finished));
            return true;
          };
          return WithCluster(spec, context.monitor, run).status();
        },
        &report));
    return Publish(context, options.output, std::move(report));
  }

  line::Outcome Failover(const Context& context, const RunOptions& options) {
    ASSIGN_OR_RETURN(const auto specs, Specs(context, options));
    RETURN_IF_ERROR(CheckRealClusters(specs));
    for (const ClusterSpec& spec : specs) {
      if (spec.servers && spec.servers->members >= 3) continue;
      return InvalidArgumentError(
          "failover kills a member, so it needs --server, --members 3 or more, "
          "and no --endpoints");
    }
    Report report{.title = "failover", .settings = {{"load", kFailoverLoad}}};
    const auto round = [&](const ClusterSpec& spec, Measurements* finished) {
      ASSIGN_OR_RETURN(Measurement measurement,
                       WithCluster(spec, context.monitor, RunFailover));
      finished->push_back(std::move(measurement));
      return Status::Ok();
    };
    RETURN_IF_ERROR(
        RunOnClusters(context, specs, options.rounds, round, &report));
    return Publish(context, options.output, std::move(report));
  }

  line::Outcome Greedy(const Context& context, RunOptions options) {
    ASSIGN_OR_RETURN(const auto specs, Prepare(context, &options));
    context.flags->Use({"keys", "duration"});
    if (!std::ranges::all_of(specs, [](const ClusterSpec& spec) {
          return spec.servers.has_value();
        })) {
      return InvalidArgumentError(
          "greedy would stall a cluster's other clients, so it needs "
          "--server, and no --endpoints");
    }
    GreedyOptions greedy = {
        .keys = options.keys != 0 ? options.keys : kGreedyKeys,
        .duration = flags_->Given("duration") ? options.drive.duration
                                              : kGreedyDuration};
    Report report{.title = "greedy"};
    report.settings = {
        {"load",
         kLightLoad + (Format(", for {}", DurationText(greedy.duration)))},
        {"greedy client", Format("{} keys or watchers", greedy.keys)}};
    const auto round = [&](const ClusterSpec& spec, Measurements* finished) {
      for (const Greed greed : kEveryGreed) {
        greedy.greed = greed;
        auto measurement = WithCluster(
            spec, context.monitor,
            [&greedy](Cluster* cluster) { return RunGreedy(cluster, greedy); });
        if (measurement.status().code() == Code::kUnimplemented) continue;
        RETURN_IF_ERROR(measurement.status());
        finished->push_back(*std::move(measurement));
      }
      return Status::Ok();
    };
    RETURN_IF_ERROR(
        RunOnClusters(context, specs, options.rounds, round, &report));
    return Publish(context, options.output, std::move(report));
  }

 private:
  using Measurements = std::vector<Measurement>;

  static uint32_t InFlight(const RunOptions& options, uint32_t otherwise) {
    return options.drive.concurrency != 0 ? options.drive.concurrency
                                          : otherwise;
  }

  StatusOr<std::vector<ClusterSpec>> Specs(const Context& context,
                                           const RunOptions& options) {
    ASSIGN_OR_RETURN(auto specs,
                     clusters_.Specs(options.directory, context.flags));
    for (ClusterSpec& spec : specs) {
      if (!spec.servers || options.memory_limit_bytes == 0) continue;
      context.flags->Use({"memory-limit", "cgroup"});
      spec.servers->memory_limit_bytes = options.memory_limit_bytes;
      spec.servers->cgroup = options.cgroup;
    }
    return specs;
  }

  Status AddSpecsWithRules(std::vector<ClusterSpec>* specs) const {
    if (history_age_ == Duration::zero()) return Status::Ok();
    std::vector<ClusterSpec> plain = *specs;
    if (!baseline_) specs->clear();
    for (ClusterSpec& spec : plain) {
      if (!spec.servers) {
        return InvalidArgumentError(
            "--keep-history changes a cluster's rules, so it needs --server, "
            "and no --endpoints");
      }
      spec.name += "-keep";
      spec.history_age = history_age_;
      specs->push_back(std::move(spec));
    }
    return Status::Ok();
  }

  StatusOr<LargeStoreOptions> LargeOptions(const Context& context,
                                           const RunOptions& options) const {
    const bool pods = options.value_bytes == 0;
    LargeStoreOptions large{
        .value_bytes = pods ? kPodBytes : options.value_bytes,
        .content = pods ? Content::kPod : Content::kRandom,
        .in_flight = InFlight(options, kLargeInFlight),
        .rate = options.drive.rate,
        .warm_up = options.drive.warm_up,
        .compact_every = flags_->Given("compact-every")
                             ? kubernetes_.compact_every
                             : kKubernetesCompaction,
        .steps = steps_};
    const auto times = [](uint64_t count, double factor) {
      return static_cast<uint64_t>(std::round(count * factor));
    };
    const uint64_t values = large_bytes_ / large.value_bytes;
    large.keys = options.keys != 0
                     ? options.keys
                     : std::max<uint64_t>(1, times(values, 1 - history_));
    large.old_revisions = times(large.keys, history_ / (1 - history_));
    context.flags->Use({options.keys != 0 ? "keys" : "size", "steps", "history",
                        "value-size", "concurrency", "rate"});
    if (large.rate > kMaxLargeRate)
      return InvalidArgumentError("--rate must be at most 1000000");
    if (large.rate != 0) context.flags->Use({"warm-up"});
    if (std::ranges::count(steps_, "compactions") == 0) return large;
    context.flags->Use({"compact-every"});
    if (large.rate != 0 && large.compact_every != Duration::zero())
      return large;
    return InvalidArgumentError(
        "--steps: compactions needs a --rate and a --compact-every above 0");
  }

  // For `compare`, which derives the same text from older reports.
  std::string DescribeModel(const DriveOptions& drive) const {
    std::string text = "nodes=";
    text += find_max_ ? "search" : std::to_string(kubernetes_.nodes);
    text += Format("; pods-per-node={}", kubernetes_.pods_per_node);
    if (flags_->Given("compact-every")) {
      text +=
          Format("; compact-every={}", DurationText(kubernetes_.compact_every));
    }
    if (kubernetes_.relist) text += "; relist";
    if (kubernetes_.preload_history) text += "; preload-history";
    if (drive.concurrency != 0) {
      text += Format("; concurrency={}", drive.concurrency);
    }
    return text;
  }

  StatusOr<std::vector<ClusterSpec>> Prepare(const Context& context,
                                             RunOptions* options) {
    if (kubernetes_.nodes < 1 || kubernetes_.nodes > kMaxNodes ||
        kubernetes_.api_servers > kMaxApiServers ||
        kubernetes_.pods_per_node > kMaxPodsPerNode || max_steps_ < 1) {
      return InvalidArgumentError(
          "--nodes must be from 1 to 10000000, --api-servers at most 100, "
          "--pods-per-node at most 250, and --max-steps at least 1");
    }
    if (kubernetes_.compact_every != Duration::zero() &&
        kubernetes_.compact_every < std::chrono::milliseconds(100)) {
      return InvalidArgumentError(
          "--compact-every must be 0 or at least 100ms");
    }
    if (!flags_->Given("rounds")) options->rounds = 1;
    ASSIGN_OR_RETURN(auto specs, Specs(context, *options));
    RETURN_IF_ERROR(CheckRealClusters(specs));
    for (const ClusterSpec& spec : specs) {
      RETURN_IF_ERROR(CheckLargeStoreSteps(steps_, spec.servers.has_value()));
    }
    return specs;
  }

  KubernetesOptions ModelFor(const ClusterSpec& spec,
                             const DriveOptions& drive) const {
    KubernetesOptions model = kubernetes_;
    model.fail_early = find_max_;
    if (spec.servers && !flags_->Given("compact-every")) {
      model.compact_every =
          (drive.warm_up + drive.duration) / kCompactionsPerRun;
    }
    return model;
  }

  StatusOr<KubernetesResult> RunNodes(const Context& context,
                                      const ClusterSpec& spec, uint32_t nodes,
                                      const DriveOptions& drive,
                                      Report* report) const {
    KubernetesOptions model = ModelFor(spec, drive);
    model.nodes = nodes;
    ASSIGN_OR_RETURN(KubernetesResult result,
                     WithCluster(spec, context.monitor, [&](Cluster* cluster) {
                       return RunKubernetes(cluster, model, drive);
                     }));
    result.paced.measurement.workload = "kubernetes";
    report->conclusions.push_back(
        Format("{} with {} nodes {}.", spec.name, nodes, PassOrFail(result)));
    const uint64_t requests = result.paced.measurement.all.operations();
    if (requests < kRequestsForP99 && result.paced.overload.ok()) {
      report->conclusions.back()
          .append(" Its p99 means little, because the run had only ")
          .append(std::to_string(requests))
          .append(" requests; raise --duration or --nodes to get 1,000.");
    }
    return result;
  }

  Status RunOnce(const Context& context, const ClusterSpec& spec,
                 const DriveOptions& drive, Report* report,
                 Measurements* finished) const {
    ASSIGN_OR_RETURN(KubernetesResult result,
                     RunNodes(context, spec, kubernetes_.nodes, drive, report));
    finished->push_back(std::move(result.paced.measurement));
    return Status::Ok();
  }

  // Appends the largest run that passed, or a failed check.
  Status Search(const Context& context, const ClusterSpec& spec,
                const DriveOptions& drive, Report* report,
                Measurements* finished) const {
    Status status;
    NodeSearch search(kubernetes_.nodes);
    Measurement best{.workload = "kubernetes"};
    bool generator_was_limit = false;
    for (uint32_t step = 0; const auto nodes = search.next(); ++step) {
      if (step == max_steps_) {
        report->conclusions.push_back(
            Format("{}: {}", spec.name, UnfinishedSearch(search)));
        break;
      }
      auto result = RunNodes(context, spec, *nodes, drive, report);
      if (result.status().code() == Code::kResourceExhausted && step > 0) {
        report->conclusions.push_back(
            Format("The search ended at {} nodes: {}.", *nodes,
                   result.status().message()));
        break;
      }
      status = result.status();
      if (!status.ok() && search.passed() == 0) return status;
      if (!status.ok()) break;
      PaceResult& paced = result->paced;
      search.Take(result->passed,
                  spec.servers
                      ? std::thread::hardware_concurrency() /
                            (paced.server_cores + paced.generator_cores)
                      : 0);
      if (result->passed) best = std::move(paced.measurement);
      if (!result->passed) generator_was_limit = result->generator_was_limit;
    }
    if (search.passed() == 0) {
      best.checks.push_back(
          {.name = "a run of the search passes",
           .observed = Format("none did, down to {} nodes", search.failed())});
    }
    best.metrics.insert(
        best.metrics.begin(),
        {{"nodes", "", 1.0 * search.passed(), Better::kHigher},
         {"failed at", "", 1.0 * search.failed(), Better::kNeither},
         {"generator limit", "", generator_was_limit ? 1.0 : 0.0,
          Better::kNeither}});
    finished->push_back(std::move(best));
    return status;
  }

  line::Flags* flags_ = nullptr;
  ClusterFlags clusters_;
  KubernetesOptions kubernetes_;
  Duration history_age_ = {};
  bool baseline_ = true;
  bool find_max_ = false;
  uint32_t max_steps_ = 8;
  uint64_t large_bytes_ = 1'000'000'000;
  double history_ = 0;
  std::vector<std::string> steps_;
};

}  // namespace

RunExtension ClusterRunExtension() {
  // Shared by the functions, which the command tree owns.
  const auto run = std::make_shared<ClusterRun>();
  return {
      .add_flags = [run](Command* command) { run->AddFlags(&command->flags); },
      .targets =
          [run](const Context& context, const RunOptions& options) {
            return run->Targets(context, options);
          },
      .workloads =
          {{"kubernetes", "a control plane's load for --nodes, on a cluster",
            [run](Context& context, const RunOptions& options) {
              return run->Kubernetes(context, options);
            }},
           {"large", "fill a cluster to --size; list, back up, restart, join",
            [run](Context& context, const RunOptions& options) {
              return run->Large(context, options);
            }},
           {"failover", "the time without writes after kill -9 of the leader",
            [run](Context& context, const RunOptions& options) {
              return run->Failover(context, options);
            }},
           {"greedy", "a light client's p99 beside each kind of greedy one",
            [run](Context& context, const RunOptions& options) {
              return run->Greedy(context, options);
            }}}};
}

}  // namespace strata::bench
