#include "bench/cluster/kubernetes.h"

#include <algorithm>
#include <cmath>
#include <string>
#include <utility>

#include "base/format.h"
#include "bench/cluster/kubernetes_traffic.h"
#include "bench/measure/format.h"
#include "cmd/history/preset.h"
#include "strata/client.h"

namespace strata::bench {
namespace {

constexpr Duration kP99Limit = std::chrono::milliseconds(50);
constexpr Duration kLagLimit = std::chrono::seconds(1);
// In the last third of the run, the database may grow by this share of the
// bytes written. Without compaction it grows by more than all of them. Events
// outlive a short run, and each can keep a whole page in use: that is a
// quarter.
constexpr double kShortRunGrowthLimit = 0.5;
constexpr double kLongRunGrowthLimit = 0.05;
// Under a small load, a few scattered pages would exceed that share.
constexpr double kNegligibleGrowthBytes = 1 << 20;
// The history reaches its full size after two compactions, and the freed pages
// are reused after the third.
constexpr int kHistoryIntervals = 2;
constexpr int kCompactionsToReuse = 3;
constexpr int kCompactionsToJudge = 5;
constexpr uint32_t kCreatesInFlight = 128;
constexpr uint32_t kRequestsInFlight = 1024;
constexpr double kBusyGeneratorCores = 0.85;

void CheckGrowth(double bytes_per_second, double limit, PaceResult* result) {
  const auto& sizes = result->sizes;
  const double growth = LateGrowth(sizes, bytes_per_second);
  const double grown = growth * bytes_per_second * sizes.back().first / 3;
  constexpr size_t kShown = 6;
  std::string observed;
  for (size_t i = 0; i < kShown; ++i) {
    observed +=
        FormatNumber(sizes[i * sizes.size() / kShown].second / kMebibyte);
    observed += ", ";
  }
  observed += Format("{} MiB; grew by {}% of the writes, limit {}% or 1 MiB",
                     FormatNumber(sizes.back().second / kMebibyte),
                     FormatNumber(100 * growth), std::lround(100 * limit));
  result->measurement.metrics.push_back({"growth", "%", 100 * growth});
  result->measurement.checks.push_back(
      {.name = "the database stops growing",
       .observed = observed,
       .passed = growth < limit || grown < kNegligibleGrowthBytes,
       .badness = growth});
}

void CheckLatencies(PaceResult* result) {
  Measurement& measurement = result->measurement;
  const Duration p99(measurement.all.latency().Quantile(0.99));
  const Duration lag(measurement.series[KubernetesTraffic::kWatchLag]
                         .recorder.latency()
                         .max());
  measurement.metrics.push_back({"watch lag", "ms", Seconds(lag) * 1e3});
  measurement.metrics.push_back({"send delay", "ms",
                                 Seconds(result->send_delay) * 1e3,
                                 Better::kNeither});
  measurement.checks.push_back({.name = "p99 under 50 ms",
                                .observed = FormatLatency(Seconds(p99) * 1e9),
                                .passed = p99 < kP99Limit,
                                .badness = Seconds(p99)});
  measurement.checks.push_back({.name = "watch lag under 1 s",
                                .observed = FormatLatency(Seconds(lag) * 1e9),
                                .passed = lag < kLagLimit,
                                .badness = Seconds(lag)});
}

// As `stratactl keep set --kubernetes`; the run's prefix stands for /registry/.
Status SetKeepRules(const Cluster& cluster) {
  ASSIGN_OR_RETURN(const auto db,
                   Client::Connect(cluster.spec().caller.cluster));
  history::KeepFlags flags;
  flags.etcd_prefix = "/";
  flags.rule.age = cluster.spec().history_age;
  for (KeepRule& rule : history::Preset(flags, {}).Rules()) {
    rule.prefix.replace(0, 1, cluster.prefix());
    RETURN_IF_ERROR(db->Keep(rule));
  }
  return Status::Ok();
}

Status AddKeptBytes(const Cluster& cluster, Measurement* measurement) {
  ASSIGN_OR_RETURN(const auto db,
                   Client::Connect(cluster.spec().caller.cluster));
  ASSIGN_OR_RETURN(const auto rules, db->ListKeepRules());
  uint64_t bytes = 0;
  for (const KeptPrefix& rule : rules) bytes += rule.bytes;
  measurement->metrics.push_back({"kept", "MiB", bytes / kMebibyte});
  return Status::Ok();
}

// Creates the nodes and pods, and their history if that is wanted.
Status Populate(Cluster* cluster, Caller* caller,
                const KubernetesOptions& options, KubernetesTraffic* traffic) {
  const auto run = [&](const std::string& activity) -> Status {
    ASSIGN_OR_RETURN(const PaceResult result,
                     Pacer::Run(cluster, caller, traffic,
                                {.activity = activity,
                                 .in_flight = kCreatesInFlight,
                                 .series = KubernetesTraffic::SeriesNames(),
                                 .repeat_refused = true}));
    return result.overload.WithContext(activity);
  };
  RETURN_IF_ERROR(run("creating nodes and pods"));
  RETURN_IF_ERROR(traffic->StartWrites());
  for (int i = 1; options.preload_history && i <= kHistoryIntervals; ++i) {
    traffic->PreloadInterval();
    RETURN_IF_ERROR(run(Format("writing history {}/{}", i, kHistoryIntervals)));
  }
  return Status::Ok();
}

}  // namespace

double LateGrowth(const std::vector<std::pair<double, double>>& sizes,
                  double bytes_per_second) {
  const double seconds = sizes.back().first;
  double before = sizes.front().second, after = 0;
  for (const auto& [at, bytes] : sizes) {
    if (at <= seconds * 2 / 3) before = std::max(before, bytes);
    after = std::max(after, bytes);
  }
  return after > before ? (after - before) / (bytes_per_second * seconds / 3)
                        : 0;
}

bool JudgesGrowth(const KubernetesOptions& options, const DriveOptions& drive) {
  const int preloaded = options.preload_history ? kHistoryIntervals : 0;
  return options.compact_every > Duration::zero() &&
         drive.warm_up + drive.duration >=
             (kCompactionsToJudge - preloaded) * options.compact_every;
}

double GrowthLimit(const KubernetesOptions& options,
                   const DriveOptions& drive) {
  const Duration steady = KubernetesTraffic::LeaseTtl(options) +
                          kCompactionsToReuse * options.compact_every;
  return drive.warm_up + drive.duration / 3 * 2 >= steady
             ? kLongRunGrowthLimit
             : kShortRunGrowthLimit;
}

StatusOr<KubernetesResult> RunKubernetes(Cluster* cluster,
                                         const KubernetesOptions& options,
                                         const DriveOptions& drive) {
  KubernetesTraffic traffic(cluster, options, drive);
  Duration history = drive.warm_up + drive.duration;
  if (options.compact_every > Duration::zero()) {
    const Duration kept = kHistoryIntervals * options.compact_every;
    history = options.preload_history ? kept : std::min(history, kept);
  }
  RETURN_IF_ERROR(cluster->CheckFits(
      cluster->StoredPodBytes(
          traffic.initial_bytes() +
          static_cast<uint64_t>(traffic.bytes_per_second() * Seconds(history))),
      traffic.initial_keys(), traffic.key_bytes()));

  const bool keeps = cluster->spec().history_age != Duration::zero();
  if (keeps) RETURN_IF_ERROR(SetKeepRules(*cluster));
  ASSIGN_OR_RETURN(const auto caller, cluster->NewCaller(kRequestsInFlight));
  RETURN_IF_ERROR(Populate(cluster, caller.get(), options, &traffic));
  traffic.StartLoad();

  PaceOptions pace{.activity = Format("{} nodes", options.nodes),
                   .warm_up = drive.warm_up,
                   .duration = drive.duration,
                   .in_flight = drive.concurrency != 0 ? drive.concurrency
                                                       : kRequestsInFlight,
                   .series = KubernetesTraffic::SeriesNames()};
  if (options.fail_early) {
    pace.fatal_series = KubernetesTraffic::kWatchLag;
    pace.fatal = kLagLimit;
    pace.slow = kP99Limit;
    pace.slow_max = static_cast<uint64_t>(traffic.requests_per_second() *
                                          Seconds(drive.duration) / 100);
  }
  KubernetesResult result;
  PaceResult& paced = result.paced;
  ASSIGN_OR_RETURN(paced, Pacer::Run(cluster, caller.get(), &traffic, pace));
  CheckLatencies(&paced);
  if (keeps && paced.overload.ok())
    RETURN_IF_ERROR(AddKeptBytes(*cluster, &paced.measurement));
  if (!keeps && JudgesGrowth(options, drive) && paced.overload.ok() &&
      !paced.sizes.empty()) {
    CheckGrowth(traffic.bytes_per_second(), GrowthLimit(options, drive),
                &paced);
  }
  result.passed = std::ranges::all_of(paced.measurement.checks, &Check::passed);
  result.generator_was_limit =
      !result.passed && (paced.generator_cores > kBusyGeneratorCores ||
                         paced.send_delay > kP99Limit / 2);
  return result;
}

}  // namespace strata::bench
