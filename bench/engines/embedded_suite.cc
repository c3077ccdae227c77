#include "bench/engines/embedded_suite.h"

#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/random.h"
#include "bench/engines/engines.h"
#include "bench/engines/suite_data.h"
#include "bench/engines/suite_reads.h"
#include "bench/engines/suite_rows.h"
#include "bench/measure/child_process.h"
#include "bench/measure/format.h"
#include "bench/measure/memory_limit.h"
#include "bench/measure/process_stat.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {
namespace {

// The versions of values, by their writer.
constexpr uint32_t kLoadedVersion = 0;
constexpr uint32_t kSteadyVersion = 2;  // after two passes
constexpr uint32_t kFirstPacedVersion = 3;

// A part of the keys, or of a million. Only the main store grows beyond that.
uint64_t KeysOver(const WorkloadSpec& spec, uint64_t divisor) {
  return std::max<uint64_t>(std::min<uint64_t>(spec.keys, 1'000'000) / divisor,
                            1);
}

uint64_t SuitePoolBytes(const WorkloadSpec& spec) {
  const uint64_t used = spec.keys * std::max<uint64_t>(spec.value_bytes, 500);
  return std::clamp<uint64_t>(2 * used, 1 << 20, 64 << 20);
}

// Works on one store at a time. It is closed between the Measure methods.
class EmbeddedSuite {
 public:
  EmbeddedSuite(std::string engine, StoreOptions options,
                const WorkloadSpec& spec, const SuiteOptions& suite,
                uint64_t seed, Monitor* monitor)
      : engine_(std::move(engine)),
        spec_(spec),
        cgroup_(suite.cgroup),
        pool_(MakeValuePool(SuitePoolBytes(spec),
                            suite.json_values
                                ? std::nullopt
                                : std::optional(spec.compressibility),
                            seed)),
        seed_(seed),
        monitor_(monitor),
        options_(std::move(options)),
        rows_(suite.rows),
        runner_(monitor) {}

  StatusOr<Measurement> Run() {
    // First, because it forks, and an engine's threads can outlive its store.
    RETURN_IF_ERROR(MeasureLowMemory());
    RETURN_IF_ERROR(MeasureCreate());
    RETURN_IF_ERROR(MeasureSinglePuts());
    RETURN_IF_ERROR(MeasureMainStore());
    RETURN_IF_ERROR(MeasureShape("long-keys", {.keys = KeysOver(spec_, 5),
                                               .key_bytes = 100,
                                               .value_bytes = spec_.value_bytes,
                                               .pod_names = true}));
    RETURN_IF_ERROR(MeasureShape("1kb", KilobyteShape()));
    RETURN_IF_ERROR(
        MeasureShape("10kb", {KeysOver(spec_, 50), spec_.key_bytes, 10'000}));
    RETURN_IF_ERROR(MeasureHistory());
    RETURN_IF_ERROR(MeasureQueue());
    Measurement result{.target = engine_,
                       .workload = spec_.name,
                       .metrics = rows_.Metrics(runner_),
                       .notes = notes_};
    if (!written_by_device_) LeaveWritesUnjudged(&result);
    return result;
  }

 private:
  using Work = std::function<Status()>;

  DataShape ShapeOf(uint64_t keys) const {
    return {keys, spec_.key_bytes, spec_.value_bytes};
  }
  DataShape KilobyteShape() const {
    return {KeysOver(spec_, 2), spec_.key_bytes, 1000};
  }
  SuiteReads Reads(std::optional<uint32_t> version = kLoadedVersion) const {
    return {data_.get(), version, monitor_};
  }
  double DiskBytes() const {
    return static_cast<double>(AllocatedBytes(options_.directory));
  }

  // Replaces the store by an empty one.
  Status StartOver(const DataShape& shape, bool sync = false) {
    data_ = std::make_unique<SuiteData>(shape, pool_, seed_);
    options_.sync = sync;
    options_.row_bytes = shape.key_bytes + shape.value_bytes;
    return Env::Posix()->RemoveAll(options_.directory);
  }

  // Opens the store, runs `work`, and closes the store.
  Status WithStore(const Work& work) {
    RETURN_IF_ERROR(monitor_->CheckInterrupt());
    ASSIGN_OR_RETURN(store_, OpenStore(engine_, options_));
    Status status = work();
    reader_.reset();
    store_.reset();
    return status;
  }

  Status WithReader(const Work& work) {
    return WithStore([&] {
      ASSIGN_OR_RETURN(reader_, store_->NewReader());
      return work();
    });
  }

  // Or glibc merges the freed blocks during the next open.
  static Status TrimHeap() {
    malloc_trim(0);
    return Status::Ok();
  }

  Status RunIfWanted(const TimedRow& row) {
    return rows_.Wants(row.name) ? runner_.Run(row) : Status::Ok();
  }

  Status Time(const std::string& row, uint64_t operations, const Work& work) {
    return runner_.Run(
        {.name = row, .prepare = TrimHeap, .pass = Timed(operations, work)});
  }

  // The median of five runs, for work that takes milliseconds.
  Status TimeMedian(const std::string& row, const Work& prepare,
                    const Work& work) {
    const Work prepare_and_trim = [&] {
      if (prepare != nullptr) RETURN_IF_ERROR(prepare());
      return TrimHeap();
    };
    return RunIfWanted({.name = row,
                        .passes = 5,
                        .prepare = prepare_and_trim,
                        .pass = Timed(1, work)});
  }

  // Times `work` with Open and Close, and counts the bytes that they write.
  Status TimeWrites(const std::string& row, const std::string& written_row,
                    uint64_t puts, const Work& work) {
    // The store's own directory may not exist yet.
    const std::string parent = DirName(options_.directory);
    const WrittenBytes before = CountWrittenBytes(parent);
    written_by_device_ = before.of_device;
    RETURN_IF_ERROR(Time(row, puts, [&] { return WithStore(work); }));
    const uint64_t written = CountWrittenBytes(parent).bytes - before.bytes;
    if (written > 0) {
      runner_.Set(written_row, static_cast<double>(written) / puts);
    } else if (rows_.Wants(written_row)) {
      notes_.push_back(Format(
          "{} was skipped: Linux counts no writes in --dir.", written_row));
    }
    return Status::Ok();
  }

  // Puts the keys at the positions [begin, end), or deletes them if `version`
  // is unset.
  Status Write(uint64_t begin, uint64_t end, uint64_t batch,
               std::optional<uint32_t> version = kLoadedVersion) {
    if (batch_keys_.size() < batch) batch_keys_.resize(batch);
    for (uint64_t at = begin; at < end; at += batch) {
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      changes_.resize(std::min(batch, end - at));
      for (size_t i = 0; i < changes_.size(); ++i) {
        data_->MakeKey(data_->NumberAt(at + i), &batch_keys_[i]);
        changes_[i] = {
            .erase = !version.has_value(),
            .key = batch_keys_[i],
            .value = version ? data_->ValueAt(at + i, *version) : ""};
      }
      RETURN_IF_ERROR(store_->Write(changes_));
    }
    return Status::Ok();
  }

  // Overwrites up to `count` random keys, 20,000 a second.
  Status WritePaced(uint64_t count, const std::stop_token& stop = {}) {
    Random random(seed_ + paced_version_);
    Clock::time_point due = Clock::now();
    std::string key;
    for (uint64_t i = 1; i <= count && !stop.stop_requested(); ++i) {
      data_->MakeKey(random.Below(data_->keys()), &key);
      const Change change{.key = key,
                          .value = data_->ValueAt(i, paced_version_)};
      RETURN_IF_ERROR(store_->Write({&change, 1}));
      if (i % 200 != 0) continue;
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      std::this_thread::sleep_until(due += std::chrono::milliseconds(10));
    }
    ++paced_version_;
    return Status::Ok();
  }

  Status Load(uint64_t batch) {
    return WithStore([&] { return Write(0, data_->keys(), batch); });
  }

  // Lets an LSM tree turn its log into tables and finish its compactions, which
  // would otherwise be charged to later rows.
  Status Settle() {
    RETURN_IF_ERROR(WithStore([&] {
      ASSIGN_OR_RETURN(const Duration busy,
                       AwaitQuiet(options_.directory, *monitor_));
      if (busy >= kLongestSettling)
        notes_.push_back(
            Format("{} was still writing two minutes after a load.", engine_));
      return Status::Ok();
    }));
    return SyncFiles(options_.directory, /*evict=*/false);
  }

  Status MeasureLoad(const DataShape& shape, const std::string& row,
                     const std::string& disk_row) {
    RETURN_IF_ERROR(StartOver(shape));
    RETURN_IF_ERROR(Time(row, shape.keys, [&] { return Load(spec_.batch); }));
    RETURN_IF_ERROR(Settle());
    runner_.Set(disk_row, DiskBytes() / shape.keys);
    return Status::Ok();
  }

  Status TimeLookups(const std::string& row, const SuiteReads& reads,
                     LookupOptions options, StoreReader* second = nullptr) {
    // Other keys for each row, which an earlier row has not left in the CPU's
    // cache.
    options.seed = seed_ + std::hash<std::string>()(row);
    const TimedPass pass = [&] {
      return reads.Lookups(options, reader_.get(), second);
    };
    return RunIfWanted({.name = row, .pass = pass});
  }

  Status TimeScan(const std::string& row, const SuiteReads& reads,
                  bool reverse) {
    const TimedPass pass = [&] { return reads.Scan(reader_.get(), reverse); };
    return RunIfWanted({.name = row, .pass = pass});
  }

  uint64_t Gets(const std::string& suffix) const {
    return KeysOver(spec_, suffix.empty() ? 2 : 10);
  }

  // Verifies the whole store, which also fills the caches.
  Status WarmUp(const std::string& suffix, const SuiteReads& reads) {
    monitor_->Show("verifying");
    malloc_trim(0);  // free memory that the scan reuses would hide its growth
    ASSIGN_OR_RETURN(const uint64_t grown,
                     reads.Verify(reader_.get(), 0, data_->keys()));
    if (suffix.empty()) runner_.Set("scan-memory", static_cast<double>(grown));
    return reads
        .Lookups({.calls = Gets(suffix), .seed = seed_ + 1}, reader_.get())
        .status();
  }

  Status TimeReads(const std::string& suffix, const SuiteReads& reads) {
    RETURN_IF_ERROR(
        TimeLookups("get" + suffix, reads, {.calls = Gets(suffix)}));
    RETURN_IF_ERROR(
        TimeLookups("seek" + suffix, reads,
                    {.calls = (Gets(suffix) + 9) / 10, .rows = 10}));
    return TimeScan("scan" + suffix, reads, /*reverse=*/false);
  }

  Status MeasureReads(const std::string& suffix, const SuiteReads& reads) {
    if (!rows_.Wants("get" + suffix) && !rows_.Wants("seek" + suffix) &&
        !rows_.Wants("scan" + suffix)) {
      return Status::Ok();
    }
    return WithReader([&] {
      RETURN_IF_ERROR(WarmUp(suffix, reads));
      return TimeReads(suffix, reads);
    });
  }

  Status TimeBasicReads() {
    const SuiteReads reads = Reads();
    const uint64_t gets = Gets("");
    RETURN_IF_ERROR(WarmUp("", reads));
    RETURN_IF_ERROR(TimeReads("", reads));
    RETURN_IF_ERROR(TimeScan("scan-reverse", reads, /*reverse=*/true));
    RETURN_IF_ERROR(
        TimeLookups("get-hot", reads, {.calls = gets, .distinct_keys = 1000}));
    RETURN_IF_ERROR(
        TimeLookups("get-missing", reads, {.calls = gets, .missing = true}));
    if (!rows_.Wants("get-2-threads")) return Status::Ok();
    // Each reader of SQLite has its own cache to fill.
    ASSIGN_OR_RETURN(const auto second, store_->NewReader());
    RETURN_IF_ERROR(
        reads.Lookups({.calls = gets / 5 + 1}, second.get()).status());
    return TimeLookups("get-2-threads", reads, {.calls = (gets + 1) / 2},
                       second.get());
  }

  Status MeasureColdScan(const std::string& row) {
    if (!rows_.Wants(row)) return Status::Ok();
    RETURN_IF_ERROR(SyncFiles(options_.directory, /*evict=*/true));
    ValueDigest digest;
    const Work scan = [&] {
      return reader_->Digest("", /*reverse=*/false, UINT64_MAX, &digest);
    };
    RETURN_IF_ERROR(Time(row, data_->keys(), [&] { return WithReader(scan); }));
    return Reads().CheckDigest(digest, 0, data_->keys());
  }

  Status MeasureCreate() {
    return TimeMedian(
        "create", [&] { return StartOver(ShapeOf(1), /*sync=*/true); },
        [&] { return Load(1); });
  }

  Status MeasureSinglePuts() {
    if (rows_.Wants("put-sync")) {
      const uint64_t puts = std::min<uint64_t>(spec_.keys, 2000);
      RETURN_IF_ERROR(StartOver(ShapeOf(puts), /*sync=*/true));
      const Work put = [&] { return Write(0, puts, 1); };
      RETURN_IF_ERROR(WithStore([&] { return Time("put-sync", puts, put); }));
    }
    if (!rows_.Wants("put")) return Status::Ok();
    RETURN_IF_ERROR(StartOver(ShapeOf(KeysOver(spec_, 1))));
    return Time("put", data_->keys(), [&] { return Load(1); });
  }

  Status MeasureMainStore() {
    const bool reads =
        rows_.WantsAny({"get", "get-2-threads", "get-hot", "get-missing",
                        "seek", "scan", "scan-reverse", "scan-memory"});
    const bool overwrites =
        rows_.WantsAny({"overwrite-cpu", "overwrite-written"});
    if (!reads && !overwrites &&
        !rows_.WantsAny(
            {"put-batch", "disk", "reopen", "scan-cold", "writer", "steady"})) {
      return Status::Ok();
    }
    RETURN_IF_ERROR(MeasureLoad(ShapeOf(spec_.keys), "put-batch", "disk"));
    const Work get = [&] {
      return Reads().Lookups({}, reader_.get()).status();
    };
    RETURN_IF_ERROR(
        TimeMedian("reopen", nullptr, [&] { return WithReader(get); }));
    if (reads) RETURN_IF_ERROR(WithReader([&] { return TimeBasicReads(); }));
    RETURN_IF_ERROR(MeasureColdScan("scan-cold"));
    if (overwrites) {
      const uint64_t puts = KeysOver(spec_, 5);
      RETURN_IF_ERROR(TimeWrites("overwrite", "overwrite-written", puts,
                                 [&] { return WritePaced(puts); }));
    }
    RETURN_IF_ERROR(MeasureWithWriter());
    return MeasureSteadyState();
  }

  Status MeasureWithWriter() {
    if (!rows_.Wants("writer")) return Status::Ok();
    return WithReader([&] {
      const SuiteReads reads = Reads(std::nullopt);
      Status written;
      std::jthread writer([&](const std::stop_token& stop) {
        written = WritePaced(UINT64_MAX, stop);
      });
      // Warm up, for long enough that the writer's flushes have begun.
      RETURN_IF_ERROR(reads.Scan(reader_.get(), /*reverse=*/false).status());
      RETURN_IF_ERROR(
          reads.Lookups({.calls = Gets("")}, reader_.get()).status());
      RETURN_IF_ERROR(TimeReads("-writer", reads));
      writer.request_stop();
      writer.join();
      return written;
    });
  }

  // Overwrites every key in a new order, and compacts after each quarter.
  Status OverwriteAll(std::unique_ptr<SuiteData> order, uint32_t version) {
    data_ = std::move(order);
    const uint64_t quarter = (spec_.keys + 3) / 4;
    for (uint64_t at = 0; at < spec_.keys; at += quarter) {
      const uint64_t end = std::min(at + quarter, spec_.keys);
      RETURN_IF_ERROR(Write(at, end, spec_.batch, version));
      const bool last = version == kSteadyVersion && end == spec_.keys;
      RETURN_IF_ERROR(store_->DiscardHistory(/*wait=*/last));
    }
    return Status::Ok();
  }

  Status MeasureSteadyState() {
    if (!rows_.Wants("steady")) return Status::Ok();
    // In the order of the load, a compaction would free only whole pages.
    auto first = std::make_unique<SuiteData>(data_->shape(), pool_, ~seed_);
    auto second =
        std::make_unique<SuiteData>(data_->shape(), pool_, ~seed_ - 1);
    const Work overwrite = [&] {
      RETURN_IF_ERROR(OverwriteAll(std::move(first), kSteadyVersion - 1));
      return OverwriteAll(std::move(second), kSteadyVersion);
    };
    RETURN_IF_ERROR(
        TimeWrites("put-steady", "written-steady", 2 * spec_.keys, overwrite));
    RETURN_IF_ERROR(Settle());
    runner_.Set("disk-steady", DiskBytes() / spec_.keys);
    return MeasureReads("-steady", Reads(kSteadyVersion));
  }

  Status MeasureShape(const std::string& group, const DataShape& shape) {
    const std::string suffix = '-' + group;
    if (!rows_.Wants(group) && !rows_.Wants("disk" + suffix))
      return Status::Ok();
    RETURN_IF_ERROR(MeasureLoad(shape, "put" + suffix, "disk" + suffix));
    RETURN_IF_ERROR(MeasureReads(suffix, Reads()));
    return MeasureColdScan("scan-cold" + suffix);
  }

  Status MeasureHistory() {
    if (!rows_.Wants("history")) return Status::Ok();
    RETURN_IF_ERROR(StartOver(ShapeOf(KeysOver(spec_, 5))));
    return WithStore([&] {
      if (store_->NewHistoryReader() == nullptr) {
        notes_.emplace_back("Only Strata can read an old revision.");
        return Status::Ok();
      }
      monitor_->Show("history");
      RETURN_IF_ERROR(Write(0, data_->keys(), spec_.batch));
      reader_ = store_->NewHistoryReader();
      RETURN_IF_ERROR(Write(0, data_->keys(), spec_.batch, kLoadedVersion + 1));
      RETURN_IF_ERROR(WarmUp("-history", Reads()));
      return TimeReads("-history", Reads());
    });
  }

  // Reads the first `count` keys of the store, which must start at `position`.
  Status ReadQueueHead(uint64_t position, uint64_t count) {
    ValueDigest digest;
    RETURN_IF_ERROR(reader_->Digest("", /*reverse=*/false, count, &digest));
    return Reads().CheckDigest(digest, position, count);
  }

  // Each step appends `depth` items, and reads and deletes the oldest `depth`.
  // Smaller steps would take minutes on an LSM tree, which finds the head by
  // skipping every deleted key.
  Status MeasureQueue() {
    if (!rows_.Wants("queue")) return Status::Ok();
    constexpr uint64_t kSteps = 25;  // between two compactions
    const uint64_t depth = KeysOver(spec_, 1000);
    RETURN_IF_ERROR(StartOver({.keys = (4 * kSteps + 1) * depth,
                               .value_bytes = spec_.value_bytes,
                               .shuffled = false}));
    RETURN_IF_ERROR(WithStore([&] { return Write(0, depth, spec_.batch); }));
    uint64_t head = 0;
    const Work quarter = [&] {
      for (uint64_t step = 0; step < kSteps; ++step, head += depth) {
        RETURN_IF_ERROR(Write(head + depth, head + 2 * depth, spec_.batch));
        RETURN_IF_ERROR(ReadQueueHead(head, depth));
        RETURN_IF_ERROR(Write(head, head + depth, spec_.batch, std::nullopt));
      }
      return store_->DiscardHistory(/*wait=*/true);
    };
    for (const std::string when : {"early", "second", "third", "late"}) {
      RETURN_IF_ERROR(Time("queue-" + when, kSteps * depth,
                           [&] { return WithReader(quarter); }));
      runner_.Set("queue-disk-" + when, DiskBytes());
    }
    const Work peek = [&] { return ReadQueueHead(head, 1); };
    return WithReader([&] { return TimeMedian("queue-head", nullptr, peek); });
  }

  // Scans for up to five seconds. Returns the nanoseconds for each key.
  StatusOr<std::string> ScanBriefly(uint64_t cache_bytes) {
    options_.tuned_cache_bytes = cache_bytes;
    MeanCost cost;
    const Work scan = [&] {
      const CostMeter meter;
      uint64_t done = 0;
      do {
        const uint64_t count = std::min(done / 4 + 1000, data_->keys() - done);
        RETURN_IF_ERROR(Reads().Verify(reader_.get(), done, count).status());
        done += count;
      } while (done < data_->keys() && meter.Per(1).seconds < 5);
      cost = meter.Per(done);
      return Status::Ok();
    };
    RETURN_IF_ERROR(WithReader(scan));
    return std::to_string(cost.seconds * 1e9);
  }

  Status SkipLowMemory(const std::string& reason) {
    notes_.push_back(Format("scan-low-memory was skipped: {}.", reason));
    return Status::Ok();
  }

  Status MeasureLowMemory() {
    constexpr uint64_t kMinLimitBytes = 16 << 20;
    if (!rows_.Wants("low-memory")) return Status::Ok();
    if (cgroup_.empty()) {
      return SkipLowMemory(
          "a memory limit needs a cgroup; name its parent with --cgroup");
    }
    if (const Status usable = CheckMemoryCgroup(cgroup_); !usable.ok()) {
      return SkipLowMemory(usable.message());
    }
    const DataShape shape = KilobyteShape();
    const uint64_t quarter =
        shape.keys * (shape.key_bytes + shape.value_bytes) / 4;
    const uint64_t limit = quarter - quarter % (1 << 20);
    if (limit < kMinLimitBytes) {
      return SkipLowMemory(
          Format("the limit would be less than {}; raise --keys",
                 FormatBytes(kMinLimitBytes)));
    }
    monitor_->Show("scan-low-memory");
    RETURN_IF_ERROR(StartOver(shape));
    const auto load = [&]() -> StatusOr<std::string> {
      RETURN_IF_ERROR(Load(spec_.batch));
      RETURN_IF_ERROR(Settle());
      return std::string();
    };
    RETURN_IF_ERROR(RunInChild(load, *monitor_).status());
    RETURN_IF_ERROR(SyncFiles(options_.directory, /*evict=*/true));
    const auto nanoseconds = RunWithMemoryLimit(
        cgroup_, limit, [&] { return ScanBriefly(limit / 4); }, *monitor_);
    if (nanoseconds.status().code() == Code::kDataLoss)
      return nanoseconds.status();
    // An engine that does not fit in the limit must not end the whole run.
    if (!nanoseconds.ok()) {
      return SkipLowMemory(
          Format("{}: {}", engine_, nanoseconds.status().message()));
    }
    runner_.Set("scan-low-memory", std::stod(*nanoseconds) / 1e9);
    runner_.Set("memory-limit", static_cast<double>(limit));
    return Status::Ok();
  }

  const std::string engine_;
  const WorkloadSpec& spec_;
  const std::string cgroup_;
  const std::string pool_;
  const uint64_t seed_;
  Monitor* const monitor_;

  StoreOptions options_;
  const SuiteRows rows_;
  RowRunner runner_;
  std::vector<std::string> notes_;
  bool written_by_device_ = true;
  std::unique_ptr<SuiteData> data_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<StoreReader> reader_;
  uint32_t paced_version_ = kFirstPacedVersion;
  // Buffers of Write.
  std::vector<std::string> batch_keys_;
  std::vector<Change> changes_;
};

}  // namespace

WorkloadSpec EmbeddedSuiteSpec() {
  WorkloadSpec spec{.name = "embedded",
                    .about = "the mean time of get, put, scan, create, reopen",
                    .batch = 100};
  spec.share(Operation::kUpdate) = 1;
  return spec;
}

bool IsSuite(const WorkloadSpec& spec) {
  const WorkloadSpec suite = EmbeddedSuiteSpec();
  return spec.name == suite.name && spec.about == suite.about;
}

std::string DescribeEmbeddedSuite(const WorkloadSpec& spec,
                                  const SuiteOptions& suite) {
  return Format(
      "{} keys of {}, values of {}, {}; batches of {}; means for each key or "
      "seek; only put-sync and create sync each write, and the other writes "
      "include Open and Close",
      FormatNumber(static_cast<double>(spec.keys)), FormatBytes(spec.key_bytes),
      FormatBytes(spec.value_bytes),
      suite.json_values ? "JSON"
                        : Format("{}% compressible",
                                 FormatNumber(spec.compressibility * 100)),
      spec.batch);
}

uint64_t SuiteSpaceNeeded(const WorkloadSpec& spec, const SuiteOptions& suite) {
  const SuiteRows rows(suite.rows);
  const uint64_t copies = rows.Wants("steady") ? 7 : 4;
  const uint64_t main =
      copies * spec.keys * (spec.key_bytes + spec.value_bytes);
  const bool large = rows.WantsAny({"disk-1kb", "1kb", "10kb", "low-memory"});
  return std::max(main, large ? KeysOver(spec, 2) * 3000 : 0) +
         2 * kReservedBytes;
}

StatusOr<Measurement> RunEmbeddedSuite(const std::string& engine,
                                       const StoreOptions& options,
                                       const WorkloadSpec& spec,
                                       const SuiteOptions& suite, uint64_t seed,
                                       Monitor* monitor) {
  StatusOr<Measurement> measurement =
      EmbeddedSuite(engine, options, spec, suite, seed, monitor).Run();
  RETURN_IF_ERROR(Env::Posix()->RemoveAll(options.directory));
  return measurement;
}

}  // namespace strata::bench
