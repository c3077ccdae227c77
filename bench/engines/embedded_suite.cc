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
#include "bench/engines/suite_counters.h"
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

constexpr uint64_t kQueueSteps = 25;  // between two compactions

// A part of the keys, or of a million. Only the main store grows beyond that.
uint64_t KeysOver(const WorkloadSpec& spec, uint64_t divisor) {
  return std::max<uint64_t>(std::min<uint64_t>(spec.keys, 1'000'000) / divisor,
                            1);
}

uint64_t SuitePoolBytes(const WorkloadSpec& spec) {
  const uint64_t used = spec.keys * std::max<uint64_t>(spec.value_bytes, 500);
  return std::clamp<uint64_t>(2 * used, 1 << 20, 64 << 20);
}

}  // namespace

// Works on one store at a time, which is closed between the stages.
class EmbeddedSuite {
 public:
  static SuiteTable Table();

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
        rows_(Table(), suite.rows),
        runner_(monitor) {}

  StatusOr<Measurement> Run() {
    for (const SuiteStage stage : rows_.Stages()) {
      stage_ = stage;
      RETURN_IF_ERROR(RunSteps(SuiteStep::kFill, SuiteStep::kClosed));
      RETURN_IF_ERROR(RunWarmSteps());
      RETURN_IF_ERROR(RunSteps(SuiteStep::kCold, SuiteStep::kCold));
    }
    Measurement result{.target = engine_,
                       .workload = spec_.name,
                       .metrics = rows_.Metrics(runner_),
                       .notes = notes_};
    if (!written_by_device_) LeaveWritesUnjudged(&result);
    return result;
  }

 private:
  using Work = std::function<Status()>;
  // Short names for the table.
  using S = EmbeddedSuite;
  using enum SuiteStage;
  using enum SuiteStep;

  static const SuiteRow kRows[];

  Status RunSteps(SuiteStep first, SuiteStep last) {
    for (const SuiteRow* row : rows_.ToRun(stage_, first, last)) {
      RETURN_IF_ERROR((this->*row->measure)(row->name));
    }
    return Status::Ok();
  }

  Status RunWarmSteps() {
    constexpr SuiteStep kFirst = SuiteStep::kWarm, kLast = SuiteStep::kWarmLast;
    if (rows_.ToRun(stage_, kFirst, kLast).empty()) return Status::Ok();
    const Work run = [&] { return RunSteps(kFirst, kLast); };
    if (stage_ == SuiteStage::kWithWriter) return WithWriter(run);
    const Work warm_up_and_run = [&] {
      RETURN_IF_ERROR(WarmUp());
      return run();
    };
    return stage_ == SuiteStage::kHistory ? WithHistoryReader(warm_up_and_run)
                                          : WithReader(warm_up_and_run);
  }

  DataShape ShapeOf(uint64_t keys) const {
    return {keys, spec_.key_bytes, spec_.value_bytes};
  }
  DataShape KilobyteShape() const {
    return {KeysOver(spec_, 2), spec_.key_bytes, 1000};
  }
  DataShape ShapeOfLoad() const {
    switch (stage_) {
      case SuiteStage::kLongKeys:
        return {.keys = KeysOver(spec_, 5),
                .key_bytes = 100,
                .value_bytes = spec_.value_bytes,
                .pod_names = true};
      case SuiteStage::k1kb:
        return KilobyteShape();
      case SuiteStage::k10kb:
        return {KeysOver(spec_, 50), spec_.key_bytes, 10'000};
      default:
        return ShapeOf(spec_.keys);
    }
  }
  SuiteReads Reads() const {
    std::optional<uint32_t> version = kLoadedVersion;
    if (stage_ == SuiteStage::kSteady) version = kSteadyVersion;
    if (stage_ == SuiteStage::kWithWriter) version.reset();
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
    return runner_.Run({.name = row,
                        .passes = 5,
                        .prepare = prepare_and_trim,
                        .pass = Timed(1, work)});
  }

  // Times `work` with Open and Close, and counts the bytes that they write.
  Status TimeWrites(const std::string& row, uint64_t puts, const Work& work) {
    // The store's own directory may not exist yet.
    const std::string parent = DirName(options_.directory);
    const WrittenBytes before = CountWrittenBytes(parent);
    written_by_device_ = before.of_device;
    RETURN_IF_ERROR(Time(row, puts, [&] { return WithStore(work); }));
    const uint64_t written = CountWrittenBytes(parent).bytes - before.bytes;
    written_per_put_ = static_cast<double>(written) / puts;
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

  uint64_t Gets() const {
    return KeysOver(spec_, stage_ == SuiteStage::kMain ? 2 : 10);
  }

  // Verifies the whole store, which also fills the caches.
  Status WarmUp() {
    monitor_->Show("verifying");
    malloc_trim(0);  // free memory that the scan reuses would hide its growth
    ASSIGN_OR_RETURN(scan_growth_bytes_,
                     Reads().Verify(reader_.get(), 0, data_->keys()));
    return Reads()
        .Lookups({.calls = Gets(), .seed = seed_ + 1}, reader_.get())
        .status();
  }

  // Like WithReader, while another thread overwrites keys.
  Status WithWriter(const Work& work) {
    return WithReader([&] {
      const SuiteReads reads = Reads();
      Status written;
      std::jthread writer([&](const std::stop_token& stop) {
        written = WritePaced(UINT64_MAX, stop);
      });
      // Warm up, for long enough that the writer's flushes have begun.
      RETURN_IF_ERROR(reads.Scan(reader_.get(), /*reverse=*/false).status());
      RETURN_IF_ERROR(reads.Lookups({.calls = Gets()}, reader_.get()).status());
      RETURN_IF_ERROR(work());
      writer.request_stop();
      writer.join();
      return written;
    });
  }

  // Writes each key of a new store twice, and runs `work` with a reader of the
  // first versions, if the engine has one.
  Status WithHistoryReader(const Work& work) {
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
      return work();
    });
  }

  Status TimeLookups(const std::string& row, LookupOptions options,
                     StoreReader* second = nullptr) {
    // Other keys for each row, which an earlier row has not left in the CPU's
    // cache.
    options.seed = seed_ + std::hash<std::string>()(row);
    const TimedPass pass = [&] {
      return Reads().Lookups(options, reader_.get(), second);
    };
    return runner_.Run({.name = row, .pass = pass});
  }

  Status TimeScan(const std::string& row, bool reverse) {
    const TimedPass pass = [&] { return Reads().Scan(reader_.get(), reverse); };
    return runner_.Run({.name = row, .pass = pass});
  }

  Status Get(const std::string& row) {
    return TimeLookups(row, {.calls = Gets()});
  }
  Status GetHot(const std::string& row) {
    return TimeLookups(row, {.calls = Gets(), .distinct_keys = 1000});
  }
  Status GetMissing(const std::string& row) {
    return TimeLookups(row, {.calls = Gets(), .missing = true});
  }
  Status Seek(const std::string& row) {
    return TimeLookups(row, {.calls = (Gets() + 9) / 10, .rows = 10});
  }
  Status Scan(const std::string& row) {
    return TimeScan(row, /*reverse=*/false);
  }
  Status ScanReverse(const std::string& row) {
    return TimeScan(row, /*reverse=*/true);
  }

  Status GetInTwoThreads(const std::string& row) {
    // Each reader of SQLite has its own cache to fill.
    ASSIGN_OR_RETURN(const auto second, store_->NewReader());
    RETURN_IF_ERROR(
        Reads().Lookups({.calls = Gets() / 5 + 1}, second.get()).status());
    return TimeLookups(row, {.calls = (Gets() + 1) / 2}, second.get());
  }

  Status ScanCold(const std::string& row) {
    RETURN_IF_ERROR(SyncFiles(options_.directory, /*evict=*/true));
    ValueDigest digest;
    const Work scan = [&] {
      return reader_->Digest("", /*reverse=*/false, UINT64_MAX, &digest);
    };
    RETURN_IF_ERROR(Time(row, data_->keys(), [&] { return WithReader(scan); }));
    return Reads().CheckDigest(digest, 0, data_->keys());
  }

  Status Skip(const std::string& row, const std::string& reason) {
    notes_.push_back(Format("{} was skipped: {}.", row, reason));
    return Status::Ok();
  }

  Status Record(const std::string& row, double bytes) {
    runner_.Set(row, bytes);
    return Status::Ok();
  }
  Status Disk(const std::string& row) { return Record(row, DiskBytes()); }
  Status DiskPerKey(const std::string& row) {
    return Record(row, DiskBytes() / data_->keys());
  }
  Status ScanMemory(const std::string& row) {
    return Record(row, static_cast<double>(scan_growth_bytes_));
  }
  Status Written(const std::string& row) {
    if (written_per_put_ > 0) return Record(row, written_per_put_);
    return Skip(row, "Linux counts no writes in --dir");
  }

  Status Create(const std::string& row) {
    return TimeMedian(
        row, [&] { return StartOver(ShapeOf(1), /*sync=*/true); },
        [&] { return Load(1); });
  }

  Status Reopen(const std::string& row) {
    const Work get = [&] {
      return Reads().Lookups({}, reader_.get()).status();
    };
    return TimeMedian(row, nullptr, [&] { return WithReader(get); });
  }

  Status PutSynced(const std::string& row) {
    const uint64_t puts = std::min<uint64_t>(spec_.keys, 2000);
    RETURN_IF_ERROR(StartOver(ShapeOf(puts), /*sync=*/true));
    const Work put = [&] { return Write(0, puts, 1); };
    return WithStore([&] { return Time(row, puts, put); });
  }

  Status PutSingly(const std::string& row) {
    RETURN_IF_ERROR(StartOver(ShapeOf(KeysOver(spec_, 1))));
    return Time(row, data_->keys(), [&] { return Load(1); });
  }

  Status PutBatches(const std::string& row) {
    RETURN_IF_ERROR(StartOver(ShapeOfLoad()));
    RETURN_IF_ERROR(
        Time(row, data_->keys(), [&] { return Load(spec_.batch); }));
    return Settle();
  }

  Status LoadSorted(const std::string& row) {
    DataShape shape = ShapeOf(spec_.keys);
    shape.shuffled = false;
    RETURN_IF_ERROR(StartOver(shape));
    std::string key;
    const SortedPuts put_at = [&](uint64_t at) {
      data_->MakeKey(at, &key);
      return Change{.key = key, .value = data_->ValueAt(at, kLoadedVersion)};
    };
    const Work load = [&] { return store_->LoadSorted(shape.keys, put_at); };
    RETURN_IF_ERROR(Time(row, shape.keys, [&] { return WithStore(load); }));
    return WithReader(
        [&] { return Reads().Verify(reader_.get(), 0, shape.keys).status(); });
  }

  // Increments one counter, or transfers between accounts: on one thread
  // without syncs, or on eight with a sync for each commit.
  template <bool kTransfers, bool kDurable>
  Status Count(const std::string& row) {
    const uint64_t commits = KeysOver(spec_, kDurable ? 250 : 5);
    const SuiteCounters counters(kTransfers ? KeysOver(spec_, 10) + 1 : 1,
                                 commits, seed_);
    RETURN_IF_ERROR(StartOver({.value_bytes = 8}, kDurable));
    RETURN_IF_ERROR(WithStore([&] { return counters.Fill(store_.get()); }));
    const Work run = [&] {
      return counters.Run(store_.get(), kDurable ? 8 : 1, *monitor_);
    };
    const Status timed = WithStore([&] { return Time(row, commits, run); });
    if (timed.code() == Code::kUnimplemented) {
      return Skip(row, Format("{} is opened without transactions", engine_));
    }
    RETURN_IF_ERROR(timed);
    return WithReader([&] { return counters.Verify(reader_.get()); });
  }

  // The pace sets the elapsed time, so the row is the CPU time, which the
  // runner records as "NAME-cpu".
  Status PutPaced(const std::string& row) {
    const uint64_t puts = KeysOver(spec_, 5);
    return TimeWrites(row.substr(0, row.rfind("-cpu")), puts,
                      [&] { return WritePaced(puts); });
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

  Status PutTwice(const std::string& row) {
    // In the order of the load, a compaction would free only whole pages.
    auto first = std::make_unique<SuiteData>(data_->shape(), pool_, ~seed_);
    auto second =
        std::make_unique<SuiteData>(data_->shape(), pool_, ~seed_ - 1);
    const Work overwrite = [&] {
      RETURN_IF_ERROR(OverwriteAll(std::move(first), kSteadyVersion - 1));
      return OverwriteAll(std::move(second), kSteadyVersion);
    };
    RETURN_IF_ERROR(TimeWrites(row, 2 * spec_.keys, overwrite));
    return Settle();
  }

  // Reads the first `count` keys of the store, which must start at `position`.
  Status ReadQueueHead(uint64_t position, uint64_t count) {
    ValueDigest digest;
    RETURN_IF_ERROR(reader_->Digest("", /*reverse=*/false, count, &digest));
    return Reads().CheckDigest(digest, position, count);
  }

  uint64_t QueueDepth() const { return KeysOver(spec_, 1000); }

  // Each step appends `depth` items, and reads and deletes the oldest `depth`.
  // Smaller steps would take minutes on an LSM tree, which finds the head by
  // skipping every deleted key.
  Status TimeQueueQuarter(const std::string& row) {
    const uint64_t depth = QueueDepth();
    const Work quarter = [&] {
      uint64_t& head = queue_head_;
      for (uint64_t step = 0; step < kQueueSteps; ++step, head += depth) {
        RETURN_IF_ERROR(Write(head + depth, head + 2 * depth, spec_.batch));
        RETURN_IF_ERROR(ReadQueueHead(head, depth));
        RETURN_IF_ERROR(Write(head, head + depth, spec_.batch, std::nullopt));
      }
      return store_->DiscardHistory(/*wait=*/true);
    };
    return Time(row, kQueueSteps * depth, [&] { return WithReader(quarter); });
  }

  Status StartQueue(const std::string& row) {
    const uint64_t depth = QueueDepth();
    RETURN_IF_ERROR(StartOver({.keys = (4 * kQueueSteps + 1) * depth,
                               .value_bytes = spec_.value_bytes,
                               .shuffled = false}));
    RETURN_IF_ERROR(WithStore([&] { return Write(0, depth, spec_.batch); }));
    return TimeQueueQuarter(row);
  }

  Status FinishQueue(const std::string& row) {
    RETURN_IF_ERROR(TimeQueueQuarter("queue-second"));
    RETURN_IF_ERROR(TimeQueueQuarter("queue-third"));
    return TimeQueueQuarter(row);
  }

  Status PeekQueue(const std::string& row) {
    const Work peek = [&] { return ReadQueueHead(queue_head_, 1); };
    return WithReader([&] { return TimeMedian(row, nullptr, peek); });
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

  Status ScanInLowMemory(const std::string& row) {
    constexpr uint64_t kMinLimitBytes = 16 << 20;
    if (cgroup_.empty()) {
      return Skip(
          row, "a memory limit needs a cgroup; name its parent with --cgroup");
    }
    if (const Status usable = CheckMemoryCgroup(cgroup_); !usable.ok()) {
      return Skip(row, usable.message());
    }
    const DataShape shape = KilobyteShape();
    const uint64_t quarter =
        shape.keys * (shape.key_bytes + shape.value_bytes) / 4;
    const uint64_t limit = quarter - quarter % (1 << 20);
    if (limit < kMinLimitBytes) {
      return Skip(row, Format("the limit would be less than {}; raise --keys",
                              FormatBytes(kMinLimitBytes)));
    }
    monitor_->Show(row);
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
      return Skip(row,
                  Format("{}: {}", engine_, nanoseconds.status().message()));
    }
    runner_.Set(row, std::stod(*nanoseconds) / 1e9);
    memory_limit_bytes_ = limit;
    return Status::Ok();
  }

  Status MemoryLimit(const std::string& row) {
    if (memory_limit_bytes_ == 0) return Status::Ok();  // the scan was skipped
    return Record(row, static_cast<double>(memory_limit_bytes_));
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
  SuiteStage stage_ = SuiteStage::kLowMemory;
  std::vector<std::string> notes_;
  bool written_by_device_ = true;
  std::unique_ptr<SuiteData> data_;
  std::unique_ptr<Store> store_;
  std::unique_ptr<StoreReader> reader_;
  uint32_t paced_version_ = kFirstPacedVersion;
  uint64_t queue_head_ = 0;
  // Figures that a stage measures in passing, and that later rows report.
  double written_per_put_ = 0;
  uint64_t scan_growth_bytes_ = 0;
  uint64_t memory_limit_bytes_ = 0;
  // Buffers of Write.
  std::vector<std::string> batch_keys_;
  std::vector<Change> changes_;
};

const SuiteRow EmbeddedSuite::kRows[] = {
    {"basic", "get", kMain, kWarm, &S::Get},
    {"basic", "get-2-threads", kMain, kWarmLast, &S::GetInTwoThreads},
    {"basic", "get-hot", kMain, kWarmLater, &S::GetHot},
    {"basic", "get-missing", kMain, kWarmLater, &S::GetMissing},
    {"basic", "seek", kMain, kWarm, &S::Seek},
    {"basic", "scan", kMain, kWarm, &S::Scan},
    {"basic", "scan-reverse", kMain, kWarm, &S::ScanReverse},
    {"basic", "scan-cold", kMain, kCold, &S::ScanCold},
    {"basic", "scan-memory", kMain, kWarm, &S::ScanMemory, "MiB"},
    {"basic", "put", kSinglePuts, kFill, &S::PutSingly},
    {"basic", "put-batch", kMain, kFill, &S::PutBatches},
    {"basic", "put-sync", kSyncedPuts, kFill, &S::PutSynced},
    {"basic", "overwrite-cpu", kOverwritten, kFill, &S::PutPaced},
    {"basic", "overwrite-written", kOverwritten, kFilled, &S::Written, "bytes"},
    {"basic", "create", kCreated, kFill, &S::Create, "ms"},
    {"basic", "reopen", kMain, kClosed, &S::Reopen, "ms"},
    {"basic", "disk", kMain, kFilled, &S::DiskPerKey, "bytes"},
    {"basic", "disk-1kb", k1kb, kFilled, &S::DiskPerKey, "bytes"},
    {"steady", "put-steady", kSteady, kFill, &S::PutTwice},
    {"steady", "written-steady", kSteady, kFilled, &S::Written, "bytes"},
    {"steady", "disk-steady", kSteady, kFilled, &S::DiskPerKey, "bytes"},
    {"steady", "get-steady", kSteady, kWarm, &S::Get},
    {"steady", "seek-steady", kSteady, kWarm, &S::Seek},
    {"steady", "scan-steady", kSteady, kWarm, &S::Scan},
    {"long-keys", "put-long-keys", kLongKeys, kFill, &S::PutBatches},
    {"long-keys", "get-long-keys", kLongKeys, kWarm, &S::Get},
    {"long-keys", "seek-long-keys", kLongKeys, kWarm, &S::Seek},
    {"long-keys", "scan-long-keys", kLongKeys, kWarm, &S::Scan},
    {"long-keys", "disk-long-keys", kLongKeys, kFilled, &S::DiskPerKey,
     "bytes"},
    {"1kb", "put-1kb", k1kb, kFill, &S::PutBatches},
    {"1kb", "get-1kb", k1kb, kWarm, &S::Get},
    {"1kb", "seek-1kb", k1kb, kWarm, &S::Seek},
    {"1kb", "scan-1kb", k1kb, kWarm, &S::Scan},
    {"1kb", "scan-cold-1kb", k1kb, kCold, &S::ScanCold},
    {"10kb", "put-10kb", k10kb, kFill, &S::PutBatches},
    {"10kb", "get-10kb", k10kb, kWarm, &S::Get},
    {"10kb", "seek-10kb", k10kb, kWarm, &S::Seek},
    {"10kb", "scan-10kb", k10kb, kWarm, &S::Scan},
    {"10kb", "scan-cold-10kb", k10kb, kCold, &S::ScanCold},
    {"10kb", "disk-10kb", k10kb, kFilled, &S::DiskPerKey, "bytes"},
    {"history", "get-history", kHistory, kWarm, &S::Get},
    {"history", "seek-history", kHistory, kWarm, &S::Seek},
    {"history", "scan-history", kHistory, kWarm, &S::Scan},
    {"writer", "get-writer", kWithWriter, kWarm, &S::Get},
    {"writer", "seek-writer", kWithWriter, kWarm, &S::Seek},
    {"writer", "scan-writer", kWithWriter, kWarm, &S::Scan},
    {"queue", "queue-early", kEarlyQueue, kFill, &S::StartQueue},
    {"queue", "queue-late", kLateQueue, kFill, &S::FinishQueue},
    {"queue", "queue-head", kLateQueue, kClosed, &S::PeekQueue},
    {"queue", "queue-disk-early", kEarlyQueue, kFilled, &S::Disk, "MiB"},
    {"queue", "queue-disk-late", kLateQueue, kFilled, &S::Disk, "MiB"},
    {"transactions", "increment", kOwnStores, kClosed, &S::Count<false, false>},
    {"transactions", "increment-sync-8", kOwnStores, kClosed,
     &S::Count<false, true>},
    {"transactions", "transfer", kOwnStores, kClosed, &S::Count<true, false>},
    {"transactions", "transfer-sync-8", kOwnStores, kClosed,
     &S::Count<true, true>},
    {"sorted", "load-sorted", kOwnStores, kClosed, &S::LoadSorted},
    {"low-memory", "scan-low-memory", kLowMemory, kFill, &S::ScanInLowMemory},
    {"low-memory", "memory-limit", kLowMemory, kFilled, &S::MemoryLimit, "MiB"},
};

SuiteTable EmbeddedSuite::Table() { return kRows; }

SuiteTable EmbeddedSuiteTable() { return EmbeddedSuite::Table(); }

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
      "seek; only create and the -sync rows sync each write, and the other "
      "puts include Open and Close",
      FormatNumber(static_cast<double>(spec.keys)), FormatBytes(spec.key_bytes),
      FormatBytes(spec.value_bytes),
      suite.json_values ? "JSON"
                        : Format("{}% compressible",
                                 FormatNumber(spec.compressibility * 100)),
      spec.batch);
}

uint64_t SuiteSpaceNeeded(const WorkloadSpec& spec, const SuiteOptions& suite) {
  const SuiteRows rows(EmbeddedSuiteTable(), suite.rows);
  const uint64_t copies = rows.Needs(SuiteStage::kSteady) ? 7 : 4;
  const uint64_t main =
      copies * spec.keys * (spec.key_bytes + spec.value_bytes);
  const bool large = rows.Needs(SuiteStage::k1kb) ||
                     rows.Needs(SuiteStage::k10kb) ||
                     rows.Needs(SuiteStage::kLowMemory);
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
