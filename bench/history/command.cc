#include "bench/history/command.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/commands/scratch_directory.h"
#include "bench/commands/workload_flags.h"
#include "bench/engines/engines.h"
#include "bench/history/round.h"

namespace strata::bench {
namespace {

using NameList = std::vector<std::string>;

constexpr uint64_t kDefaultChanges = 300'000;
constexpr uint64_t kMaxChanges = 30'000'000;  // the model is in memory
constexpr Duration kDefaultRowLimit = std::chrono::milliseconds(500);

struct HistoryEngine {
  const char* name;
  const char* library;  // one of StoreNames()
  OpenedVersions (*open)(const StoreOptions&);
  const char* about;
};

constexpr HistoryEngine kHistoryEngines[] = {
    {"strata", "strata", OpenKeptVersions, "a rule and compactions"},
    {"uncompacted", "strata", OpenUncompactedVersions, "no rule or compaction"},
    {"forgetful", "strata", OpenForgetfulVersions, "compactions, and no rule"},
    {"sqlite", "sqlite", OpenSqliteVersions, "an indexed table of changes"},
    {"rocksdb", "rocksdb", OpenRocksDbVersions, "timestamps and indexes"},
    {"lmdb", "lmdb", OpenLmdbVersions, "versioned keys and indexes"},
};

Status CheckNames(const NameList& given, const NameList& known) {
  for (const std::string& name : given) {
    if (name == "all" || std::ranges::count(known, name) > 0) continue;
    return InvalidArgumentError(Format("history has no {}; choose from {}",
                                       Quoted(name), Join(known, ", ")));
  }
  return Status::Ok();
}

// Those of `choices` whose names are given, or all if none is.
template <typename Choice>
std::vector<Choice> Chosen(const std::vector<Choice>& choices,
                           const NameList& given, auto name_of) {
  std::vector<Choice> chosen;
  for (const Choice& choice : choices) {
    const std::string& name = std::invoke(name_of, choice);
    if (std::ranges::count(given, name) > 0) chosen.push_back(choice);
  }
  return chosen.empty() || std::ranges::count(given, "all") > 0 ? choices
                                                                : chosen;
}

// LMDB's rows have 511 bytes for the folder, the key, a zero and the revision.
Status CheckHistoryKeys(const Records& records) {
  constexpr size_t kLongest = 511 - kFolderBytes - 1 - sizeof(int64_t);
  for (const DataRecord& record : records.all) {
    const std::string& key = record.key;
    if (key.size() <= kLongest && !key.contains('\0')) continue;
    return InvalidArgumentError(
        Format("--data: history needs keys of at most {} bytes, without a zero "
               "byte; choose another --data-key",
               kLongest));
  }
  return Status::Ok();
}

class HistoryCommand {
 public:
  HistoryCommand(const Context& context, const EngineFlags& flags)
      : context_(context), flags_(flags), options_(flags.common->options) {}

  line::Outcome Run() {
    context_.flags->Use(
        {"engine", "rows", "keys", "operations", "duration", "seed"});
    ASSIGN_OR_RETURN(const auto engines, Engines());
    ASSIGN_OR_RETURN(const auto shapes, Shapes());
    uint64_t value_bytes = 0;
    for (const HistoryShape& shape : shapes)
      value_bytes = std::max(value_bytes, shape.value_bytes);
    // The parent owns it, so that a child that crashes leaves no store behind.
    ASSIGN_OR_RETURN(const auto scratch,
                     ScratchDirectory::Create(
                         options_.directory,
                         kReservedBytes + Changes() * (3 * value_bytes + 500)));
    StoreOptions store = flags_.common->StoreOptionsIn(scratch->path());
    store.directory = scratch->path();
    // With the usual 64 MiB, each sync would write SQLite's whole long log.
    store.tuning.insert(store.tuning.begin(),
                        {"sqlite.checkpoint-size", "4MiB"});
    Report report{.title = "stratabench: history"};
    report.settings.push_back(
        {"method", Format("CPU time of all threads; no write is synced; all "
                          "reads are verified; seed {}",
                          options_.drive.seed)});
    for (const HistoryEngine& engine : engines) {
      report.settings.push_back(
          {engine.name, Format("{}; {}", DescribeStore(engine.library, store),
                               engine.about)});
    }
    std::vector<Trial> trials;
    for (const HistoryShape& shape : shapes) {
      report.settings.push_back(
          {shape.name, Format("{} changes, {} keys, values of {} B",
                              shape.changes, shape.keys, shape.value_bytes)});
      for (const HistoryEngine& engine : engines) {
        const auto run = [&](const std::string& directory, int round) {
          return RunTrial(engine, shape, store, directory, round);
        };
        trials.push_back(ToTrial({.workload = shape.name,
                                  .target = engine.name,
                                  .parent = store.directory,
                                  .needed_bytes = kReservedBytes,
                                  .in_child = true,
                                  .run = run}));
      }
    }
    RETURN_IF_ERROR(RunExperiment(context_, trials, options_.rounds, &report));
    return Publish(context_, options_.output, std::move(report));
  }

 private:
  bool Given(const char* flag) const { return context_.flags->Given(flag); }
  NameList Rows() const { return Given("rows") ? flags_.rows : NameList(); }
  uint64_t Changes() const {
    return options_.operations != 0 ? options_.operations : kDefaultChanges;
  }
  uint64_t Keys(uint64_t usual) const {
    return std::min(Changes(), options_.keys != 0 ? options_.keys : usual);
  }

  StatusOr<std::vector<HistoryEngine>> Engines() const {
    const NameList given = Given("engine") ? flags_.engines : NameList();
    NameList known, libraries;
    for (const auto& engine : kHistoryEngines) known.emplace_back(engine.name);
    RETURN_IF_ERROR(CheckNames(given, known).WithContext("--engine"));
    auto engines = Chosen<HistoryEngine>(
        {std::begin(kHistoryEngines), std::end(kHistoryEngines)}, given,
        &HistoryEngine::name);
    for (const auto& engine : engines) libraries.emplace_back(engine.library);
    RETURN_IF_ERROR(flags_.common->UseTuning(libraries, context_.flags));
    return engines;
  }

  StatusOr<std::vector<HistoryShape>> Shapes() {
    const uint64_t changes = Changes(), quarter = (changes + 3) / 4;
    if (changes > kMaxChanges) {
      return InvalidArgumentError(
          Format("--operations must be at most {}", kMaxChanges));
    }
    std::vector<HistoryShape> shapes = {
        {"deep", changes, Keys(std::min<uint64_t>(quarter, 1000)), 770},
        {"wide", changes, Keys(quarter)},
        {.name = "jobs",
         .changes = changes,
         .keys = Keys(100),
         .short_lived = true}};
    if (Given("data")) {
      context_.flags->Use({"data", "data-key", "data-value"});
      context_.monitor->Show("reading --data");
      ASSIGN_OR_RETURN(records_, ReadRecords(flags_.data, flags_.data_fields));
      RETURN_IF_ERROR(CheckHistoryKeys(records_));
      const uint64_t count = records_.all.size();
      shapes = {{.name = "data",
                 .changes = changes,
                 .keys = std::min(count, Keys(quarter)),
                 .value_bytes = records_.value_bytes / count,
                 .records = &records_}};
    }
    NameList known = HistoryRowNames();
    for (const HistoryShape& shape : shapes) known.push_back(shape.name);
    RETURN_IF_ERROR(CheckNames(Rows(), known).WithContext("--rows"));
    return Chosen(shapes, Rows(), &HistoryShape::name);
  }

  StatusOr<Measurement> RunTrial(const HistoryEngine& engine,
                                 const HistoryShape& shape, StoreOptions store,
                                 const std::string& directory,
                                 int number) const {
    store.directory = directory;
    const HistoryRound round{
        .open = engine.open,
        .options = OwnOptions(engine.library, store),
        .shape = shape,
        .rows = Chosen(HistoryRowNames(), Rows(), std::identity()),
        .row_limit =
            Given("duration") ? options_.drive.duration : kDefaultRowLimit,
        .seed = options_.drive.seed + number - 1,
        .monitor = context_.monitor};
    return RunHistoryRound(round);
  }

  const Context& context_;
  const EngineFlags& flags_;
  const RunOptions& options_;
  Records records_;
};

}  // namespace

RunExtension WithHistoryWorkload(RunExtension extension) {
  extension.workloads.push_back(
      {.name = "history",
       .about = "reads of the past, compared with SQLite, RocksDB and LMDB",
       .run_engines = [](const Context& context, const EngineFlags& flags) {
         return HistoryCommand(context, flags).Run();
       }});
  return extension;
}

}  // namespace strata::bench
