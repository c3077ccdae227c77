#include "bench/engines/records_reads.h"

#include <malloc.h>

#include <algorithm>
#include <string>
#include <vector>

#include "bench/engines/engines.h"
#include "bench/engines/records_access.h"
#include "bench/measure/process_stat.h"
#include "bench/workloads/distributions.h"

namespace strata::bench {
namespace {

// A pass of reads may take only milliseconds, which one stall would spoil.
constexpr int kReadPasses = 3;
constexpr uint64_t kSeekRows = 10;
constexpr uint64_t kDiskGets = 200;

// A kind of read, and the size of one pass.
struct ReadPass {
  std::string kind = {};  // "get", "seek", "range" or "scan"
  uint64_t calls = 1;
  uint64_t rows = PreparedReads::kGet;  // of each call
  Duration limit = Duration::max();

  // No two calls start at the same record.
  PreparedReads Prepare(const StoredRecords* records, uint64_t seed) const {
    const Permutation shuffled(records->size(), seed);
    const bool scans = kind == "scan";
    return {
        records, std::clamp<uint64_t>(calls, 1, records->size()), rows,
        [&](uint64_t call) { return scans ? call * rows : shuffled(call); }};
  }
  // Results are for one seek, or else for one record.
  double Count(const ReadCost& cost) const {
    return static_cast<double>(kind == "seek" ? cost.calls : cost.rows);
  }
};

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

class RecordsReads {
 public:
  RecordsReads(const RecordsRound& round, RowRunner* runner)
      : round_(round), records_(round.records), runner_(runner) {}

  Status Run() {
    // First, because its scan also brings the files into the page cache.
    RETURN_IF_ERROR(InChild("repeated reads", [this] { return Repeated(); }));
    if (round_.Wants("reopen")) {
      RETURN_IF_ERROR(InChild("reopen", [this] { return Reopen(); }));
    }
    RETURN_IF_ERROR(First("-first", round_.options));
    if (round_.engine == "strata" || round_.engine == "strata-zstd" ||
        round_.engine == "strata-ordered") {
      StoreOptions read_only = round_.options, shared = round_.options;
      read_only.read_only = true;
      shared.shared = true;
      RETURN_IF_ERROR(First("-read-only", read_only));
      RETURN_IF_ERROR(First("-shared", shared));
    }
    if (round_.Wants("get-evicted")) {
      RETURN_IF_ERROR(InChild("get-evicted", [this] { return Evicted(); }));
    }
    if (round_.Wants("open-disk")) {
      RETURN_IF_ERROR(InChild("open-disk", [this] { return OpenFromDisk(); }));
    }
    return FromDisk();
  }

 private:
  Status InChild(const std::string& state,
                 const std::function<Status()>& work) {
    round_.monitor->Show(state);
    return runner_->SetInChild(work).WithContext(state);
  }

  std::vector<ReadPass> PassesWithSeeks(uint64_t seeks) const {
    return {{"get", records_.size()},
            {"seek", seeks, kSeekRows},
            {"scan", 1, records_.size()}};
  }

  Status Repeated() {
    constexpr uint64_t kSeeks = 20'000;
    const double before = PrivateBytesInUse();
    ASSIGN_OR_RETURN(const auto store,
                     OpenStore(round_.engine, round_.options));
    ASSIGN_OR_RETURN(const auto reader, store->NewReader());
    RETURN_IF_ERROR(VerifyRecords(*round_.records, reader.get()));
    for (const ReadPass& pass : PassesWithSeeks(kSeeks)) {
      if (!round_.Wants(pass.kind) && !round_.Wants("memory")) continue;
      ASSIGN_OR_RETURN(const double seconds,
                       MedianOfPasses(round_, pass, reader.get()));
      runner_->Set(pass.kind, seconds);
    }
    runner_->Set("memory", std::max(PrivateBytesInUse() - before, 0.0));
    // Reads make LevelDB compact, which must not be charged to the next row.
    return AwaitQuiet(round_.options.directory, *round_.monitor).status();
  }

  StatusOr<ReadCost> OpenAndRead(const StoreOptions& options,
                                 PreparedReads* reads, Duration limit) const {
    ASSIGN_OR_RETURN(const auto store, OpenStore(round_.engine, options));
    ASSIGN_OR_RETURN(const auto reader, store->NewReader());
    return reads->Run(reader.get(), limit);
  }

  Status Reopen() {
    const ReadPass pass{"get"};
    uint64_t seed = round_.seed;
    const TimedPass reopen = [&]() -> StatusOr<MeanCost> {
      PreparedReads get = pass.Prepare(&records_, seed++);
      const Clock::time_point start = Clock::now();
      RETURN_IF_ERROR(OpenAndRead(round_.options, &get, pass.limit).status());
      return MeanCost{.seconds = Seconds(Clock::now() - start)};
    };
    return runner_->Run({.name = "reopen", .passes = 5, .pass = reopen});
  }

  Status OpenFromDisk() {
    RETURN_IF_ERROR(SyncFiles(round_.options.directory, /*evict=*/true));
    const Clock::time_point start = Clock::now();
    const auto store = OpenStore(round_.engine, round_.options);
    runner_->Set("open-disk", Seconds(Clock::now() - start));
    return store.status();
  }

  // Measures gets after the open store's files were evicted from memory, as
  // happens when another program needs that memory.
  Status Evicted() {
    ASSIGN_OR_RETURN(const auto store,
                     OpenStore(round_.engine, round_.options));
    ASSIGN_OR_RETURN(const auto reader, store->NewReader());
    const ReadPass pass{"get", kDiskGets};
    PreparedReads gets = pass.Prepare(&records_, round_.seed);
    ReclaimMappedFiles(round_.options.directory);
    RETURN_IF_ERROR(SyncFiles(round_.options.directory, /*evict=*/true));
    ASSIGN_OR_RETURN(const ReadCost cost, gets.Run(reader.get()));
    runner_->Set("get-evicted", cost.seconds / pass.Count(cost));
    return Status::Ok();
  }

  // The bytes include those of Open, where an engine could read ahead.
  Status AfterOpen(const std::string& row, const ReadPass& pass,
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
  Status First(const std::string& suffix, const StoreOptions& options) {
    for (const ReadPass& pass :
         PassesWithSeeks(records_.size() / kSeekRows / 2)) {
      if (!round_.Wants(pass.kind + suffix)) continue;
      RETURN_IF_ERROR(AfterOpen(pass.kind + suffix, pass, options));
    }
    return Status::Ok();
  }

  // Few gets and seeks, because each fills the page cache for the next. The
  // scan has parts, so that it can stop.
  Status FromDisk() {
    constexpr uint64_t kSeeks = 50, kRangeRows = 1000, kPartRows = 5000;
    const uint64_t parts = (records_.size() + kPartRows - 1) / kPartRows;
    const std::vector<ReadPass> passes = {
        {"get", kDiskGets},
        {"seek", kSeeks, kSeekRows},
        {"range", 1, kRangeRows},
        {"scan", parts, kPartRows, 4 * round_.row_limit}};
    for (const ReadPass& pass : passes) {
      const std::string row = pass.kind + "-disk";
      if (!round_.Wants(row) && !round_.Wants(row + "-bytes")) continue;
      RETURN_IF_ERROR(SyncFiles(round_.options.directory, /*evict=*/true));
      RETURN_IF_ERROR(AfterOpen(row, pass, round_.options));
    }
    return Status::Ok();
  }

  const RecordsRound& round_;
  const StoredRecords records_;
  RowRunner* const runner_;
};

}  // namespace

Status MeasureRecordsReads(const RecordsRound& round, RowRunner* runner) {
  return RecordsReads(round, runner).Run();
}

StatusOr<double> TimeRepeatedGets(const RecordsRound& round,
                                  StoreReader* reader) {
  return MedianOfPasses(round, {"get", round.records->all.size()}, reader);
}

}  // namespace strata::bench
