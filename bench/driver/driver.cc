#include "bench/driver/driver.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/format.h"
#include "bench/driver/phase_runner.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

// An unmeasured phase on the keys of `spec`, in random order.
WorkloadSpec UnmeasuredPhase(const WorkloadSpec& spec, Operation operation,
                             const Target& target) {
  WorkloadSpec phase{
      .distribution = Distribution::kShuffled,
      .keys = spec.keys,
      .concurrency = target.asynchronous_sessions() > 0 ? 8U : 1U};
  phase.share(operation) = 1;
  return phase;
}

// Acknowledges every write, and stores nothing.
class DiscardingTarget : public Target {
 public:
  StatusOr<std::unique_ptr<TargetSession>> NewSession() override {
    return std::make_unique<Session>();
  }
  Usage ReadUsage() override { return {}; }
  Status Close() override { return Status::Ok(); }

 private:
  struct Session : TargetSession {
    void Start(Call* call) override { call->Done(Status::Ok()); }
  };
};

// The load of a synchronous target is deterministic. So if the target has the
// data already, repeating the load without it gives the ledger every version.
Status Preload(Round round, const WorkloadSpec& spec, uint64_t data_seed) {
  DiscardingTarget nowhere;
  const bool loaded = round.target->loaded();
  if (loaded) round.target = &nowhere;
  WorkloadSpec load = UnmeasuredPhase(spec, Operation::kUpdate, *round.target);
  load.one_pass = true;
  if (spec.insert_order != InsertOrder::kAppended)
    load.distribution = Distribution::kSequential;
  // Within etcd's default limits for a transaction.
  load.batch = std::clamp<uint64_t>((512 << 10) / spec.value_bytes, 1, 100);
  // With the run's seed, the popular keys would be the first ones loaded.
  return RunPhase(round, load, {.seed = ~data_seed},
                  loaded ? "preparing" : "loading")
      .status();
}

// Verifies workloads that only write, and that the data outlasts Settle.
Status ReadBack(const Round& round, const WorkloadSpec& spec, uint64_t seed) {
  WorkloadSpec check = UnmeasuredPhase(spec, Operation::kRead, *round.target);
  check.operations = std::min<uint64_t>(spec.keys, 1000);
  return RunPhase(round, check, {.seed = seed}, "verifying").status();
}

// Nothing if the counter is unknown, or was reset by a restart.
template <typename Number>
std::optional<double> Increase(std::optional<Number> from,
                               std::optional<Number> to) {
  if (!from.has_value() || !to.has_value() || *to < *from) return std::nullopt;
  return static_cast<double>(*to - *from);
}

void AddResourceMetrics(const PhaseResult& run, const Usage& settled,
                        uint64_t live_bytes, Measurement* measurement) {
  const auto add = [&](const char* name, const char* unit, auto amount,
                       double divisor) {
    if (!amount.has_value() || divisor <= 0) return;
    measurement->metrics.push_back(
        {name, unit, static_cast<double>(*amount) / divisor});
  };
  add("CPU time", "µs/op",
      Increase(run.after_warm_up.cpu_seconds, run.at_end.cpu_seconds),
      static_cast<double>(measurement->all.operations()) / 1e6);
  const auto deferred =
      Increase(run.at_end.settle_seconds, settled.settle_seconds);
  if (deferred.has_value()) {
    add("deferred time", "s", deferred, 1);
    add("deferred CPU", "µs/op",
        Increase(run.at_end.cpu_seconds, settled.cpu_seconds),
        static_cast<double>(run.tally.operations) / 1e6);
  }
  add("memory", "MiB", run.at_end.memory_bytes, kMebibyte);
  add("mapped", "MiB", run.at_end.mapped_bytes, kMebibyte);
  // Stores defer writes, so these cover the warm-up and the settling too.
  const uint64_t put_bytes = run.tally.put_bytes + run.background.put_bytes;
  if (put_bytes > 0) {
    const auto written =
        Increase(run.at_start.written_bytes, settled.written_bytes);
    // If only the background writer writes, the bytes are not the reads'.
    const Tally& writer = run.tally.put_bytes > 0 ? run.tally : run.background;
    add("written", "B/op", written, static_cast<double>(writer.operations));
    add("write amp", "", written, static_cast<double>(put_bytes));
  }
  if (!settled.written_by_device) LeaveWritesUnjudged(measurement);
  add("disk", "MiB", settled.disk_bytes, kMebibyte);
  add("space amp", "", settled.disk_bytes, static_cast<double>(live_bytes));
}

void AddSpaceCurves(const PhaseResult& run, Measurement* measurement) {
  Curve disk{"disk", "MiB"}, written{"written so far", "MiB"};
  for (const auto& [at, usage] : run.samples) {
    if (usage.disk_bytes.has_value())
      disk.points.emplace_back(
          at, static_cast<double>(*usage.disk_bytes) / kMebibyte);
    const auto bytes =
        Increase(run.after_warm_up.written_bytes, usage.written_bytes);
    if (bytes.has_value()) written.points.emplace_back(at, *bytes / kMebibyte);
  }
  for (const Curve* const curve : {&disk, &written}) {
    if (curve->points.size() > 1) measurement->curves.push_back(*curve);
  }
}

Measurement ToMeasurement(const WorkloadSpec& spec, const PhaseResult& run) {
  Measurement measurement{
      .workload = spec.name, .seconds = run.seconds, .all = run.tally.All()};
  AddLatencyMetrics(&measurement);
  const auto add_rate = [&](const char* name, const char* unit, uint64_t keys) {
    measurement.metrics.push_back(
        {name, unit, static_cast<double>(keys) / run.seconds, Better::kHigher});
  };
  if (spec.batch > 1 || spec.share(Operation::kScan) > 0) {
    add_rate("keys", "keys/s", run.tally.keys);
  }
  if (spec.background_writer) {
    add_rate("background writes", "ops/s", run.background.keys);
  }
  for (size_t i = 0; i < spec.shares.size(); ++i) {
    if (spec.shares[i] == 0 || spec.shares[i] == 1) continue;
    measurement.series.push_back(
        {std::string(kOperationNames[i]), run.tally.by_operation[i]});
  }
  return measurement;
}

void AddRateResults(uint64_t rate, const PhaseResult& run,
                    Measurement* measurement) {
  const double reached = measurement->Find("throughput")->value;
  measurement->series.push_back({"service time", run.tally.service});
  measurement->checks.push_back(
      {.name = "reaches 90% of --rate",
       .observed = Format("{} ops/s", FormatNumber(reached)),
       .passed = reached >= 0.9 * static_cast<double>(rate),
       .reason = "Otherwise the backlog grows, and latency grows with "
                 "--duration. Lower --rate, or raise --concurrency.",
       .badness = -reached});
  // Every target has the same throughput, so latency ranks them.
  std::vector<Metric>& metrics = measurement->metrics;
  std::stable_partition(
      metrics.begin(), metrics.end(),
      [](const Metric& metric) { return metric.name == "p99"; });
}

StatusOr<Measurement> MeasureRound(const Round& round, const WorkloadSpec& spec,
                                   const DriveOptions& options) {
  const auto settle = [&round] {
    round.monitor->Show("flushing");
    return round.target->Settle();
  };
  if (spec.preload) {
    RETURN_IF_ERROR(
        Preload(round, spec, options.data_seed.value_or(options.seed)));
    RETURN_IF_ERROR(settle());
    if (options.cold_cache) RETURN_IF_ERROR(round.target->DropCaches());
  }
  ASSIGN_OR_RETURN(const PhaseResult run,
                   RunPhase(round, spec, options, "measuring"));
  RETURN_IF_ERROR(settle());
  const Usage settled = round.target->ReadUsage();
  RETURN_IF_ERROR(ReadBack(round, spec, options.seed));
  Measurement measurement = ToMeasurement(spec, run);
  if (measurement.all.operations() == 0) {
    return FailedPreconditionError(
        "no operation completed after the warm-up; use a longer --duration");
  }
  AddResourceMetrics(run, settled,
                     round.ledger->live_keys() *
                         (spec.key_bytes + round.dataset->mean_value_bytes()),
                     &measurement);
  AddSpaceCurves(run, &measurement);
  if (options.rate > 0) AddRateResults(options.rate, run, &measurement);
  return measurement;
}

}  // namespace

std::vector<std::string> MetricNames(const WorkloadSpec& spec,
                                     const DriveOptions& options) {
  PhaseResult run;
  run.seconds = 1;
  const Measurement sample = ToMeasurement(spec, run);
  std::vector<std::string> names = {"CPU time", "deferred time", "deferred CPU",
                                    "memory",   "mapped",        "disk",
                                    "space amp"};
  for (const Metric& metric : sample.metrics) names.push_back(metric.name);
  if (spec.background_writer || spec.share(Operation::kUpdate) > 0 ||
      spec.share(Operation::kInsert) > 0 ||
      spec.share(Operation::kReadModifyWrite) > 0) {
    names.emplace_back("written");
    names.emplace_back("write amp");
  }
  const auto add_series = [&names](const std::string& name) {
    names.push_back(name + " p50");
    names.push_back(name + " p99");
  };
  for (const Series& series : sample.series) add_series(series.name);
  if (options.rate > 0 || spec.rate > 0) add_series("service time");
  return names;
}

Status LoadTarget(const TargetSpec& target, const WorkloadSpec& spec,
                  uint64_t data_seed, Monitor* monitor) {
  const Dataset dataset(spec, data_seed);
  ASSIGN_OR_RETURN(const auto ledger, Ledger::Create(spec.capacity()));
  ASSIGN_OR_RETURN(const std::unique_ptr<Target> opened, target.open());
  Status status =
      Preload({opened.get(), &dataset, ledger.get(), monitor}, spec, data_seed);
  if (status.ok()) status = opened->Settle();
  const Status closed = opened->Close();
  return status.ok() ? closed : status;
}

StatusOr<Measurement> RunRound(const TargetSpec& target,
                               const WorkloadSpec& spec,
                               const DriveOptions& options, Monitor* monitor) {
  // Before the target is opened, so that this is not taken for its memory.
  const Dataset dataset(spec, options.data_seed.value_or(options.seed));
  ASSIGN_OR_RETURN(const auto ledger, Ledger::Create(spec.capacity()));
  ASSIGN_OR_RETURN(const std::unique_ptr<Target> opened, target.open());
  DriveOptions paced = options;
  if (spec.rate > 0) paced.rate = spec.rate;
  StatusOr<Measurement> measurement = MeasureRound(
      {opened.get(), &dataset, ledger.get(), monitor}, spec, paced);
  const Status closed = opened->Close();
  if (!measurement.ok() && !closed.ok()) {
    return closed.WithContext(measurement.status().message());
  }
  if (!measurement.ok()) return measurement;
  RETURN_IF_ERROR(closed);
  measurement->target = target.name;
  measurement->notes.insert(measurement->notes.begin(), spec.warnings.begin(),
                            spec.warnings.end());
  return measurement;
}

}  // namespace strata::bench
