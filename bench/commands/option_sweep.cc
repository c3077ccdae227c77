#include "bench/commands/option_sweep.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/commands/option_workloads.h"
#include "bench/commands/scratch_directory.h"
#include "bench/engines/engines.h"
#include "bench/engines/records_suite.h"
#include "bench/engines/suite_data.h"
#include "bench/measure/format.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

// With at most this much data, all workloads together take a few minutes.
constexpr uint64_t kUsualRecords = 100'000;
constexpr uint64_t kUsualBytes = 32 << 20;

void AddRecord(DataRecord record, Records* records) {
  records->key_bytes += record.key.size();
  records->value_bytes += record.value.size();
  records->all.push_back(std::move(record));
}

// Returns how many records to use. `keys` is the value of --keys, or 0 if that
// flag was not given.
uint64_t RecordCount(uint64_t keys, uint64_t record_bytes) {
  return keys != 0 ? keys
                   : std::clamp<uint64_t>(kUsualBytes / record_bytes, 1,
                                          kUsualRecords);
}

StatusOr<Records> GenerateRecords(const RunOptions& options) {
  DataShape shape = {.value_bytes =
                         options.value_bytes != 0 ? options.value_bytes : 800};
  const uint64_t record_bytes = shape.key_bytes + shape.value_bytes;
  shape.keys = RecordCount(options.keys, record_bytes);
  if (shape.value_bytes > kMaxRecordValueBytes ||
      shape.keys > kMaxRecordsBytes / record_bytes) {
    return InvalidArgumentError(
        "a value may have 1 MiB, and all records 2 GiB; lower --value-size or "
        "--keys");
  }
  const std::string pool = MakeValuePool(
      2 * shape.value_bytes + std::min(shape.keys * record_bytes, kUsualBytes),
      /*compressibility=*/std::nullopt, options.drive.seed);
  const SuiteData data(shape, pool, options.drive.seed);
  Records records;
  for (uint64_t number = 0; number < shape.keys; ++number) {
    DataRecord record = {.value = std::string(data.ValueOf(number, 0))};
    data.MakeKey(number, &record.key);
    AddRecord(std::move(record), &records);
  }
  return records;
}

// Keeps records that are evenly spaced in key order.
StatusOr<Records> ReadSample(const std::string& path,
                             const RecordFields& fields, uint64_t keys) {
  ASSIGN_OR_RETURN(Records sample, ReadRecords(path, fields));
  const uint64_t count =
      RecordCount(keys, sample.bytes() / sample.all.size() + 1);
  if (count >= sample.all.size()) return sample;
  std::vector<DataRecord> all = std::exchange(sample.all, {});
  sample.key_bytes = sample.value_bytes = 0;
  for (uint64_t i = 0; i < count; ++i) {
    AddRecord(std::move(all[i * all.size() / count]), &sample);
  }
  return sample;
}

bool IsOptionWorkload(const std::string& name) {
  return name == kAllOptions || std::ranges::count(OptionWorkloads({}), name,
                                                   &OptionWorkload::name) > 0;
}

// The names in arguments such as "page-size,mlock" and "compression".
std::vector<std::string> NamesIn(const std::vector<std::string>& arguments) {
  std::string names = Lower(Join(arguments, ","));
  // Accept the library's spelling too, such as page_size.
  std::ranges::replace(names, '_', '-');
  return text::ParseList(names);
}

Trial OptionTrial(const OptionWorkload& workload, const OptionChoice& choice,
                  RecordsRound one) {
  one.engine = choice.engine;
  one.options.tuning.insert(one.options.tuning.end(), choice.tuning.begin(),
                            choice.tuning.end());
  one.rows = workload.rows;
  one.compacts = workload.compacts;
  const auto run = [one, name = workload.name, label = choice.label](
                       int round) -> StatusOr<std::vector<Measurement>> {
    RecordsRound seeded = one;
    seeded.seed += round - 1;
    ASSIGN_OR_RETURN(Measurement result, RunRecordsSuite(seeded));
    result.workload = name;
    result.target = label;
    std::ranges::sort(result.metrics, {}, [&one](const Metric& metric) {
      return std::ranges::find(one.rows, metric.name);
    });
    return std::vector{std::move(result)};
  };
  return {.name = Format("{} {}", workload.name, choice.label),
          .run = run,
          .in_child = true};
}

// Leaves out a workload that cannot run here, with a conclusion that says why.
StatusOr<std::vector<OptionWorkload>> SelectWorkloads(
    const std::vector<std::string>& names, const Records& records,
    Report* report) {
  std::vector<OptionWorkload> workloads = OptionWorkloads(records);
  std::erase_if(workloads, [&names](const OptionWorkload& workload) {
    return std::ranges::count(names, workload.name) == 0 &&
           std::ranges::count(names, kAllOptions) == 0;
  });
  const auto locking =
      std::ranges::find(workloads, "mlock", &OptionWorkload::name);
  // Estimate the memory to lock: the database, its index, and the space that a
  // new file takes.
  const uint64_t locked =
      3 * records.bytes() + 200 * records.all.size() + (1 << 20);
  if (locking == workloads.end() || CanLockMemory(locked)) return workloads;
  const std::string why = Format(
      "mlock: not measured, because this process may not lock {}; raise the "
      "limit with 'ulimit -l'",
      FormatBytes(locked));
  if (workloads.size() == 1) return FailedPreconditionError(why);
  report->conclusions.push_back(why + ".");
  workloads.erase(locking);
  return workloads;
}

}  // namespace

bool NamesOptionWorkload(const std::vector<std::string>& arguments) {
  return std::ranges::any_of(NamesIn(arguments), [](const std::string& name) {
    std::error_code ignored;
    return IsOptionWorkload(name) &&
           !std::filesystem::is_regular_file(name, ignored);
  });
}

Status CheckForMisspelledOption(const std::vector<std::string>& arguments) {
  std::vector<std::string> names = {kAllOptions};
  for (const OptionWorkload& workload : OptionWorkloads({})) {
    names.push_back(workload.name);
  }
  for (const std::string& argument : arguments) {
    std::error_code ignored;
    const std::string hint = text::DidYouMean(argument, names);
    if (hint.empty() || std::filesystem::exists(argument, ignored)) continue;
    return NotFoundError(Format("{} is neither a workload nor a file{}",
                                Quoted(argument), hint));
  }
  return Status::Ok();
}

StatusOr<Report> SweepOptions(const Context& context,
                              const WorkloadFlags& flags,
                              const std::string& data,
                              const RecordFields& fields) {
  const std::vector<std::string> names = NamesIn(context.arguments);
  if (const auto other = std::ranges::find_if_not(names, IsOptionWorkload);
      other != names.end()) {
    return InvalidArgumentError(Format(
        "{} is not the workload of an option; sweep it in a run of its own",
        Quoted(*other)));
  }
  const RunOptions& options = flags.options;
  const bool has_data = context.flags->Given("data");
  context.flags->Use({"dir", "keys", "seed"});
  if (has_data) context.flags->Use({"data", "data-key", "data-value"});
  if (!has_data) context.flags->Use({"value-size"});
  context.monitor->Show("preparing the records");
  ASSIGN_OR_RETURN(const Records records,
                   has_data ? ReadSample(data, fields, options.keys)
                            : GenerateRecords(options));
  ASSIGN_OR_RETURN(
      const auto scratch,
      ScratchDirectory::Create(options.directory, RecordsSpaceNeeded(records)));
  const RecordsRound round{.options = flags.StoreOptionsIn(scratch->path()),
                           .records = &records,
                           .row_limit = options.drive.duration,
                           .seed = options.drive.seed,
                           .monitor = context.monitor};
  Report report{.title = Format("stratabench: sweep of {}", Join(names, ", ")),
                .settings = flags.DescribeStorage()};
  report.settings.insert(
      report.settings.end(),
      {{"rounds", Format("{}, interleaved; each changes one option, and its "
                         "first column is the default; all reads are verified",
                         options.rounds)},
       {"engine", DescribeStore("strata", round.options)},
       {"records", Format("{}{}; times are means for each seek, or else for "
                          "each record, also in a range or a scan",
                          DescribeRecords(records),
                          has_data ? "" : "; generated from JSON")}});
  ASSIGN_OR_RETURN(const auto workloads,
                   SelectWorkloads(names, records, &report));
  std::vector<Trial> trials;
  for (const OptionWorkload& workload : workloads) {
    for (const OptionChoice& choice : workload.choices) {
      trials.push_back(OptionTrial(workload, choice, round));
    }
  }
  RETURN_IF_ERROR(RunExperiment(context, trials, options.rounds, &report));
  AddAdvice(workloads, &report);
  return report;
}

}  // namespace strata::bench
