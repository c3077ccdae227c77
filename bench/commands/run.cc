#include "bench/commands/run.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/commands/scratch_directory.h"
#include "bench/commands/workload_flags.h"
#include "bench/engines/embedded_suite.h"
#include "bench/engines/engines.h"
#include "bench/engines/low_memory_suite.h"
#include "bench/engines/records_suite.h"
#include "bench/engines/suite_rows.h"
#include "bench/report/verdicts.h"

namespace strata::bench {
namespace {

constexpr char kRunExamples[] = R"(
A workload file is YAML, or a property file of YCSB:

    keys: 1M
    value-size: 4KiB
    distribution: zipfian
    read: 90%
    update: 10%

Examples:

    stratabench run ycsb --engine strata,leveldb,rocksdb,lmdb --html ycsb.html
    stratabench run ycsb-a --sync --concurrency 16 --dir /mnt/ssd
    stratabench run ycsb-b --rate 20k --duration 30s --json b.json
    stratabench run fillrandom readrandom --engine all --keys 1M
    stratabench run embedded --engine strata,lmdb --rows get,seek,steady
    stratabench run embedded --engine all --data orders.jsonl
    stratabench run embedded --data a.csv --rows low-memory --cgroup DIRECTORY
    stratabench run ycsb-c --engine rocksdb --set rocksdb.compression=zstd
    stratabench run ycsb-c --keys 10M --reuse --cold-cache
    stratabench run my-workload.yaml)";

// The indentation keeps packaging/manual.py from taking these for commands.
std::string RunNotes(const RunExtension& extension) {
  std::string text = "Workloads:\n\n";
  const auto add = [&text](std::string name, const std::string& about) {
    name.resize(std::max<size_t>(name.size(), 16), ' ');
    text += Format("    {}  {}\n", name, about);
  };
  add("ycsb", "ycsb-a to ycsb-f");
  for (const WorkloadSpec& spec : BuiltInWorkloads()) {
    if (spec.name == "fillseq") add("db_bench", "fillseq to deleterandom");
    add(spec.name, spec.about);
  }
  add(EmbeddedSuiteSpec().name, EmbeddedSuiteSpec().about);
  for (const CustomWorkload& one : extension.workloads)
    add(one.name, one.about);
  return text + kRunExamples;
}

class RunCommand {
 public:
  RunCommand(Command* command, RunExtension extension)
      : command_(command), extension_(std::move(extension)) {
    command->flags.Group("Embedded engines");
    command->flags
        .Add("engine", &engines_,
             Format("The engines to compare: {}, or all",
                    Join(StoreNames(), ", ")))
        ->words = StoreNames();
    command->flags
        .Add("rows", &suite_.rows,
             Format("For the workload embedded: rows of its table, or the "
                    "groups {}. For history: shapes and reads",
                    Join(SuiteRows::Groups(EmbeddedSuiteTable()), ", ")))
        ->words = SuiteRows::Groups(EmbeddedSuiteTable());
    AddDataFlags(&command->flags, "embedded and history", &data_,
                 &data_fields_);
    flags_.AddTo(&command->flags);
    if (extension_.add_flags) extension_.add_flags(command);
  }

  line::Outcome Run(Context& context) {
    if (context.arguments.empty()) {
      return InvalidArgumentError(
          "name a workload, as in 'stratabench run ycsb-a'; --help lists them");
    }
    RETURN_IF_ERROR(flags_.Validate());
    suite_.rows = text::ParseList(Lower(Join(suite_.rows, ",")));
    suite_.cgroup = flags_.options.cgroup;
    suite_.json_values = !command_->flags.Given("compressibility");
    for (const CustomWorkload& custom : extension_.workloads) {
      if (std::ranges::count(context.arguments, custom.name) == 0) continue;
      if (context.arguments.size() > 1) {
        return InvalidArgumentError(
            Format("{} must be the only workload", custom.name));
      }
      if (custom.run) return custom.run(context, flags_.options);
      return custom.run_engines(
          context, {text::ParseList(Lower(Join(engines_, ","))), suite_.rows,
                    data_, data_fields_, &flags_});
    }
    const bool has_data = command_->flags.Given("data");
    if (has_data && !command_->flags.Given("rows")) suite_.rows = {"all"};
    RETURN_IF_ERROR(
        (has_data ? ValidateRecordsRows(suite_.rows)
                  : SuiteRows::Validate(EmbeddedSuiteTable(), suite_.rows))
            .WithContext("--rows"));
    ASSIGN_OR_RETURN(Report report,
                     has_data ? MeasureData(context) : Measure(context));
    AddWinners("", &report);
    return Publish(context, flags_.options.output, std::move(report));
  }

 private:
  StatusOr<std::vector<std::string>> Engines(bool other_targets) const {
    std::vector<std::string> engines;
    if (other_targets && !command_->flags.Given("engine")) return engines;
    const std::vector<std::string> known = StoreNames();
    for (const std::string& name :
         text::ParseList(Lower(Join(engines_, ",")))) {
      if (name == "all") return known;
      if (std::ranges::count(known, name) == 0) {
        return InvalidArgumentError(
            Format("--engine: unknown engine {}; choose from {}", Quoted(name),
                   Join(known, ", ")));
      }
      if (std::ranges::count(engines, name) == 0) engines.push_back(name);
    }
    if (engines.empty()) return InvalidArgumentError("--engine is empty");
    return engines;
  }

  Trial EngineTrial(const std::string& engine, const StoreOptions& store,
                    const WorkloadSpec& spec, Monitor* monitor) const {
    Trial trial = flags_.MakeEngineTrial(engine, engine, store, spec, monitor);
    if (!IsSuite(spec)) return trial;
    trial.run = [engine, store, spec, monitor, suite = suite_,
                 seed = flags_.options.drive.seed](
                    int round) -> StatusOr<std::vector<Measurement>> {
      ASSIGN_OR_RETURN(Measurement measurement,
                       RunEmbeddedSuite(engine, store, spec, suite,
                                        seed + round - 1, monitor));
      return std::vector{std::move(measurement)};
    };
    return trial;
  }

  // Nullopt unless --rows selects it.
  std::optional<LowMemorySuite> LowMemory() const {
    if (suite_.rows.front() != LowMemorySuite::kRows) return std::nullopt;
    LowMemorySuite low{.cgroup = suite_.cgroup};
    const uint64_t given = flags_.options.memory_limit_bytes;
    if (given != 0) low.limit_bytes = given;
    return low;
  }

  StatusOr<Report> MeasureData(const Context& context) const {
    const std::string name = EmbeddedSuiteSpec().name;
    if (context.arguments != std::vector{name}) {
      return InvalidArgumentError(
          Format("--data is only for 'run {}' and 'run history'", name));
    }
    ASSIGN_OR_RETURN(const auto engines, Engines(/*other_targets=*/false));
    RETURN_IF_ERROR(flags_.UseTuning(engines, context.flags));
    context.flags->Use({"engine", "data", "data-key", "data-value", "rows",
                        "seed", "duration"});
    const std::optional<LowMemorySuite> low = LowMemory();
    if (low) context.flags->Use({"cgroup", "memory-limit"});
    context.monitor->Show("reading --data");
    ASSIGN_OR_RETURN(const Records records, ReadRecords(data_, data_fields_));
    ASSIGN_OR_RETURN(
        const auto scratch,
        ScratchDirectory::Create(flags_.options.directory,
                                 low ? low->SpaceNeeded(records, engines.size())
                                     : RecordsSpaceNeeded(records)));
    StoreOptions store = flags_.StoreOptionsIn(scratch->path());
    store.row_bytes = records.bytes() / records.all.size();
    if (low) low->Tune(&store);
    Report report{.title = Format("stratabench: {}", name),
                  .settings = flags_.DescribeStorage()};
    report.settings.push_back(flags_.DescribeRounds());
    std::vector<Trial> trials;
    for (const std::string& engine : engines) {
      report.settings.push_back({engine, DescribeStore(engine, store)});
      trials.push_back(flags_.MakeEngineTrial(
          engine, engine, store, EmbeddedSuiteSpec(), context.monitor));
      trials.back().run = [&](int round) -> StatusOr<std::vector<Measurement>> {
        const RecordsRound one{.engine = engine,
                               .options = store,
                               .records = &records,
                               .rows = suite_.rows,
                               .row_limit = flags_.options.drive.duration,
                               .seed = flags_.options.drive.seed + round - 1,
                               .monitor = context.monitor};
        ASSIGN_OR_RETURN(Measurement measurement,
                         low ? low->Run(one) : RunRecordsSuite(one));
        return std::vector{std::move(measurement)};
      };
    }
    report.settings.push_back(
        {name, low ? low->Describe(records) : DescribeRecordsSuite(records)});
    RETURN_IF_ERROR(
        RunExperiment(context, trials, flags_.options.rounds, &report));
    return report;
  }

  StatusOr<Report> Measure(const Context& context) const {
    std::vector<TargetSpec> others;
    if (extension_.targets) {
      ASSIGN_OR_RETURN(others, extension_.targets(context, flags_.options));
    }
    ASSIGN_OR_RETURN(const auto engines, Engines(!others.empty()));
    ASSIGN_OR_RETURN(const auto workloads,
                     flags_.Workloads(context, engines.empty() ? 64 : 1));
    RETURN_IF_ERROR(flags_.Use(workloads, engines, context.flags));
    const auto suite = std::ranges::find_if(workloads, IsSuite);
    const bool runs_suite = suite != workloads.end();
    context.flags->Use({"engine"});
    if (runs_suite) context.flags->Use({"rows", "cgroup"});
    Report report{
        .title = Format("stratabench: {}", Join(context.arguments, ", ")),
        .settings = {flags_.DescribeRounds()}};
    std::vector<Setting>& settings = report.settings;
    std::unique_ptr<ScratchDirectory> scratch;
    StoreOptions store;
    if (!engines.empty()) {
      const uint64_t space =
          std::max(flags_.SpaceNeeded(workloads),
                   runs_suite ? SuiteSpaceNeeded(*suite, suite_) : 0);
      ASSIGN_OR_RETURN(
          scratch, ScratchDirectory::Create(flags_.options.directory, space));
      store = flags_.StoreOptionsIn(scratch->path());
      for (const Setting& one : flags_.DescribeStorage())
        settings.push_back(one);
    }
    for (const std::string& engine : engines) {
      settings.push_back({engine, DescribeStore(engine, store)});
    }
    for (const TargetSpec& target : others) {
      settings.push_back({target.name, target.settings});
    }
    std::vector<Trial> trials;
    for (const WorkloadSpec& spec : workloads) {
      if (IsSuite(spec) && !others.empty()) {
        return InvalidArgumentError(
            "the workload embedded runs only on --engine");
      }
      settings.push_back({spec.name, IsSuite(spec)
                                         ? DescribeEmbeddedSuite(spec, suite_)
                                         : DescribeWorkload(spec)});
      for (const std::string& engine : engines) {
        trials.push_back(EngineTrial(engine, store, spec, context.monitor));
      }
      for (const TargetSpec& target : others) {
        trials.push_back(flags_.MakeTrial(target, spec, context.monitor));
        // A client's threads would make the engines' forks unsafe.
        trials.back().in_child = target.in_child || !engines.empty();
      }
    }
    RETURN_IF_ERROR(
        RunExperiment(context, trials, flags_.options.rounds, &report));
    return report;
  }

  const Command* const command_;
  const RunExtension extension_;
  std::vector<std::string> engines_ = {"strata"};
  SuiteOptions suite_;
  std::string data_;
  RecordFields data_fields_;
  WorkloadFlags flags_;
};

}  // namespace

void AddRun(Command* root, const RunExtension& extension) {
  Command* const command =
      root->Add("run WORKLOAD... [flags]",
                "Run workloads on embedded engines or clusters");
  command->notes = RunNotes(extension);
  // Shared, because a std::function must be copyable.
  command->run = [run = std::make_shared<RunCommand>(command, extension)](
                     Context& context) { return run->Run(context); };
}

}  // namespace strata::bench
