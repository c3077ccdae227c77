// Reads on one thread and on two, from one store and from two separate ones.
// The data fits into the CPU's caches, so contention is not hidden by memory.
// threads_table.py makes a table of the results.
//
// The files are in STRATA_BENCH_DIR, by default /tmp.
#include <benchmark/benchmark.h>

#include <array>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/env.h"
#include "base/random.h"
#include "bench/bare_sync.h"
#include "bench/engines/store.h"
#include "strata/db.h"

namespace strata::bench {
namespace {

constexpr uint64_t kKeys = 2000;
constexpr size_t kValueBytes = 300;  // too long for the index
constexpr int kSeekRows = 10;

// Strata and LMDB with the same records. Strata has kept an older version of
// each.
struct Stores {
  explicit Stores(const char* name) : directory(BenchScratch() + name) {
    std::filesystem::create_directories(directory + "/lmdb");
    lmdb = OpenLmdb({.directory = directory + "/lmdb",
                     .tuned_cache_bytes = kTunedCacheBytes})
               .value();
    Reopen();
    CHECK_OK(db->Keep({"", Duration::max()}));
    const std::string value(kValueBytes, 'v');
    for (Random random(1); keys.size() < kKeys;) {
      const Change put = {
          .key = keys.emplace_back(std::to_string(random.Next())),
          .value = value};
      CHECK_OK(lmdb->Write({&put, 1}));
      CHECK_OK(db->Put(put.key, value));
    }
    kept_time = db->History(keys.back()).value().at(0).time.value();
    for (const std::string& key : keys) CHECK_OK(db->Put(key, value));
    CHECK_OK(db->Compact(db->revision()));
    CHECK_OK(db->Shrink());
    Reopen();
  }
  ~Stores() {
    db = nullptr;
    Env::Posix()->RemoveAll(directory).IgnoreError();
  }

  void Reopen() {
    db = nullptr;
    db = Db::Open(directory + "/strata",
                  {.durability = {.mode = DurabilityMode::kNone}})
             .value();
  }

  const std::string directory;
  std::vector<std::string> keys;
  std::unique_ptr<Store> lmdb;
  std::unique_ptr<Db> db;
  Timestamp kept_time;
};

// The arguments of one read.
struct Call {
  Db* db;
  StoreReader* lmdb;
  Timestamp kept_time;
  std::string_view key;
};

// Copies a value, as a user would.
void Use(std::string_view value) {
  std::array<char, kValueBytes> copy;
  CHECK_EQ(value.copy(copy.data(), copy.size()), kValueBytes);
  benchmark::DoNotOptimize(copy.data());
}
void Use(const StatusOr<std::optional<Record>>& found) {
  Use(found.value().value()->value);
}

struct Row {
  const char* name;
  void (*read)(const Call&);
};

constexpr Row kRows[] = {
    {"get", [](auto& call) { Use(call.db->Get(call.key)); }},
    {"view and get",
     [](auto& call) { Use(call.db->NewView()->Get(call.key)); }},
    {"LMDB: get", [](auto& call) { Use(call.lmdb->Get(call.key)->value()); }},
    {"seek",
     [](auto& call) {
       Iterator rows = call.db->NewIterator();
       int left = kSeekRows;
       for (rows.Seek(call.key); rows.Valid(); rows.Next()) {
         Use(rows.value());
         if (--left == 0) break;
       }
       CHECK_OK(rows.status());
     }},
    {"LMDB: seek",
     [](auto& call) {
       CHECK_OK(call.lmdb->Scan(call.key, /*reverse=*/false, kSeekRows,
                                [](auto /*key*/, auto value) { Use(value); }));
     }},
    {"kept get-time",
     [](auto& call) {
       Use(call.db->NewViewAt(call.kept_time)->Get(call.key));
     }},
    {"key history",
     [](auto& call) { Use(call.db->History(call.key)->at(1).kv->value); }},
};

void Measure(benchmark::State& state, const Row* row, const Stores* all) {
  const Stores& stores = all[state.thread_index() % state.range(0)];
  const auto lmdb = stores.lmdb->NewReader().value();
  Random random(state.thread_index());
  while (state.KeepRunning())
    row->read({stores.db.get(), lmdb.get(), stores.kept_time,
               stores.keys[random.Below(kKeys)]});
}

void MeasureAll() {
  const Stores stores[] = {Stores("-first"), Stores("-second")};
  for (const Row& row : kRows) {
    for (const auto& [count, threads] : {std::pair{1, 1}, {1, 2}, {2, 2}}) {
      benchmark::RegisterBenchmark(row.name, Measure, &row, &stores[0])
          ->ArgName("stores")
          ->Arg(count)
          ->Threads(threads)
          ->UseRealTime();
    }
  }
  benchmark::RunSpecifiedBenchmarks();
}

}  // namespace
}  // namespace strata::bench

int main(int argc, char** argv) {
  benchmark::Initialize(&argc, argv);
  if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 1;
  strata::bench::MeasureAll();
}
