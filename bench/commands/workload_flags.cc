#include "bench/commands/workload_flags.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "base/byte_size.h"
#include "base/cli/strings.h"
#include "base/env.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/commands/data_set.h"
#include "bench/driver/driver.h"
#include "bench/driver/ledger.h"
#include "bench/engines/embedded_suite.h"
#include "bench/engines/engines.h"
#include "bench/measure/format.h"
#include "bench/measure/memory_limit.h"
#include "bench/measure/process_stat.h"
#include "bench/report/text_report.h"
#include "bench/workloads/workload_file.h"

namespace strata::bench {
namespace {

bool IsInGroup(const std::string& workload, const std::string& group) {
  if (workload.starts_with("ycsb-")) return group == "ycsb";
  return group == "db_bench" && workload != "put" && workload != "get" &&
         workload != "embedded";
}

StatusOr<std::vector<WorkloadSpec>> FindWorkloads(const std::string& name) {
  std::vector<WorkloadSpec> known = BuiltInWorkloads();
  known.push_back(EmbeddedSuiteSpec());
  std::vector<WorkloadSpec> found;
  std::vector<std::string> names;
  for (const std::string& part : text::ParseList(Lower(name))) {
    const size_t before = found.size();
    for (const WorkloadSpec& spec : known) {
      names.push_back(spec.name);
      if (spec.name == part || IsInGroup(spec.name, part))
        found.push_back(spec);
    }
    if (found.size() > before) continue;
    found.clear();
    break;
  }
  if (!found.empty()) return found;
  if (!Env::Posix()->Exists(name)) {
    // Last, so that a workload wins a tie with its family.
    names.emplace_back("ycsb");
    names.emplace_back("db_bench");
    const std::string hint = text::DidYouMean(name, names);
    return NotFoundError(
        Format("{} is neither a workload nor a file{}", Quoted(name),
               hint.empty() ? "; 'stratabench run --help' lists the workloads"
                            : hint));
  }
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadFile(Env::Posix(), name, 1 << 20));
  const auto spec = ParseWorkloadFile(
      bytes, ToUtf8(std::filesystem::path(name).stem().string()));
  RETURN_IF_ERROR(spec.status().WithContext(name));
  return std::vector{*spec};
}

// For a flag whose 0 would mean that it was not given.
template <typename Number>
line::Setter PositiveNumber(Number* target,
                            StatusOr<uint64_t> (*parse)(std::string_view)) {
  return [target, parse](const std::string& text) {
    ASSIGN_OR_RETURN(const uint64_t number, parse(text));
    *target = static_cast<Number>(number);
    if (number == 0) return InvalidArgumentError("must be at least 1");
    return *target == number ? Status::Ok()
                             : InvalidArgumentError("is too large");
  };
}

Trial DrivenTrial(const TargetSpec& target, const WorkloadSpec& spec,
                  const DriveOptions& drive, Monitor* monitor) {
  const auto run = [target, spec, monitor,
                    drive](int round) -> StatusOr<std::vector<Measurement>> {
    DriveOptions seeded = drive;
    seeded.seed += static_cast<uint64_t>(round - 1);
    ASSIGN_OR_RETURN(Measurement measurement,
                     RunRound(target, spec, seeded, monitor));
    return std::vector{std::move(measurement)};
  };
  return {.name = Format("{} on {}", spec.name, target.name),
          .run = run,
          .in_child = target.in_child};
}

}  // namespace

void WorkloadFlags::AddTo(line::Flags* flags) {
  flags_ = flags;
  flags->Group("Embedded engines");
  flags->Add("dir", &options.directory,
             "A directory on the disk to measure. The run works in a new "
             "subdirectory, and removes only that");
  flags->Add("sync", &sync_, "Sync every write before it returns");
  flags->AddCustom(
      "set", "",
      Format("NAME=VALUE: an option of an engine; may be repeated. Names: {}",
             Join(AllOptionNames(), ", ")),
      [this](const std::string& text) {
        ASSIGN_OR_RETURN(const Setting option, SplitSetting(text));
        tuning_.push_back(option);
        return CheckOption(option);
      });
  AddLargeDataGroup(flags);
  DriveOptions& drive = options.drive;
  flags->Group("Method");
  flags->Add("duration", &drive.duration,
             "The measured time of a round; with `run --data`, the limit for a "
             "row of repeated reads or synced puts");
  flags->Add("warm-up", &drive.warm_up, "The unmeasured time before it");
  flags->Add("rounds", &options.rounds,
             "Rounds of each workload on each target");
  flags->AddCustom("concurrency", "",
                   "Requests in flight; for an embedded engine, threads "
                   "(default: 1, or 64 for a cluster)",
                   PositiveNumber(&drive.concurrency, ParseCount));
  flags->AddCustom("rate", "",
                   "Operations per second, whose latency counts from when each "
                   "was due (default: a closed loop)",
                   line::Store(&drive.rate, ParseCount));
  flags->Add("seed", &drive.seed, "The seed of keys, values and operations");
  AddWorkloadGroup(flags);
  AddOutputFlags(flags, &options.output);
}

void WorkloadFlags::AddLargeDataGroup(line::Flags* flags) {
  flags->Group("Large data");
  flags->Add(
      "reuse", &reuse_,
      "Load each engine's data set once, and keep it in stratabench-data in "
      "--dir for later rounds and runs");
  flags->Add("cold-cache", &cold_cache_,
             "Drop an engine's store from the page cache before each round, "
             "which then "
             "has no warm-up by default");
  flags->AddCustom(
      "memory-limit", "",
      "The memory of an engine, or of each member of a --server, including the "
      "page cache; needs --cgroup",
      PositiveNumber(&options.memory_limit_bytes, ParseByteSize),
      line::Kind::kSize);
  flags->Add("cgroup", &options.cgroup,
             "For --memory-limit and --rows low-memory: the directory of "
             "a cgroup, in which the run creates one with a memory limit");
}

void WorkloadFlags::AddWorkloadGroup(line::Flags* flags) {
  flags->Group("Changes to the workload");
  flags->AddCustom("keys", "", "The number of keys, such as 250000 or 10M",
                   PositiveNumber(&options.keys, ParseCount));
  flags->AddCustom("key-size", "", "Bytes in a key",
                   PositiveNumber(&options.key_bytes, ParseByteSize),
                   line::Kind::kSize);
  flags->AddCustom("value-size", "", "Bytes in a value, such as 256 or 10KiB",
                   PositiveNumber(&options.value_bytes, ParseByteSize),
                   line::Kind::kSize);
  flags->AddCustom("operations", "",
                   "End a round after this many operations, without a warm-up",
                   PositiveNumber(&options.operations, ParseCount));
  const auto add_field = [&](const std::string& name, const std::string& help) {
    return flags->AddCustom(name, "", help,
                            [this, name](const std::string& value) {
                              fields_.push_back({name, value});
                              WorkloadSpec trial;
                              return SetWorkloadField(name, value, &trial);
                            });
  };
  const std::vector<std::string> distributions(kDistributionNames.begin(),
                                               kDistributionNames.end());
  add_field("distribution", Format("Of keys: {}", Join(distributions, ", ")))
      ->words = distributions;
  add_field("compressibility",
            "The part of a value that compression can remove, such as 50%");
  add_field("batch", "Changes in one write");
}

Status WorkloadFlags::Validate() {
  constexpr Duration kLongest = std::chrono::hours(1000);
  const DriveOptions& drive = options.drive;
  if (drive.duration <= Duration::zero() || drive.duration > kLongest) {
    return InvalidArgumentError("--duration must be above 0 and at most 1000h");
  }
  if (drive.warm_up < Duration::zero() || drive.warm_up > kLongest) {
    return InvalidArgumentError("--warm-up must be from 0 to 1000h");
  }
  if (options.rounds < 1 || options.rounds > 1000) {
    return InvalidArgumentError("--rounds must be from 1 to 1000");
  }
  if (cold_cache_ && !flags_->Given("warm-up")) options.drive.warm_up = {};
  if (options.memory_limit_bytes != 0) {
    if (options.memory_limit_bytes < 16 << 20)
      return InvalidArgumentError("--memory-limit must be at least 16MiB");
    if (options.cgroup.empty()) {
      return InvalidArgumentError(
          "--memory-limit needs --cgroup; as root, name /sys/fs/cgroup, or "
          "with cgroup v1 /sys/fs/cgroup/memory");
    }
    RETURN_IF_ERROR(CheckMemoryCgroup(options.cgroup).WithContext("--cgroup"));
  }
  return CheckOutput(options.output);
}

Status WorkloadFlags::Override(WorkloadSpec* spec) const {
  // Flags override a file.
  if (flags_->Given("duration")) {
    spec->operations = 0;
    spec->time_limit = {};
  }
  if (flags_->Given("rate")) spec->rate = 0;
  if (options.value_bytes != 0) spec->varying_fields = 0;
  for (const auto& [given, field] :
       {std::pair{options.keys, &spec->keys},
        {options.key_bytes, &spec->key_bytes},
        {options.value_bytes, &spec->value_bytes},
        {options.operations, &spec->operations},
        {options.drive.concurrency, &spec->concurrency}}) {
    if (given != 0) *field = given;
  }
  for (const auto& [name, value] : fields_) {
    RETURN_IF_ERROR(SetWorkloadField(name, value, spec));
  }
  return ValidateWorkload(*spec);
}

StatusOr<std::vector<WorkloadSpec>> WorkloadFlags::Workloads(
    const Context& context, uint64_t concurrency) const {
  std::vector<WorkloadSpec> all;
  for (const std::string& name : context.arguments) {
    ASSIGN_OR_RETURN(std::vector<WorkloadSpec> found, FindWorkloads(name));
    for (WorkloadSpec& spec : found) {
      if (spec.concurrency == 0) spec.concurrency = concurrency;
      RETURN_IF_ERROR(Override(&spec).WithContext(spec.name));
      if (std::ranges::count(all, spec.name, &WorkloadSpec::name) > 0) {
        return InvalidArgumentError(
            Format("two workloads have the name {}; remove or rename one",
                   Quoted(spec.name)));
      }
      for (const std::string& warning : spec.warnings)
        *context.err << ForTerminal(warning) << "\n";
      all.push_back(std::move(spec));
    }
  }
  return all;
}

Status WorkloadFlags::Use(const std::vector<WorkloadSpec>& workloads,
                          const std::vector<std::string>& engines,
                          FlagUse* use) const {
  use->Use({"keys", "key-size", "value-size", "compressibility", "seed"});
  if (options.memory_limit_bytes != 0) use->Use({"cgroup"});
  for (const WorkloadSpec& spec : workloads) {
    if (spec.has_batches()) use->Use({"batch"});
    if (IsSuite(spec)) continue;
    use->Use({"concurrency", "rate", "operations"});
    if (!engines.empty()) use->Use({"sync", "memory-limit"});
    if (!engines.empty() && spec.preload) use->Use({"reuse", "cold-cache"});
    if (spec.timed()) use->Use({"duration", "warm-up"});
    if (spec.share(Operation::kInsert) < 1) use->Use({"distribution"});
  }
  return UseTuning(engines, use);
}

Status WorkloadFlags::UseTuning(const std::vector<std::string>& engines,
                                FlagUse* use) const {
  if (!engines.empty()) use->Use({"dir", "set"});
  for (const Setting& option : tuning_) {
    const auto has_it = [&option](const std::string& engine) {
      return std::ranges::count(OptionNames(engine), option.name) > 0;
    };
    if (std::ranges::any_of(engines, has_it)) continue;
    return InvalidArgumentError(
        Format("--set {} has no effect, because no engine of this run has that "
               "option; remove it, or change --engine",
               option.name));
  }
  return Status::Ok();
}

StoreOptions WorkloadFlags::StoreOptionsIn(const std::string& scratch) const {
  return {.directory = JoinPath(scratch, "store"),
          .sync = sync_,
          .tuning = tuning_,
          .tuned_cache_bytes = options.memory_limit_bytes != 0
                                   ? options.memory_limit_bytes / 4
                                   : kTunedCacheBytes};
}

Trial WorkloadFlags::MakeEngineTrial(const std::string& engine,
                                     const std::string& name,
                                     StoreOptions store,
                                     const WorkloadSpec& spec,
                                     Monitor* monitor) const {
  store.sync = store.sync || spec.sync;
  store.row_bytes = spec.key_bytes + spec.value_bytes;
  return {.name = Format("{} on {}", spec.name, name),
          .run =
              [=, this](int round) {
                return RunEngineRound(engine, name, store, spec, round,
                                      monitor);
              },
          .in_child = true};
}

StatusOr<std::vector<Measurement>> WorkloadFlags::RunEngineRound(
    const std::string& engine, const std::string& name, StoreOptions store,
    const WorkloadSpec& spec, int round, Monitor* monitor) const {
  DriveOptions drive = options.drive;
  // Pages that are cached already would not count towards the limit.
  drive.cold_cache = cold_cache_ || options.memory_limit_bytes != 0;
  std::optional<DataSet> data;
  if (UsesDataSet(spec)) {
    drive.data_seed = drive.seed;
    const std::string parent =
        reuse_ ? JoinPath(options.directory, "stratabench-data")
               : store.directory + "-data";
    ASSIGN_OR_RETURN(
        data, DataSet::Open(parent, engine, store, spec, drive.seed, monitor));
    ASSIGN_OR_RETURN(store, data->ForRound(store, spec.writes(), monitor));
  }
  TargetSpec target = EmbeddedTarget(engine, store, monitor);
  target.name = name;
  const Trial trial = DrivenTrial(target, spec, drive, monitor);
  if (options.memory_limit_bytes == 0) return trial.run(round);
  // Hashed inserts are scattered over a second layer of the ledger.
  const uint64_t layers =
      spec.insert_order == InsertOrder::kHashed && spec.capacity() > spec.keys
          ? 2
          : 1;
  return RunLimitedTrial(
      trial, round, options.cgroup,
      options.memory_limit_bytes + layers * spec.keys * Ledger::kBytesPerKey,
      *monitor);
}

Trial WorkloadFlags::MakeTrial(const TargetSpec& target,
                               const WorkloadSpec& spec,
                               Monitor* monitor) const {
  return DrivenTrial(target, spec, options.drive, monitor);
}

Setting WorkloadFlags::DescribeRounds() const {
  const DriveOptions& drive = options.drive;
  const std::string load =
      drive.rate == 0 ? "closed loop"
                      : Format("{} ops/s, corrected for coordinated omission",
                               FormatNumber(static_cast<double>(drive.rate)));
  return {"rounds",
          Format("{}, interleaved; timed workloads run for {} after a warm-up "
                 "of {}; {}; seed {}; all reads are verified",
                 options.rounds, DurationText(drive.duration),
                 DurationText(drive.warm_up), load, drive.seed)};
}

std::vector<Setting> WorkloadFlags::DescribeStorage() const {
  std::error_code ignored;
  std::vector<Setting> settings = {
      {"directory",
       Format("{} ({})",
              std::filesystem::canonical(options.directory, ignored).string(),
              MountOf(options.directory).type)},
      {"durability",
       sync_ ? "every engine syncs each write before it returns"
             : "no engine syncs a write before it returns, unless the "
               "workload says so; a write survives a crash of the process, "
               "but not a power loss (see --sync)"}};
  if (reuse_)
    settings.push_back({"data", "loaded once, and copied for writers"});
  if (options.memory_limit_bytes != 0) {
    settings.push_back(
        {"memory", Format("engines start with a cold cache; a limit of {}, "
                          "including the page cache",
                          FormatBytes(options.memory_limit_bytes))});
  } else if (cold_cache_) {
    settings.push_back({"memory", "engines start with a cold cache"});
  }
  return settings;
}

void AddDataFlags(line::Flags* flags, const std::string& workloads,
                  std::string* path, RecordFields* fields) {
  flags->Add("data", path,
             Format("For {}: use these records, which are JSON Lines, CSV with "
                    "a header, or a folder",
                    workloads));
  flags->Add("data-key", &fields->key,
             "The field of --data that is the key (default: key, id, or the "
             "first)");
  flags->Add("data-value", &fields->value,
             "The field of --data that is the value (default: the whole line "
             "or row)");
}

StatusOr<Setting> SplitSetting(const std::string& text) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos) {
    return InvalidArgumentError("expected NAME=VALUE");
  }
  return Setting{Trimmed(text.substr(0, equals)),
                 Trimmed(text.substr(equals + 1))};
}

uint64_t WorkloadFlags::SpaceNeeded(
    const std::vector<WorkloadSpec>& workloads) const {
  uint64_t largest = 2 * kReservedBytes;
  for (const WorkloadSpec& spec : workloads) {
    // A data set checks the space itself, since it may exist already.
    if (!UsesDataSet(spec)) largest = std::max(largest, SpaceToLoad(spec));
  }
  return largest;
}

}  // namespace strata::bench
