// Storage engines side by side, as LevelDB's db_bench does it: named workloads,
// one after the other, the same for every engine. With --public each store is
// used through its public API; without, the backends do revision-keyed work.
//
//   bazel run -c opt //bench:db_bench -- --public --num=1000000
//   bazel run -c opt //bench:db_bench -- --num=1000000 --json=/tmp/db.json
//   python3 bench/plots.py /tmp/db.json --out /tmp/db.html

#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "bench/db_workloads.h"
#include "bench/kv_store.h"
#include "bench/kv_workloads.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {
namespace {

using Json = nlohmann::ordered_json;

constexpr double kMega = 1 << 20;

struct Flags {
  std::vector<std::string> engines = EngineNames();
  std::vector<std::string> workloads = WorkloadRunner::Names();
  WorkloadSizes sizes;
  std::string directory = "/tmp/strata-db-bench";
  std::string json;
  std::string label;
  uint64_t cache_bytes = 64 << 20;
  int rounds = 1;
  bool public_api = false;
};

// --- the help ---

std::string Introduction() {
  std::string text =
      "Storage engines side by side.\n\n"
      "With --public, one table compares strata::Db (engine strata-db) with "
      "LevelDB,\nRocksDB and LMDB, each through its public API: create, "
      "reopen, put, get and\nscan. Keys then have 16 bytes, values 100, and a "
      "batch 100 puts by default.\n\n"
      "Without it, the backends are compared on revision-keyed work.\n"
      "Each record has a 17-byte revision key and an etcd KeyValue as its "
      "value;"
      "\nabove every engine is the same index in memory, from user keys to "
      "revisions.\nEvery engine runs in a process of its own and does the "
      "workloads in order, on\nwhat those before them left. A writing workload "
      "ends when all it wrote is in the\nengine's files and synced.\n\n"
      "Workloads:\n";
  for (const std::string& name : WorkloadRunner::Names()) {
    text += "  " + name + std::string(14 - name.size(), ' ') +
            WorkloadRunner::Describe(name) + "\n";
  }
  text +=
      "\nEngines:\n"
      "  strata-btree    bbolt's format, copy-on-write, mapped\n"
      "  strata-btree-fl the same with its free list in the file (not by "
      "default)\n"
      "  strata-leveldb  LevelDB through Strata's disk: synced logs, checked "
      "blocks\n"
      "  strata-mem      std::map, the reference of the tests\n"
      "  lmdb            appends where it can (MDB_APPEND)\n"
      "  leveldb         Debian's, as it comes; write buffer 16 MB\n"
      "  rocksdb         Debian's, as it comes\n\n"
      "What is printed: ops a second; how long the middle, the 99th and 99.9th "
      "of a\nhundred took, and the slowest of what `latency of` in the JSON "
      "names; bytes\nwritten (write_bytes of /proc/self/io) for each byte put; "
      "sizes of files, of\nprivate memory (RssAnon, the index of user keys is "
      "in "
      "it) and of mapped pages\n(RssFile).";
  return text;
}

constexpr char kExamples[] =
    "Examples:\n"
    "  db_bench --public --num=1000000                the public APIs\n"
    "  db_bench --num=100000                          all engines, a minute\n"
    "  db_bench --engine=strata-btree,lmdb --workloads=fillrev,readrev\n"
    "  db_bench --num=1000000 --json=db.json && bench/plots.py db.json --out "
    "db.html\n";

// --- running ---

uint64_t Nanoseconds(const Histogram& latency, double fraction) {
  return latency.Quantile(fraction);
}

Json ToJson(const std::string& engine, const WorkloadResult& result) {
  Json json = {{"engine", engine},
               {"workload", result.workload},
               {"unit", result.unit},
               {"ops", result.ops},
               {"seconds", result.seconds},
               {"ops_per_s", static_cast<double>(result.ops) / result.seconds},
               {"latency_of", result.latency_of}};
  for (const auto& [name, fraction] :
       std::vector<std::pair<std::string, double>>{{"p50_us", 0.5},
                                                   {"p90_us", 0.9},
                                                   {"p99_us", 0.99},
                                                   {"p999_us", 0.999},
                                                   {"max_us", 1.0 - 1e-12}}) {
    json[name] =
        static_cast<double>(Nanoseconds(result.latency, fraction)) / 1000;
  }
  json["cpu_us"] = result.cpu_seconds * 1e6 / static_cast<double>(result.ops);
  json["put_bytes"] = result.put_bytes;
  json["written_bytes"] = result.written_bytes;
  if (result.put_bytes > 0) {
    json["written_per_put_byte"] = static_cast<double>(result.written_bytes) /
                                   static_cast<double>(result.put_bytes);
  }
  json["file_bytes"] = result.file_bytes;
  json["rss_anon_bytes"] = result.rss_anon_bytes;
  json["rss_file_bytes"] = result.rss_file_bytes;
  for (const auto& [name, value] : result.more) json[name] = value;
  return json;
}

// One line that is written over, on a terminal.
class Progress {
 public:
  void Show(const std::string& what, double part) {
    if (!terminal_) return;
    std::fprintf(stderr, "\r%-40s %3.0f %%", what.c_str(), part * 100);
    std::fflush(stderr);
  }
  void Clear() const {
    if (terminal_) std::fprintf(stderr, "\r%50s\r", "");
  }

 private:
  const bool terminal_ = isatty(STDERR_FILENO) == 1;
};

KvSizes KvSizesOf(const WorkloadSizes& sizes) {
  return {.num = sizes.num,
          .reads = sizes.reads,
          .key_bytes = sizes.key_bytes,
          .value_bytes = sizes.value_bytes,
          .batch = sizes.batch,
          .seed = sizes.seed};
}

Json RunPublicApi(const std::string& engine, const Flags& flags) {
  Json results = Json::array();
  Progress progress;
  progress.Show(engine, 0);
  for (const KvResult& result : RunKvWorkloads(
           engine, flags.directory + "/" + engine, KvSizesOf(flags.sizes))) {
    results.push_back({{"engine", engine},
                       {"workload", result.workload},
                       {"title", result.title},
                       {"value", result.value},
                       {"cpu", result.cpu}});
  }
  progress.Clear();
  return results;
}

Json RunEngine(const std::string& engine, const Flags& flags) {
  if (flags.public_api) return RunPublicApi(engine, flags);
  Json results = Json::array();
  Progress progress;
  WorkloadRunner runner(engine, flags.directory + "/" + engine, flags.sizes,
                        flags.cache_bytes);
  for (const std::string& workload : flags.workloads) {
    const std::string what = engine + " " + workload;
    runner.progress = [&](double part) { progress.Show(what, part); };
    progress.Show(what, 0);
    const auto result = runner.Run(workload);
    if (result.has_value()) results.push_back(ToJson(engine, *result));
  }
  progress.Clear();
  return results;
}

// In a process of its own, so that memory and bytes written are the engine's.
std::optional<Json> RunApart(const std::string& engine, const Flags& flags) {
  const std::string report = flags.directory + "/" + engine + ".json";
  const pid_t child = fork();
  if (child == 0) {
    std::ofstream(report) << RunEngine(engine, flags).dump();
    std::_Exit(0);
  }
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child || status != 0) {
    std::cerr << "db_bench: " << engine << " failed\n";
    return std::nullopt;
  }
  std::ifstream in(report);
  Json results = Json::parse(in);
  std::filesystem::remove(report);
  return results;
}

// Of each engine and workload, the round with the median of `field`.
Json Medians(const std::vector<Json>& results, const char* field) {
  std::vector<std::vector<Json>> groups;
  for (const Json& one : results) {
    auto group = std::ranges::find_if(groups, [&one](const auto& some) {
      return some[0]["engine"] == one["engine"] &&
             some[0]["workload"] == one["workload"];
    });
    (group == groups.end() ? groups.emplace_back() : *group).push_back(one);
  }
  Json medians = Json::array();
  for (std::vector<Json>& group : groups) {
    std::ranges::sort(group, {}, [field](const Json& one) {
      return one[field].get<double>();
    });
    medians.push_back(group[group.size() / 2]);
  }
  return medians;
}

// --- printing ---

std::string Number(double value) {
  char text[32];
  const char* const format = value >= 100  ? "%.0f"
                             : value >= 10 ? "%.1f"
                                           : "%.2f";
  std::snprintf(text, sizeof text, format, value);
  return text;
}

std::vector<std::string> TableRow(const Json& one) {
  const auto number = [&one](const char* name) {
    return one.contains(name) ? one[name].get<double>() : 0.0;
  };
  return {one["engine"],
          Number(number("ops_per_s")),
          one["unit"],
          Number(number("p50_us")),
          Number(number("p99_us")),
          Number(number("p999_us")),
          Number(number("max_us")),
          Number(number("cpu_us")),
          one.contains("written_per_put_byte")
              ? Number(number("written_per_put_byte"))
              : "-",
          Number(number("file_bytes") / kMega),
          Number(number("rss_anon_bytes") / kMega),
          Number(number("rss_file_bytes") / kMega)};
}

// Aligns the columns: those for which `is_text` holds left, the others right.
void PrintRows(const std::vector<std::vector<std::string>>& rows,
               const std::function<bool(size_t)>& is_text) {
  std::vector<size_t> widths(rows[0].size(), 0);
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      const std::string pad(widths[i] - row[i].size(), ' ');
      std::cout << "  " << (is_text(i) ? row[i] + pad : pad + row[i]);
    }
    std::cout << "\n";
  }
  std::cout << "\n";
}

// `results` has all workloads of one engine, then those of the next.
void PrintPublicTable(const Flags& flags, const Json& results) {
  std::vector<std::vector<std::string>> rows = {{""}};
  size_t row = 0;
  for (const Json& one : results) {
    if (one["engine"] != rows[0].back()) {
      rows[0].push_back(one["engine"]);
      row = 0;
    }
    if (++row == rows.size())
      rows.emplace_back(1, one["title"].get<std::string>());
    rows[row].push_back(Number(one["value"].get<double>()));
  }
  std::cout << DescribeKvWorkloads(KvSizesOf(flags.sizes)) << "\n";
  PrintRows(rows, [](size_t column) { return column == 0; });
}

void PrintTable(const Flags& flags, const Json& results) {
  const std::vector<std::string> head = {
      "engine", "ops/s",  "of",      "p50 us",  "p99 us",  "p99.9 us",
      "max us", "cpu us", "written", "file MB", "anon MB", "mapped MB"};
  for (const std::string& workload : flags.workloads) {
    std::vector<std::vector<std::string>> rows = {head};
    for (const Json& one : results) {
      if (one["workload"] == workload) rows.push_back(TableRow(one));
    }
    if (rows.size() == 1) continue;
    std::cout << workload << ": " << WorkloadRunner::Describe(workload) << "\n";
    PrintRows(rows, [](size_t column) { return column == 0 || column == 2; });
  }
}

std::string Now() {
  const std::time_t now =
      std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
  std::tm parts{};
  gmtime_r(&now, &parts);
  char text[32];
  std::strftime(text, sizeof text, "%Y-%m-%d %H:%M UTC", &parts);
  return text;
}

Json Heading(const Flags& flags, const std::string& command) {
  return {{"bench", flags.public_api ? "db_bench --public" : "db_bench"},
          {"command", command},
          {"label", flags.label},
          {"date", Now()},
          {"machine", DescribeMachine()},
          {"num", flags.sizes.num},
          {"key_bytes", flags.sizes.key_bytes},
          {"value_bytes", flags.sizes.value_bytes},
          {"compressible", flags.sizes.compressible},
          {"batch", flags.sizes.batch},
          {"sync_batch", flags.sizes.sync_batch},
          {"threads", flags.sizes.threads},
          {"rounds", flags.rounds},
          {"cache_bytes", flags.cache_bytes}};
}

// --- flags ---

void AddFlags(CLI::App* app, Flags* flags) {
  WorkloadSizes* const sizes = &flags->sizes;
  std::vector<std::string> engines = EngineNames();
  engines.emplace_back("strata-btree-fl");
  engines.emplace_back(kStrataDb);
  app->add_flag("--public", flags->public_api,
                "Compares the public APIs; implied by --engine=strata-db.");
  app->add_option("--engine", flags->engines, "Engines, in this order.")
      ->delimiter(',')
      ->check(CLI::IsMember(engines))
      ->type_name("NAME,...");
  app->add_option("--workloads", flags->workloads, "Workloads, in this order.")
      ->delimiter(',')
      ->check(CLI::IsMember(WorkloadRunner::Names()))
      ->type_name("NAME,...");
  app->add_option("--num", sizes->num, "User keys; fillrev puts each once.")
      ->check(CLI::Range(10U, 100000000U))
      ->capture_default_str();
  app->add_option("--reads", sizes->reads, "Reads of a workload; 0 is --num.")
      ->capture_default_str();
  app->add_option("--key_size", sizes->key_bytes, "Bytes of a user key.")
      ->check(CLI::Range(12U, 1024U))
      ->capture_default_str();
  app->add_option("--value_size", sizes->value_bytes, "Bytes of a value.")
      ->check(CLI::Range(1U, 1U << 19))
      ->capture_default_str();
  app->add_option("--compressible", sizes->compressible,
                  "Part of a value that is zeros; the rest is noise.")
      ->check(CLI::Range(0.0, 1.0))
      ->capture_default_str();
  app->add_option("--batch", sizes->batch, "Changes in one commit.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app->add_option("--sync_batch", sizes->sync_batch,
                  "The same in fillrev-sync and mixed.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app->add_option("--range", sizes->range, "Keys of one readrange.")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  app->add_option("--threads", sizes->threads, "Threads that read.")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app->add_option("--rounds", flags->rounds,
                  "Runs the engines by turns so often, and reports of each "
                  "workload the round with the median rate.")
      ->check(CLI::Range(1, 100))
      ->capture_default_str();
  app->add_option("--seed", sizes->seed, "Of keys and values.")
      ->capture_default_str();
  app->add_option("--cache_bytes", flags->cache_bytes,
                  "Block cache of the LevelDBs and RocksDB.")
      ->capture_default_str();
  app->add_option("--dir", flags->directory,
                  "Scratch directory, on the disk to be measured.")
      ->capture_default_str();
  app->add_option("--json", flags->json, "Where to write all figures.");
  app->add_option("--label", flags->label, "For the JSON: a commit, a note.");
}

// Applies the defaults of --public. False, with a message, if a flag does not
// go with it.
bool CompletePublicFlags(const CLI::App& app, Flags* flags) {
  if (std::ranges::count(flags->engines, kStrataDb) > 0)
    flags->public_api = true;
  if (!flags->public_api) return true;
  for (const char* const name :
       {"--workloads", "--compressible", "--sync_batch", "--range", "--threads",
        "--cache_bytes"}) {
    if (app.count(name) == 0) continue;
    std::cerr << "db_bench: " << name << " applies only to the backends; "
              << "remove it, or --public and strata-db\n";
    return false;
  }
  const std::vector<std::string> stores = KvStoreNames();
  if (app.count("--engine") == 0) flags->engines = stores;
  for (const std::string& engine : flags->engines) {
    if (std::ranges::count(stores, engine) > 0) continue;
    std::cerr << "db_bench: --engine=" << engine << " has no public API; "
              << "choose from strata-db, leveldb, rocksdb and lmdb\n";
    return false;
  }
  const KvSizes defaults;
  WorkloadSizes* const sizes = &flags->sizes;
  if (app.count("--key_size") == 0) sizes->key_bytes = defaults.key_bytes;
  if (app.count("--value_size") == 0) sizes->value_bytes = defaults.value_bytes;
  if (app.count("--batch") == 0) sizes->batch = defaults.batch;
  return true;
}

int Run(const Flags& flags, const std::string& command) {
  std::filesystem::create_directories(flags.directory);
  Json all = Heading(flags, command);
  std::vector<Json> found;
  bool failed = false;
  for (int round = 0; round < flags.rounds; ++round) {
    for (const std::string& engine : flags.engines) {
      const auto results = RunApart(engine, flags);
      failed = failed || !results.has_value();
      if (results) found.insert(found.end(), results->begin(), results->end());
    }
  }
  all["results"] = Medians(found, flags.public_api ? "value" : "ops_per_s");
  std::cout << all["machine"].get<std::string>() << "\n\n";
  (flags.public_api ? PrintPublicTable : PrintTable)(flags, all["results"]);
  if (!flags.json.empty()) {
    std::ofstream out(flags.json);
    out << all.dump(1) << "\n";
    failed = failed || !out.good();
  }
  return failed ? 1 : 0;
}

}  // namespace
}  // namespace strata::bench

int main(int argc, char** argv) {
  strata::bench::Flags flags;
  CLI::App app(strata::bench::Introduction(), "db_bench");
  app.footer(strata::bench::kExamples);
  strata::bench::AddFlags(&app, &flags);
  CLI11_PARSE(app, argc, argv);
  if (!strata::bench::CompletePublicFlags(app, &flags)) return 2;
  std::string command = "db_bench";
  for (int i = 1; i < argc; ++i) command += std::string(" ") + argv[i];
  return strata::bench::Run(flags, command);
}
