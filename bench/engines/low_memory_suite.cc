#include "bench/engines/low_memory_suite.h"

#include <algorithm>
#include <array>

#include "base/env.h"
#include "base/format.h"
#include "base/random.h"
#include "bench/engines/engines.h"
#include "bench/engines/records_access.h"
#include "bench/engines/records_floors.h"
#include "bench/measure/format.h"
#include "bench/measure/memory_limit.h"
#include "bench/measure/process_stat.h"
#include "bench/measure/row_runner.h"
#include "bench/workloads/distributions.h"

namespace strata::bench {
namespace {

constexpr uint64_t kDataPerMemory = 4;

uint64_t RangeRows(const StoredRecords& records) {
  return std::min<uint64_t>(1000, records.size());
}

Status LoadCopies(const RecordsRound& round, const StoredRecords& records) {
  {
    ASSIGN_OR_RETURN(const auto store, OpenStore(round.engine, round.options));
    BatchLoader loader(store.get(), round.monitor);
    std::array<std::string, BatchLoader::kMaxRecords> keys;
    const Permutation shuffled(records.size(), round.seed);
    for (uint64_t i = 0; i < records.size(); ++i) {
      const uint64_t number = shuffled(i);
      std::string& key = keys[i % keys.size()];
      key = records.Key(number);
      RETURN_IF_ERROR(
          loader.Put(key, records.Value(number), i + 1 == records.size()));
    }
  }
  return SettleStore(round.engine, round.options, *round.monitor);
}

Status ReadWithinLimit(const RecordsRound& round, const StoredRecords& records,
                       uint64_t limit_bytes, RowRunner* runner) {
  constexpr uint64_t kGets = 20'000, kRanges = 20, kGet = PreparedReads::kGet;
  constexpr int kMaxWarmUps = 5;
  const double full = BytesReadFromDisk() + static_cast<double>(limit_bytes);
  ASSIGN_OR_RETURN(const auto store, OpenStore(round.engine, round.options));
  ASSIGN_OR_RETURN(const auto reader, store->NewReader());
  // A pass without a unit is not recorded.
  const auto pass = [&](const std::string& row, const char* unit,
                        uint64_t calls, uint64_t rows,
                        const std::function<uint64_t(uint64_t)>& first) {
    round.monitor->Show(row);
    PreparedReads reads(&records, calls, rows, first);
    const double before = BytesReadFromDisk();
    ASSIGN_OR_RETURN(const ReadCost cost,
                     reads.Run(reader.get(), round.row_limit));
    if (unit != nullptr) {
      runner->Set(row, cost.seconds / cost.calls, unit);
      runner->Set(row + "-bytes", (BytesReadFromDisk() - before) / cost.calls,
                  "KiB");
    }
    return round.monitor->CheckInterrupt();
  };
  const uint64_t size = records.size(), rows = RangeRows(records);
  Random random(round.seed);
  Zipfian ranks(size);
  // Not the load's order, in which Strata has popular keys side by side.
  const Permutation by_rank(size, ~round.seed);
  const auto uniform = [&](uint64_t) { return random.Below(size); };
  const auto skewed = [&](uint64_t) {
    return by_rank(ranks.Next(size, &random));
  };
  for (int i = 0; i < kMaxWarmUps && BytesReadFromDisk() < full; ++i) {
    RETURN_IF_ERROR(pass("warm-up", nullptr, kGets, kGet, uniform));
  }
  RETURN_IF_ERROR(pass("get-uniform", "µs", kGets, kGet, uniform));
  RETURN_IF_ERROR(pass("warm-up", nullptr, kGets, kGet, skewed));
  RETURN_IF_ERROR(pass("get-skewed", "µs", kGets, kGet, skewed));
  return pass("range", "ms", kRanges, rows,
              [&](uint64_t) { return random.Below(size - rows + 1); });
}

StatusOr<double> RangeFloor(const StoredRecords& records,
                            const std::string& path, uint64_t seed,
                            const Monitor& monitor) {
  if (!Env::Posix()->Exists(path)) {
    RETURN_IF_ERROR(WriteBareRecords(records, path));
  }
  Random seeds(seed);
  const TimedPass pass = [&]() -> StatusOr<MeanCost> {
    ASSIGN_OR_RETURN(const double seconds,
                     RandomPagesFloor(path, RangeRows(records),
                                      records.row_bytes(), seeds.Next()));
    return MeanCost{.seconds = seconds};
  };
  ASSIGN_OR_RETURN(const MeanCost median,
                   MedianCost({.passes = 3, .pass = pass}, monitor));
  return median.seconds;
}

}  // namespace

std::string LowMemorySuite::Describe(const Records& records) const {
  const StoredRecords stored(&records, kDataPerMemory * limit_bytes);
  return Format(
      "{} records, {} in all, with {} of memory; copies of {}; means for each "
      "get or range",
      FormatNumber(static_cast<double>(stored.size())),
      FormatBytes(stored.size() * stored.row_bytes()), FormatBytes(limit_bytes),
      DescribeRecords(records));
}

uint64_t LowMemorySuite::SpaceNeeded(const Records& records,
                                     uint64_t engines) const {
  // Two copies for each engine, one for a log, and one for the floor.
  constexpr uint64_t kOverheadBytes = 50;
  const StoredRecords stored(&records, kDataPerMemory * limit_bytes);
  return (2 * engines + 2) * stored.size() *
             (stored.row_bytes() + kOverheadBytes) +
         2 * kReservedBytes;
}

void LowMemorySuite::Tune(StoreOptions* options) const {
  // RocksDB's advice; the rest is for the page cache.
  options->tuned_cache_bytes = limit_bytes / 3;
  options->exceeds_memory = true;
}

StatusOr<Measurement> LowMemorySuite::Run(RecordsRound round) const {
  Measurement result{.target = round.engine, .workload = "embedded"};
  const auto skip = [&result](const std::string& reason) {
    result.notes.push_back(Format("low-memory was skipped: {}.", reason));
    return result;
  };
  if (cgroup.empty()) return skip("a memory limit needs --cgroup");
  const Status allowed = CheckMemoryCgroup(cgroup);
  if (!allowed.ok()) return skip(allowed.message());

  const StoredRecords records(round.records, kDataPerMemory * limit_bytes);
  std::string& directory = round.options.directory;
  const std::string floor_path = JoinPath(directory, "floor");
  directory = JoinPath(directory, round.engine);
  RowRunner runner(round.monitor);
  if (!Env::Posix()->Exists(directory)) {
    round.monitor->Show("loading");
    RETURN_IF_ERROR(
        runner.SetInChild([&] { return LoadCopies(round, records); }));
  }
  // Pages that are cached already would not count towards the limit.
  RETURN_IF_ERROR(SyncFiles(directory, /*evict=*/true));
  Status read = runner.SetInChild(
      [&] { return ReadWithinLimit(round, records, limit_bytes, &runner); },
      cgroup, limit_bytes);
  if (read.code() == Code::kDataLoss) return read;
  if (!read.ok()) return skip(Format("{}: {}", round.engine, read.message()));
  // Other pages for each engine, because the disk may have a cache.
  ASSIGN_OR_RETURN(
      const double floor_seconds,
      RangeFloor(records, floor_path,
                 round.seed + std::hash<std::string>()(round.engine),
                 *round.monitor));
  runner.Set("range-floor", floor_seconds, "ms", Better::kNeither);
  runner.Set("files", static_cast<double>(AllocatedBytes(directory)), "MiB");
  result.metrics = runner.Metrics();
  return result;
}

}  // namespace strata::bench
