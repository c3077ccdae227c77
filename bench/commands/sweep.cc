#include "bench/commands/sweep.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/commands/experiment.h"
#include "bench/commands/option_sweep.h"
#include "bench/commands/scratch_directory.h"
#include "bench/commands/workload_flags.h"
#include "bench/driver/driver.h"
#include "bench/engines/embedded_suite.h"
#include "bench/engines/engines.h"
#include "bench/report/verdicts.h"

namespace strata::bench {
namespace {

constexpr char kSweepNotes[] =
    R"(To tune Strata, name the workload 'options'. It measures each option of the
engine where that has an effect, takes a few minutes, and prints the settings to
use. Its parts can also run separately:

    compaction  freelist-type  freelist-sync  mmap-populate  mlock
    page-size   compression    index-value-bytes  backend

These use 32 MiB of generated records, or a sample of that size from --data.
--keys changes the number of records.

The workloads of run can be swept too, on any engine; the default is ycsb-a.
Without --vary, they vary those of these options that the engine has:

    --vary freelist-type=array,map --vary mmap-populate=off,on
    --vary page-size=4KiB,16KiB,64KiB --vary batch-interval=10ms,100ms,1s
    --vary tuning=documented,default --vary cache-size=8MiB,2GiB

Examples:

    stratabench sweep options --dir /mnt/ssd --data orders.jsonl
    stratabench sweep index-value-bytes compression --html sweep.html
    stratabench sweep overwrite --vary page-size=4KiB,8KiB --metric p99
    stratabench sweep --engine rocksdb --vary rocksdb.compaction=level,universal)";

// An option of the engine, and the values to try.
struct Variation {
  std::string option;
  std::vector<std::string> values;
};

class SweepCommand {
 public:
  explicit SweepCommand(Command* command) {
    command->flags.AddCustom(
        "vary", "",
        "NAME=A,B,...: an option of --set, and its values; may be repeated",
        [this](const std::string& text) { return AddVariation(text); });
    command->flags.AddChoice("engine", &engine_, StoreNames(),
                             "The engine whose options vary");
    command->flags.Add("metric", &metric_,
                       "The row of the table that decides (default: "
                       "throughput, or p99 with --rate)");
    AddDataFlags(&command->flags, "the workloads of the options", &data_,
                 &data_fields_);
    flags_.options.rounds = 5;
    flags_.options.drive.duration = std::chrono::seconds(2);
    flags_.AddTo(&command->flags);
  }

  line::Outcome Run(Context& context) {
    RETURN_IF_ERROR(flags_.Validate());
    if (NamesOptionWorkload(context.arguments)) {
      ASSIGN_OR_RETURN(Report report,
                       SweepOptions(context, flags_, data_, data_fields_));
      return Publish(context, flags_.options.output, std::move(report));
    }
    if (context.flags->Given("data")) {
      return InvalidArgumentError(
          "--data needs the workload of an option, as in 'stratabench sweep "
          "options --data FILE'");
    }
    const bool may_want_tuning =
        context.arguments.empty() && variations_.empty() && engine_ == "strata";
    if (context.arguments.empty()) context.arguments = {"ycsb-a"};
    const auto is_foreign = [this](const Variation& one) {
      return std::ranges::count(OptionNames(engine_), one.option) == 0;
    };
    if (variations_.empty()) {
      variations_ = {{"freelist-type", {"array", "map"}},
                     {"mmap-populate", {"off", "on"}},
                     {"page-size", {"4KiB", "16KiB", "64KiB"}},
                     {"batch-interval", {"10ms", "100ms", "1s"}},
                     {"tuning", {"documented", "default"}},
                     {"cache-size", {"8MiB", "2GiB"}}};
      std::erase_if(variations_, is_foreign);
    }
    if (const auto foreign = std::ranges::find_if(variations_, is_foreign);
        foreign != variations_.end()) {
      return InvalidArgumentError(Format(
          "--vary {} has no effect on {}; change --engine, or choose from {}",
          foreign->option, engine_, Join(OptionNames(engine_), ", ")));
    }
    StatusOr<Report> measured = Measure(context);
    if (measured.status().code() == Code::kNotFound) {
      RETURN_IF_ERROR(CheckForMisspelledOption(context.arguments));
    }
    ASSIGN_OR_RETURN(Report report, std::move(measured));
    AddWinners(metric_, &report);
    if (may_want_tuning) {
      report.conclusions.emplace_back(
          "Most options show only with compactions or a cold cache. To measure "
          "each where it has an effect, run 'stratabench sweep options'.");
    }
    return Publish(context, flags_.options.output, std::move(report));
  }

 private:
  Status AddVariation(const std::string& text) {
    ASSIGN_OR_RETURN(const Setting given, SplitSetting(text));
    if (std::ranges::count(variations_, given.name, &Variation::option) > 0) {
      return InvalidArgumentError("list all values of an option in one --vary");
    }
    Variation variation{given.name, {}};
    for (const std::string& value : text::ParseList(given.value)) {
      RETURN_IF_ERROR(CheckOption({given.name, value}));
      if (std::ranges::count(variation.values, value) > 0) continue;
      variation.values.push_back(value);
    }
    if (variation.values.size() < 2) {
      return InvalidArgumentError(
          "expected two values or more, as in NAME=A,B");
    }
    variations_.push_back(std::move(variation));
    return Status::Ok();
  }

  Status CheckMetric(const WorkloadSpec& spec) const {
    const auto names = MetricNames(spec, flags_.options.drive);
    if (metric_.empty() || std::ranges::count(names, metric_) > 0) {
      return Status::Ok();
    }
    return InvalidArgumentError(
        Format("--metric: {} has no metric {}; choose from {}", spec.name,
               Quoted(metric_), Join(names, ", ")));
  }

  void AddTrials(const WorkloadSpec& workload, const StoreOptions& base,
                 Monitor* monitor, std::vector<Trial>* trials) const {
    for (const Variation& variation : variations_) {
      WorkloadSpec spec = workload;
      spec.name += Format(" by {}", variation.option);
      for (const std::string& value : variation.values) {
        StoreOptions store = base;
        store.tuning.push_back({variation.option, value});
        trials->push_back(
            flags_.MakeEngineTrial(engine_, value, store, spec, monitor));
      }
    }
  }

  StatusOr<Report> Measure(const Context& context) const {
    ASSIGN_OR_RETURN(const auto workloads,
                     flags_.Workloads(context, /*concurrency=*/1));
    RETURN_IF_ERROR(flags_.Use(workloads, {engine_}, context.flags));
    context.flags->Use({"vary", "metric", "engine"});
    ASSIGN_OR_RETURN(const auto scratch,
                     ScratchDirectory::Create(flags_.options.directory,
                                              flags_.SpaceNeeded(workloads)));
    const StoreOptions store = flags_.StoreOptionsIn(scratch->path());
    Report report{.title = Format("stratabench: sweep of {}",
                                  Join(context.arguments, ", ")),
                  .settings = flags_.DescribeStorage()};
    report.settings.push_back(flags_.DescribeRounds());
    report.settings.push_back({"engine", DescribeStore(engine_, store)});
    std::vector<Trial> trials;
    for (const WorkloadSpec& spec : workloads) {
      if (IsSuite(spec)) {
        return InvalidArgumentError(
            "sweep cannot run the workload embedded; use run with --set");
      }
      RETURN_IF_ERROR(CheckMetric(spec));
      report.settings.push_back({spec.name, DescribeWorkload(spec)});
      AddTrials(spec, store, context.monitor, &trials);
    }
    RETURN_IF_ERROR(
        RunExperiment(context, trials, flags_.options.rounds, &report));
    return report;
  }

  std::vector<Variation> variations_;
  std::string engine_ = "strata";
  std::string metric_;
  std::string data_;
  RecordFields data_fields_;
  WorkloadFlags flags_;
};

}  // namespace

void AddSweep(Command* root) {
  Command* const command =
      root->Add("sweep [WORKLOAD...] [flags]",
                "Vary an engine's options, and report which setting wins");
  command->notes = kSweepNotes;
  // Shared, because a std::function must be copyable.
  command->run = [sweep = std::make_shared<SweepCommand>(command)](
                     Context& context) { return sweep->Run(context); };
}

}  // namespace strata::bench
