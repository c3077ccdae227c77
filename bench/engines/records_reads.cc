#include "bench/engines/records_reads.h"

#include <malloc.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/check.h"
#include "bench/engines/engines.h"
#include "bench/engines/records_access.h"
#include "bench/measure/process_stat.h"
#include "bench/workloads/distributions.h"

namespace strata::bench {

// A kind of read, and the size of one pass.
struct ReadPass {
  std::string kind = {};  // "get", "get-many", "seek", "range" or "scan"
  uint64_t calls = 1;
  uint64_t rows = PreparedReads::kGet;  // of each call
  Duration limit = Duration::max();

  // No two calls start at the same record.
  PreparedReads Prepare(const StoredRecords* records, uint64_t seed) const {
    const Permutation shuffled(records->size(), seed);
    const bool scans = kind == "scan";
    return {records, std::clamp<uint64_t>(calls, 1, records->size()), rows,
            [&](uint64_t call) { return scans ? call * rows : shuffled(call); },
            kind == "get-many"};
  }
  // Results are for one seek, or else for one record.
  double Count(const ReadCost& cost) const {
    return static_cast<double>(kind == "seek" ? cost.calls : cost.rows);
  }
};

namespace {

// A pass of reads may take only milliseconds, which one stall would spoil.
constexpr int kReadPasses = 3;
constexpr uint64_t kSeekRows = 10;
constexpr uint64_t kDiskGets = 200;

// The first pass whose kind begins the row's name.
ReadPass PassNamedBy(const std::string& row,
                     const std::vector<ReadPass>& passes) {
  const auto found = std::ranges::find_if(passes, [&row](const ReadPass& pass) {
    return row.starts_with(pass.kind);
  });
  CHECK(found != passes.end());
  return *found;
}

StatusOr<double> MedianOfPasses(const RecordsRound& round, const ReadPass& pass,
                                StoreReader* reader) {
  const StoredRecords records(round.records);
  uint64_t seed = round.seed * kReadPasses;
  const TimedPass read = [&]() -> StatusOr<MeanCost> {
    ASSIGN_OR_RETURN(const ReadCost cost,
                     pass.Prepare(&records, seed++)
                         .Run(reader, round.row_limit / kReadPasses));
    return MeanCost{.seconds = cost.seconds / pass.Count(cost)};
  };
  ASSIGN_OR_RETURN(
      const MeanCost median,
      MedianCost({.passes = kReadPasses, .pass = read}, *round.monitor));
  return median.seconds;
}

double PrivateBytesInUse() {
  malloc_trim(0);
  return static_cast<double>(ReadProcessStat().rss_anon_bytes);
}

}  // namespace

Status RecordsReads::WithWarmReader(const std::function<Status()>& work) {
  return InChild("repeated reads", [&]() -> Status {
    bytes_before_open_ = PrivateBytesInUse();
    ASSIGN_OR_RETURN(const auto store,
                     OpenStore(round_.engine, round_.options));
    ASSIGN_OR_RETURN(const auto reader, store->NewReader());
    RETURN_IF_ERROR(VerifyRecords(*round_.records, reader.get()));
    warm_reader_ = reader.get();
    Status status = work();
    warm_reader_ = nullptr;
    if (!status.ok()) return status;
    // Reads make LevelDB compact, which must not be charged to the next row.
    return AwaitQuiet(round_.options.directory, *round_.monitor).status();
  });
}

Status RecordsReads::Repeated(const std::string& row) {
  constexpr uint64_t kSeeks = 20'000;
  ASSIGN_OR_RETURN(const double seconds,
                   MedianOfPasses(round_, PassOf(row, kSeeks), warm_reader_));
  runner_->Set(row, seconds);
  return Status::Ok();
}

Status RecordsReads::Memory(const std::string& row) {
  runner_->Set(row, std::max(PrivateBytesInUse() - bytes_before_open_, 0.0));
  return Status::Ok();
}

Status RecordsReads::First(const std::string& row) {
  return FirstWith(row, round_.options);
}

Status RecordsReads::ReadOnly(const std::string& row) {
  StoreOptions options = round_.options;
  options.read_only = true;
  return HasModes() ? FirstWith(row, options) : Status::Ok();
}

Status RecordsReads::Shared(const std::string& row) {
  StoreOptions options = round_.options;
  options.shared = true;
  return HasModes() ? FirstWith(row, options) : Status::Ok();
}

// Few gets and seeks, because each fills the page cache for the next. The scan
// has parts, so that it can stop.
Status RecordsReads::FromDisk(const std::string& row) {
  constexpr uint64_t kSeeks = 50, kRangeRows = 1000, kPartRows = 5000;
  const uint64_t parts = (records_.size() + kPartRows - 1) / kPartRows;
  const std::vector<ReadPass> passes = {
      {"get-many", kDiskGets},
      {"get", kDiskGets},
      {"seek", kSeeks, kSeekRows},
      {"range", 1, kRangeRows},
      {"scan", parts, kPartRows, 4 * round_.row_limit}};
  RETURN_IF_ERROR(SyncFiles(round_.options.directory, /*evict=*/true));
  return AfterOpen(row, PassNamedBy(row, passes), round_.options);
}

Status RecordsReads::Reopen(const std::string& row) {
  const ReadPass pass{"get"};
  uint64_t seed = round_.seed;
  const TimedPass reopen = [&]() -> StatusOr<MeanCost> {
    PreparedReads get = pass.Prepare(&records_, seed++);
    const Clock::time_point start = Clock::now();
    RETURN_IF_ERROR(OpenAndRead(round_.options, &get, pass.limit).status());
    return MeanCost{.seconds = Seconds(Clock::now() - start)};
  };
  return InChild(row, [&] {
    return runner_->Run({.name = row, .passes = 5, .pass = reopen});
  });
}

Status RecordsReads::OpenFromDisk(const std::string& row) {
  return InChild(row, [&]() -> Status {
    RETURN_IF_ERROR(SyncFiles(round_.options.directory, /*evict=*/true));
    const Clock::time_point start = Clock::now();
    const auto store = OpenStore(round_.engine, round_.options);
    runner_->Set(row, Seconds(Clock::now() - start));
    return store.status();
  });
}

Status RecordsReads::Evicted(const std::string& row) {
  return InChild(row, [&]() -> Status {
    ASSIGN_OR_RETURN(const auto store,
                     OpenStore(round_.engine, round_.options));
    ASSIGN_OR_RETURN(const auto reader, store->NewReader());
    const ReadPass pass{"get", kDiskGets};
    PreparedReads gets = pass.Prepare(&records_, round_.seed);
    ReclaimMappedFiles(round_.options.directory);
    RETURN_IF_ERROR(SyncFiles(round_.options.directory, /*evict=*/true));
    ASSIGN_OR_RETURN(const ReadCost cost, gets.Run(reader.get()));
    runner_->Set(row, cost.seconds / pass.Count(cost));
    return Status::Ok();
  });
}

bool RecordsReads::HasModes() const {
  return round_.engine == "strata" || round_.engine == "strata-zstd" ||
         round_.engine == "strata-ordered";
}

Status RecordsReads::InChild(const std::string& state,
                             const std::function<Status()>& work) {
  round_.monitor->Show(state);
  return runner_->SetInChild(work).WithContext(state);
}

ReadPass RecordsReads::PassOf(const std::string& row, uint64_t seeks) const {
  return PassNamedBy(row, {{"get-many", records_.size()},
                           {"get", records_.size()},
                           {"seek", seeks, kSeekRows},
                           {"scan", 1, records_.size()}});
}

StatusOr<ReadCost> RecordsReads::OpenAndRead(const StoreOptions& options,
                                             PreparedReads* reads,
                                             Duration limit) const {
  ASSIGN_OR_RETURN(const auto store, OpenStore(round_.engine, options));
  ASSIGN_OR_RETURN(const auto reader, store->NewReader());
  return reads->Run(reader.get(), limit);
}

// The bytes include those of Open, where an engine could read ahead.
Status RecordsReads::AfterOpen(const std::string& row, const ReadPass& pass,
                               const StoreOptions& options) {
  return InChild(row, [&] {
    PreparedReads reads = pass.Prepare(&records_, round_.seed);
    const double before = BytesReadFromDisk();
    ASSIGN_OR_RETURN(const ReadCost cost,
                     OpenAndRead(options, &reads, pass.limit));
    runner_->Set(row, cost.seconds / pass.Count(cost));
    runner_->Set(row + "-bytes",
                 (BytesReadFromDisk() - before) / pass.Count(cost));
    return Status::Ok();
  });
}

// These have no time limit: the earliest reads are the slowest, so it would
// count against a slow engine twice. The seeks read half of the records.
Status RecordsReads::FirstWith(const std::string& row,
                               const StoreOptions& options) {
  return AfterOpen(row, PassOf(row, records_.size() / kSeekRows / 2), options);
}

StatusOr<double> TimeRepeatedGets(const RecordsRound& round,
                                  StoreReader* reader) {
  return MedianOfPasses(round, {"get", round.records->all.size()}, reader);
}

}  // namespace strata::bench
