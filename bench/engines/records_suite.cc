#include "bench/engines/records_suite.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <numeric>
#include <optional>
#include <span>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/random.h"
#include "base/strings.h"
#include "base/text.h"
#include "bench/engines/engines.h"
#include "bench/engines/low_memory_suite.h"
#include "bench/engines/records_access.h"
#include "bench/engines/records_floors.h"
#include "bench/engines/records_reads.h"
#include "bench/engines/suite_reads.h"
#include "bench/measure/process_stat.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {
namespace {

class RecordsSuite;

// When a row runs. The steps run in this order, and the rows of one step in the
// order of the table.
enum class RecordsStep {
  kLoad,      // runs even if it is not selected
  kRepeated,  // early, because it also brings the files into the page cache
  kReopen,
  kFirst,
  kEvicted,
  kFromDisk,
  kEdit,
  kOld,
  kOwnFiles,  // the loaded store is no longer needed
};

struct RecordsRow {
  ListedRow listed;
  RecordsStep step;
  // Records the result under the name that it is given. Null if the row that
  // this one needs records it.
  Status (RecordsSuite::*measure)(const std::string& row);
  std::array<std::string_view, 3> needs = {};  // rows that must run before it
};

// With less, an engine's fixed costs outweigh those of the records.
constexpr uint64_t kFewRecordsBytes = 8 << 20;
constexpr uint64_t kEditPasses = 3, kCompactionsPerPass = 4;
constexpr uint64_t kMaxJobs = 50'000, kWaitingJobs = 1000;
constexpr uint64_t kMaxSyncedPutsPerWriter = 1000;

class RecordsSuite {
 public:
  // In the order of the report, which ranks the engines by the first.
  static std::span<const RecordsRow> Table();

  explicit RecordsSuite(const RecordsRound& round)
      : round_(round),
        monitor_(round.monitor),
        options_(round.options),
        order_(round.records->all.size()),
        random_(round.seed),
        runner_(round.monitor),
        reads_(round, &runner_) {
    std::iota(order_.begin(), order_.end(), 0);
  }

  StatusOr<Measurement> Run() {
    Shuffle();
    // An engine's threads can outlive its store, so this process opens none
    // until its last fork.
    RETURN_IF_ERROR(runner_.SetInChild([this] { return RunStep(kLoad); }));
    RETURN_IF_ERROR(
        reads_.WithWarmReader([this] { return RunStep(kRepeated); }));
    for (const RecordsStep step : {kReopen, kFirst, kEvicted, kFromDisk}) {
      RETURN_IF_ERROR(RunStep(step));
    }
    RETURN_IF_ERROR(RunVersionSteps());
    RETURN_IF_ERROR(RunStep(kOwnFiles));
    if (round_.records->bytes() < kFewRecordsBytes) {
      notes_.emplace_back(
          "With so little data, load, edit and the rows of bytes mostly show "
          "what it costs to open a store.");
    }
    std::vector<ListedRow> listed;
    for (const RecordsRow& row : Table()) listed.push_back(row.listed);
    Measurement result{.target = round_.engine,
                       .workload = "embedded",
                       .metrics = runner_.ListedMetrics(listed),
                       .notes = notes_};
    const auto read_nothing = [](const Metric& row) {
      return row.name.ends_with("-disk-bytes") && row.value == 0;
    };
    if (std::ranges::any_of(result.metrics, read_nothing)) {
      result.notes.emplace_back(
          "Linux counted no reads from a disk; --dir may be in memory.");
    }
    std::erase_if(result.metrics,
                  [this](const Metric& row) { return !Wants(row.name); });
    if (!DeviceWrittenBytes(options_.directory, /*sync=*/false)) {
      LeaveWritesUnjudged(&result);
    }
    return result;
  }

 private:
  using Work = std::function<Status()>;
  // Short names for the table.
  using S = RecordsSuite;
  using R = RecordsReads;
  using enum RecordsStep;

  static const RecordsRow kRows[];

  bool Wants(const std::string& row) const { return round_.Wants(row); }
  bool Runs(const RecordsRow& row) const {
    const auto needs_it = [&](const RecordsRow& other) {
      return std::ranges::contains(other.needs,
                                   std::string_view(row.listed.name)) &&
             Runs(other);
    };
    return row.step == kLoad || Wants(row.listed.name) ||
           std::ranges::any_of(Table(), needs_it);
  }
  bool HasRows(RecordsStep step) const {
    return std::ranges::any_of(Table(), [&](const RecordsRow& row) {
      return row.step == step && Runs(row);
    });
  }

  Status RunStep(RecordsStep step) {
    for (const RecordsRow& row : Table()) {
      if (row.step != step || row.measure == nullptr || !Runs(row)) continue;
      RETURN_IF_ERROR((this->*row.measure)(row.listed.name));
    }
    return Status::Ok();
  }

  template <Status (RecordsReads::*kMeasure)(const std::string&)>
  Status Read(const std::string& row) {
    return (reads_.*kMeasure)(row);
  }

  const DataRecord& RecordAt(uint64_t position) const {
    return round_.records->all[order_[position % order_.size()]];
  }

  Status WithStore(const Work& work) {
    RETURN_IF_ERROR(monitor_->CheckInterrupt());
    ASSIGN_OR_RETURN(store_, OpenStore(round_.engine, options_));
    Status status = work();
    store_.reset();
    return status;
  }

  Status WithEmptyStore(const Work& work) {
    RETURN_IF_ERROR(Env::Posix()->RemoveAll(options_.directory));
    return WithStore(work);
  }

  Status Time(const std::string& row, uint64_t operations, const Work& work) {
    return runner_.Run({.name = row, .pass = Timed(operations, work)});
  }

  void Shuffle() {
    for (size_t left = order_.size(); left > 1; --left) {
      std::swap(order_[left - 1], order_[random_.Below(left)]);
    }
  }

  Status Settle() { return SettleStore(round_.engine, options_, *monitor_); }

  void AddPerByte(const std::string& row, double bytes) {
    runner_.Set(row, bytes / static_cast<double>(round_.records->bytes()));
  }

  Status Load() {
    BatchLoader loader(store_.get(), monitor_);
    for (const size_t number : order_) {
      const auto& [key, value] = round_.records->all[number];
      RETURN_IF_ERROR(loader.Put(key, value, number == order_.back()));
    }
    return Status::Ok();
  }

  Status MeasureLoad(const std::string& row) {
    RETURN_IF_ERROR(Time(row, order_.size(), [this] {
      return WithStore([this] { return Load(); });
    }));
    return Settle();
  }

  Status DiskPerByte(const std::string& row) {
    AddPerByte(row, AllocatedBytes(options_.directory));
    return Status::Ok();
  }

  Status VerifyStore() {
    monitor_->Show("verifying");
    return WithStore([this] {
      ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
      return VerifyRecords(edited_, reader.get());
    });
  }

  // The rows that write new versions of the loaded records.
  Status RunVersionSteps() {
    if (!HasRows(kEdit) && !HasRows(kOld)) return Status::Ok();
    edited_ = *round_.records;
    RETURN_IF_ERROR(VerifyStore());  // refills the page cache
    if (HasRows(kEdit)) {
      RETURN_IF_ERROR(RunStep(kEdit));
      RETURN_IF_ERROR(VerifyStore());
    }
    if (!HasRows(kOld)) return Status::Ok();
    return WithStore([this] { return RunStep(kOld); });
  }

  // Adds `step` to one byte of each record, and writes it.
  Status EditAll(int step, bool compacts) {
    const size_t period = order_.size() / kCompactionsPerPass + 1;
    size_t done = 0;
    for (const size_t number : order_) {
      auto& [key, value] = edited_.all[number];
      char& edited = value[value.size() / 2];
      edited = static_cast<char>(edited + step);
      const Change change{.key = key, .value = value};
      RETURN_IF_ERROR(store_->Write({&change, 1}));
      if (++done % period != 0 && done != order_.size()) continue;
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      if (compacts) RETURN_IF_ERROR(store_->DiscardHistory(/*wait=*/false));
    }
    return Status::Ok();
  }

  Status MeasureEdits(const std::string& row) {
    const uint64_t before = CountWrittenBytes(options_.directory).bytes;
    RETURN_IF_ERROR(Time(row, kEditPasses * order_.size(), [this] {
      return WithStore([this] {
        for (uint64_t pass = 0; pass < kEditPasses; ++pass) {
          Shuffle();
          RETURN_IF_ERROR(EditAll(1, round_.compacts));
        }
        return Status::Ok();
      });
    }));
    RETURN_IF_ERROR(Settle());
    written_bytes_ = WrittenSince(before) / kEditPasses;
    return Status::Ok();
  }

  double WrittenSince(uint64_t before) const {
    return static_cast<double>(CountWrittenBytes(options_.directory).bytes -
                               before);
  }
  Status Written(const std::string& row) {
    if (written_bytes_ > 0) runner_.Set(row, written_bytes_);
    return Status::Ok();
  }
  Status WrittenPerByte(const std::string& row) {
    if (written_bytes_ > 0) AddPerByte(row, written_bytes_);
    return Status::Ok();
  }

  // Measures what a short-lived program pays to open the store with a cold
  // cache, put one key, and close the store. It runs after the records have
  // been rewritten, so that the time includes the cost of tracking the free
  // space that those edits have left.
  Status MeasureShortRuns(const std::string& row) {
    constexpr size_t kRuns = 10;
    const uint64_t before = CountWrittenBytes(options_.directory).bytes;
    size_t runs = 0;
    Change change;
    const Work prepare = [&] {
      const DataRecord& record = edited_.all[runs++ % order_.size()];
      change = {.key = record.key, .value = record.value};
      return SyncFiles(options_.directory, /*evict=*/true);
    };
    const Work put = [&] {
      return WithStore([&] { return store_->Write({&change, 1}); });
    };
    RETURN_IF_ERROR(runner_.Run({.name = row,
                                 .passes = kRuns,
                                 .prepare = prepare,
                                 .pass = Timed(1, put)}));
    written_bytes_ = WrittenSince(before) / kRuns;
    return Status::Ok();
  }

  // Leaves the store one edit ahead of edited_.
  Status MeasureOldReads(const std::string& row) {
    const std::unique_ptr<StoreReader> old = store_->NewHistoryReader();
    if (old == nullptr) return Status::Ok();
    monitor_->Show(row);
    RETURN_IF_ERROR(EditAll(1, /*compacts=*/false));
    for (auto& [key, value] : edited_.all) --value[value.size() / 2];
    RETURN_IF_ERROR(AwaitQuiet(options_.directory, *monitor_).status());
    RETURN_IF_ERROR(VerifyRecords(edited_, old.get()));
    RecordsRound of_edited = round_;
    of_edited.records = &edited_;
    ASSIGN_OR_RETURN(const double seconds,
                     TimeRepeatedGets(of_edited, old.get()));
    runner_.Set(row, seconds);
    return Status::Ok();
  }

  Status MeasureQueue(const std::string& row) {
    return WithEmptyStore([&] { return TimeQueue(row); });
  }

  Status TimeQueue(const std::string& row) {
    ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
    const uint64_t jobs = std::min<uint64_t>(kMaxJobs, order_.size());
    const uint64_t waiting = std::min(kWaitingJobs, jobs);
    const auto write = [this](uint64_t job, bool erase) {
      const std::string key = JobKey(job);
      const Change change{
          .erase = erase,
          .key = key,
          .value = erase ? std::string_view() : RecordAt(job).value};
      return store_->Write({&change, 1});
    };
    for (uint64_t job = 0; job < waiting; ++job) {
      RETURN_IF_ERROR(write(job, /*erase=*/false));
    }
    ValueSink sink;
    RETURN_IF_ERROR(Time(row, jobs, [&] {
      for (uint64_t job = 0; job < jobs; ++job) {
        RETURN_IF_ERROR(write(job + waiting, /*erase=*/false));
        RETURN_IF_ERROR(sink.AddRange(reader.get(), JobKey(job), 1));
        RETURN_IF_ERROR(write(job, /*erase=*/true));
      }
      return Status::Ok();
    }));
    ValueDigest taken;
    for (uint64_t job = 0; job < jobs; ++job) {
      taken.Add(RecordAt(job).value);
    }
    return sink.Expect(taken);
  }

  static std::string JobKey(uint64_t job) {
    return "/jobs/" + std::to_string(1'000'000'000 + job);
  }

  // Puts the records at the positions that it takes from `next`, at least one.
  Status PutUntil(Clock::time_point deadline, uint64_t end,
                  std::atomic<uint64_t>* next) {
    do {
      const DataRecord& record = RecordAt(next->fetch_add(1));
      const Change change{.key = record.key, .value = record.value};
      RETURN_IF_ERROR(store_->Write({&change, 1}));
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
    } while (*next < end && Clock::now() < deadline);
    return Status::Ok();
  }

  template <uint64_t kWriters>
  Status SyncedPuts(const std::string& row) {
    return TimeSyncedPuts(row, kWriters);
  }

  Status TimeSyncedPuts(const std::string& row, uint64_t writers) {
    options_.sync = true;
    monitor_->Show(row);
    const auto end =
        std::min<uint64_t>(writers * kMaxSyncedPutsPerWriter, order_.size());
    return WithEmptyStore([&] {
      std::atomic<uint64_t> next = 0;
      // Not timed: this sync also waits for the removal of the last store.
      RETURN_IF_ERROR(PutUntil(Clock::now(), 1, &next));
      std::vector<Status> results(writers);
      std::vector<std::jthread> threads(writers);
      const Clock::time_point deadline = Clock::now() + round_.row_limit;
      const CostMeter meter;
      for (uint64_t i = 0; i < writers; ++i) {
        threads[i] = std::jthread(
            [&, i] { results[i] = PutUntil(deadline, end, &next); });
      }
      threads.clear();
      runner_.Set(row, meter.Per(next - 1).seconds);
      for (const Status& result : results) RETURN_IF_ERROR(result);
      return Status::Ok();
    });
  }

  // Each floor is in the column of the engine that it limits.
  Status MeasureReadFloor(const std::string& row) {
    if (round_.engine != "strata") return Status::Ok();
    const StoredRecords records(round_.records);
    const std::string path = JoinPath(options_.directory, "floor");
    RETURN_IF_ERROR(WriteBareRecords(records, path));
    ASSIGN_OR_RETURN(const double seconds,
                     FirstReadFloor(records, path, round_.seed));
    runner_.Set(row, seconds);
    return Status::Ok();
  }

  Status MeasureZstdFloor(const std::string& row) {
    if (round_.engine != "strata-zstd") return Status::Ok();
    const StoredRecords records(round_.records);
    ASSIGN_OR_RETURN(const double seconds,
                     DecompressionFloor(records, round_.seed));
    runner_.Set(row, seconds);
    return Status::Ok();
  }

  const RecordsRound& round_;
  Monitor* const monitor_;
  StoreOptions options_;
  Records edited_;             // a copy, for the rows that change the records
  std::vector<size_t> order_;  // a permutation of the records
  Random random_;
  std::unique_ptr<Store> store_;
  RowRunner runner_;
  RecordsReads reads_;
  // What the last row has written, for the row that reports it.
  double written_bytes_ = 0;
  std::vector<std::string> notes_;
};

const RecordsRow RecordsSuite::kRows[] = {
    {{"get"}, kRepeated, &S::Read<&R::Repeated>},
    {{"seek"}, kRepeated, &S::Read<&R::Repeated>},
    {{"scan"}, kRepeated, &S::Read<&R::Repeated>},
    {{"get-many"}, kRepeated, &S::Read<&R::Repeated>},
    {{"load"}, kLoad, &S::MeasureLoad},
    {{"edit"}, kEdit, &S::MeasureEdits},
    {{"queue"}, kOwnFiles, &S::MeasureQueue},
    {{"get-old"}, kOld, &S::MeasureOldReads},
    {{"written", "bytes/byte"}, kEdit, &S::WrittenPerByte, {"edit"}},
    {{"disk", "bytes/byte"}, kLoad, &S::DiskPerByte},
    {{"disk-edited", "bytes/byte"}, kEdit, &S::DiskPerByte, {"edit"}},
    {{"get-first"}, kFirst, &S::Read<&R::First>},
    {{"seek-first"}, kFirst, &S::Read<&R::First>},
    {{"scan-first"}, kFirst, &S::Read<&R::First>},
    {{"get-read-only"}, kFirst, &S::Read<&R::ReadOnly>},
    {{"seek-read-only"}, kFirst, &S::Read<&R::ReadOnly>},
    {{"scan-read-only"}, kFirst, &S::Read<&R::ReadOnly>},
    {{"get-shared"}, kFirst, &S::Read<&R::Shared>},
    {{"seek-shared"}, kFirst, &S::Read<&R::Shared>},
    {{"scan-shared"}, kFirst, &S::Read<&R::Shared>},
    {{"get-disk"}, kFromDisk, &S::Read<&R::FromDisk>},
    {{"get-many-disk"}, kFromDisk, &S::Read<&R::FromDisk>},
    {{"seek-disk"}, kFromDisk, &S::Read<&R::FromDisk>},
    {{"range-disk"}, kFromDisk, &S::Read<&R::FromDisk>},
    {{"scan-disk"}, kFromDisk, &S::Read<&R::FromDisk>},
    {{"get-disk-bytes", "KiB"}, kFromDisk, nullptr, {"get-disk"}},
    {{"seek-disk-bytes", "KiB"}, kFromDisk, nullptr, {"seek-disk"}},
    {{"range-disk-bytes", "KiB"}, kFromDisk, nullptr, {"range-disk"}},
    {{"scan-disk-bytes", "KiB"}, kFromDisk, nullptr, {"scan-disk"}},
    {{"get-evicted"}, kEvicted, &S::Read<&R::Evicted>},
    {{"reopen", "ms"}, kReopen, &S::Read<&R::Reopen>},
    {{"open-disk", "ms"}, kEvicted, &S::Read<&R::OpenFromDisk>},
    {{"open-put", "ms"}, kEdit, &S::MeasureShortRuns, {"edit"}},
    {{"open-put-written", "KiB"}, kEdit, &S::Written, {"open-put"}},
    {{"memory", "MiB"},
     kRepeated,
     &S::Read<&R::Memory>,
     {"get", "seek", "scan"}},
    {{"put-sync"}, kOwnFiles, &S::SyncedPuts<1>},
    {{"put-sync-8"}, kOwnFiles, &S::SyncedPuts<8>},
    {{"read-floor", "µs", Better::kNeither}, kOwnFiles, &S::MeasureReadFloor},
    {{"zstd-floor", "µs", Better::kNeither}, kOwnFiles, &S::MeasureZstdFloor},
};

std::span<const RecordsRow> RecordsSuite::Table() { return kRows; }

}  // namespace

Status ValidateRecordsRows(const std::vector<std::string>& rows) {
  std::vector<std::string> known;
  for (const RecordsRow& row : RecordsSuite::Table()) {
    known.emplace_back(row.listed.name);
  }
  known.insert(known.end(), {"all", LowMemorySuite::kRows});
  if (rows.empty()) return InvalidArgumentError("name a row");
  if (rows.size() > 1 && std::ranges::count(rows, known.back()) > 0) {
    return InvalidArgumentError(
        "low-memory tunes the engines differently; run it without other rows");
  }
  for (const std::string& row : rows) {
    if (std::ranges::count(known, row) > 0) continue;
    return InvalidArgumentError(Format("--data has no row {}; choose from {}",
                                       Quoted(row), Join(known, ", ")));
  }
  return Status::Ok();
}

std::string DescribeRecordsSuite(const Records& records) {
  return Format(
      "{}; means for each record or seek; each read copies its value once; "
      "only put-sync and put-sync-8 sync; load and edit include Open and Close",
      DescribeRecords(records));
}

uint64_t RecordsSpaceNeeded(const Records& records) {
  // An engine may keep every version, and has some overhead for each.
  constexpr uint64_t kVersions = kEditPasses + 4, kOverheadBytes = 100;
  return kVersions * (records.bytes() + kOverheadBytes * records.all.size()) +
         2 * kReservedBytes;
}

StatusOr<Measurement> RunRecordsSuite(const RecordsRound& round) {
  StatusOr<Measurement> measurement = RecordsSuite(round).Run();
  RETURN_IF_ERROR(Env::Posix()->RemoveAll(round.options.directory));
  return measurement;
}

}  // namespace strata::bench
