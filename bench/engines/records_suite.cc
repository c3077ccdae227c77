#include "bench/engines/records_suite.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/random.h"
#include "base/text.h"
#include "bench/engines/engines.h"
#include "bench/engines/suite_reads.h"
#include "bench/measure/process_stat.h"
#include "cmd/text/strings.h"

namespace strata::bench {
namespace {

// In the order of the report, which ranks the engines by the first.
constexpr std::array kRecordsRows = {"get",  "seek",       "scan",    "load",
                                     "edit", "queue",      "get-old", "written",
                                     "disk", "disk-edited"};
// A pass of reads may take only milliseconds, which one stall would spoil.
constexpr size_t kReadPasses = 3;
// With less, an engine's fixed costs outweigh those of the records.
constexpr uint64_t kFewRecordsBytes = 8 << 20;
constexpr size_t kLoadBatch = 50;
// Leaves room for the keys and a request's own bytes in Strata's limit.
constexpr uint64_t kLoadBatchBytes = 256 << 10;
constexpr uint64_t kMaxSeeks = 20'000, kSeekRows = 10;
constexpr uint64_t kEditPasses = 3, kCompactionsPerPass = 4;
constexpr uint64_t kMaxJobs = 50'000, kWaitingJobs = 1000;

// Copies each value once, as its user would: otherwise a store that returns
// pointers into a mapped file is not charged for reading it.
class ValueSink {
 public:
  void Add(std::string_view value) {
    digest_.Add({buffer_.data(), value.copy(buffer_.data(), buffer_.size())});
  }
  void AddCopy(std::string_view copy) { digest_.Add(copy); }
  // Compares with the values added since the last call.
  Status Expect(const ValueDigest& written) {
    const ValueDigest read = std::exchange(digest_, {});
    return read.bytes == written.bytes && read.last_bytes == written.last_bytes
               ? Status::Ok()
               : WrongReadError();
  }

 private:
  std::string buffer_ = std::string(kMaxRecordValueBytes, '\0');
  ValueDigest digest_;
};

class RecordsSuite {
 public:
  RecordsSuite(std::string engine, StoreOptions options, const Records& records,
               std::vector<std::string> rows, uint64_t seed, Monitor* monitor)
      : engine_(std::move(engine)),
        rows_(std::move(rows)),
        raw_bytes_(records.bytes()),
        monitor_(monitor),
        options_(std::move(options)),
        records_(records.all),
        order_(records_.size()),
        random_(seed) {
    options_.sync = false;
    options_.row_bytes = records.bytes() / records_.size();
    std::iota(order_.begin(), order_.end(), 0);
  }

  StatusOr<Measurement> Run() {
    RETURN_IF_ERROR(MeasureLoad());
    RETURN_IF_ERROR(WithStore([this] { return MeasureReads(); }));
    if (Wants("edit") || Wants("written") || Wants("disk-edited")) {
      RETURN_IF_ERROR(MeasureEdits());
      RETURN_IF_ERROR(WithStore([this] { return VerifyStore(); }));
    }
    if (Wants("get-old")) {
      RETURN_IF_ERROR(WithStore([this] { return MeasureOldReads(); }));
    }
    if (Wants("queue")) {
      RETURN_IF_ERROR(Env::Posix()->RemoveAll(options_.directory));
      RETURN_IF_ERROR(WithStore([this] { return MeasureQueue(); }));
    }
    if (raw_bytes_ < kFewRecordsBytes) {
      notes_.emplace_back(
          "With so little data, load, edit and the rows of bytes mostly show "
          "what it costs to open a store.");
    }
    Measurement result{
        .target = engine_, .workload = "embedded", .notes = notes_};
    for (const char* const row : kRecordsRows) {
      if (Wants(row) && metrics_.contains(row)) {
        result.metrics.push_back(metrics_[row]);
      }
    }
    return result;
  }

 private:
  using Work = std::function<Status()>;

  bool Wants(const std::string& row) const {
    return std::ranges::count(rows_, row) > 0 ||
           std::ranges::count(rows_, "all") > 0;
  }

  Status WithStore(const Work& work) {
    RETURN_IF_ERROR(monitor_->CheckInterrupt());
    ASSIGN_OR_RETURN(store_, OpenStore(engine_, options_));
    Status status = work();
    store_.reset();
    return status;
  }

  Status Time(const std::string& row, uint64_t operations, const Work& work) {
    monitor_->Show(row);
    const CostMeter meter;
    RETURN_IF_ERROR(work());
    metrics_[row] = {row, "µs", meter.Per(operations).seconds * 1e6};
    return monitor_->CheckInterrupt();
  }

  // Each call of `pass` times `row`. Keeps the median.
  Status Repeat(const std::string& row, const Work& pass) {
    if (!Wants(row)) return Status::Ok();
    std::array<double, kReadPasses> times = {};
    for (double& time : times) {
      RETURN_IF_ERROR(pass());
      time = metrics_[row].value;
    }
    std::ranges::sort(times);
    metrics_[row].value = times[kReadPasses / 2];
    return Status::Ok();
  }

  void Shuffle() {
    for (size_t left = order_.size(); left > 1; --left) {
      std::swap(order_[left - 1], order_[random_.Below(left)]);
    }
  }

  ValueDigest DigestOf(size_t first, size_t count) const {
    ValueDigest digest;
    for (size_t i = first; i < std::min(first + count, records_.size()); ++i) {
      digest.Add(records_[i].value);
    }
    return digest;
  }

  // An LSM tree finishes its compactions, and all data reaches the device.
  Status Settle() {
    RETURN_IF_ERROR(WithStore(
        [this] { return AwaitQuiet(options_.directory, *monitor_).status(); }));
    return SyncFiles(options_.directory, /*evict=*/false);
  }

  void AddPerByte(const std::string& row, double bytes) {
    metrics_[row] = {row, "bytes/byte",
                     bytes / static_cast<double>(raw_bytes_)};
  }

  Status Load() {
    std::vector<Change> batch;
    uint64_t bytes = 0;
    for (const size_t number : order_) {
      const DataRecord& record = records_[number];
      batch.push_back({.key = record.key, .value = record.value});
      bytes += record.value.size();
      if (batch.size() < kLoadBatch && bytes < kLoadBatchBytes &&
          number != order_.back()) {
        continue;
      }
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      RETURN_IF_ERROR(store_->Write(batch));
      batch.clear();
      bytes = 0;
    }
    return Status::Ok();
  }

  Status MeasureLoad() {
    Shuffle();
    RETURN_IF_ERROR(Time("load", records_.size(), [this] {
      return WithStore([this] { return Load(); });
    }));
    RETURN_IF_ERROR(Settle());
    AddPerByte("disk", AllocatedBytes(options_.directory));
    return Status::Ok();
  }

  // Compares every byte, which also fills the caches.
  Status Verify(StoreReader* reader) {
    monitor_->Show("verifying");
    size_t next = 0;
    bool right = true;
    RETURN_IF_ERROR(reader->Scan(
        "", /*reverse=*/false, UINT64_MAX,
        [&](std::string_view key, std::string_view value) {
          right = right && next < records_.size() &&
                  key == records_[next].key && value == records_[next].value;
          ++next;
        }));
    return right && next == records_.size() ? Status::Ok() : WrongReadError();
  }

  Status VerifyStore() {
    ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
    return Verify(reader.get());
  }

  Status TimeGets(const std::string& row, StoreReader* reader) {
    Shuffle();
    // Contiguous, so that the clock does not count cache misses on the keys.
    std::string keys;
    std::vector<uint16_t> sizes;
    for (const size_t number : order_) {
      keys += records_[number].key;
      sizes.push_back(records_[number].key.size());
    }
    const bool copied = reader->GetCopies();
    RETURN_IF_ERROR(Time(row, sizes.size(), [&] {
      const char* at = keys.data();
      for (const uint16_t size : sizes) {
        ASSIGN_OR_RETURN(const auto value, reader->Get({at, size}));
        const std::string_view bytes = value.value_or("");
        copied ? sink_.AddCopy(bytes) : sink_.Add(bytes);
        at += size;
      }
      return Status::Ok();
    }));
    return sink_.Expect(DigestOf(0, records_.size()));
  }

  Status Scan(StoreReader* reader, std::string_view from, uint64_t rows) {
    return reader->Scan(
        from, /*reverse=*/false, rows,
        [this](std::string_view, std::string_view value) { sink_.Add(value); });
  }

  Status TimeSeeks(StoreReader* reader) {
    std::vector<std::string> starts;
    ValueDigest sought;
    while (starts.size() < std::min<uint64_t>(kMaxSeeks, records_.size())) {
      const size_t first = random_.Below(records_.size());
      starts.push_back(records_[first].key);
      const ValueDigest rows = DigestOf(first, kSeekRows);
      sought.bytes += rows.bytes;
      sought.last_bytes += rows.last_bytes;
    }
    RETURN_IF_ERROR(Time("seek", starts.size(), [&] {
      for (const std::string& from : starts) {
        RETURN_IF_ERROR(Scan(reader, from, kSeekRows));
      }
      return Status::Ok();
    }));
    return sink_.Expect(sought);
  }

  Status TimeScan(StoreReader* reader) {
    RETURN_IF_ERROR(Time("scan", records_.size(),
                         [&] { return Scan(reader, "", UINT64_MAX); }));
    return sink_.Expect(DigestOf(0, records_.size()));
  }

  Status MeasureReads() {
    ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
    RETURN_IF_ERROR(Verify(reader.get()));
    RETURN_IF_ERROR(
        Repeat("get", [&] { return TimeGets("get", reader.get()); }));
    RETURN_IF_ERROR(Repeat("seek", [&] { return TimeSeeks(reader.get()); }));
    return Repeat("scan", [&] { return TimeScan(reader.get()); });
  }

  // Adds `step` to one byte of each record, and writes it.
  Status EditAll(int step, bool compacts) {
    const size_t period = order_.size() / kCompactionsPerPass + 1;
    size_t done = 0;
    for (const size_t number : order_) {
      auto& [key, value] = records_[number];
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

  Status MeasureEdits() {
    const auto device_before = DeviceWrittenBytes(options_.directory);
    const uint64_t process_before = ReadProcessStat().written_bytes;
    RETURN_IF_ERROR(Time("edit", kEditPasses * records_.size(), [this] {
      return WithStore([this] {
        for (uint64_t pass = 0; pass < kEditPasses; ++pass) {
          Shuffle();
          RETURN_IF_ERROR(EditAll(1, /*compacts=*/true));
        }
        return Status::Ok();
      });
    }));
    RETURN_IF_ERROR(Settle());
    const auto device = DeviceWrittenBytes(options_.directory);
    uint64_t written = ReadProcessStat().written_bytes - process_before;
    if (device && device_before) {
      written = *device - *device_before;
    } else {
      notes_.emplace_back(
          "--dir is not on a block device, so 'written' is the process's own "
          "count, which can be several times too high for small writes.");
    }
    if (written > 0) {
      AddPerByte("written", static_cast<double>(written) / kEditPasses);
    }
    AddPerByte("disk-edited", AllocatedBytes(options_.directory));
    return Status::Ok();
  }

  // Leaves the store one edit ahead of records_.
  Status MeasureOldReads() {
    const std::unique_ptr<StoreReader> old = store_->NewHistoryReader();
    if (old == nullptr) return Status::Ok();
    RETURN_IF_ERROR(EditAll(1, /*compacts=*/false));
    for (auto& [key, value] : records_) --value[value.size() / 2];
    RETURN_IF_ERROR(AwaitQuiet(options_.directory, *monitor_).status());
    RETURN_IF_ERROR(Verify(old.get()));
    return Repeat("get-old", [&] { return TimeGets("get-old", old.get()); });
  }

  Status MeasureQueue() {
    ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
    const uint64_t jobs = std::min<uint64_t>(kMaxJobs, records_.size());
    const uint64_t waiting = std::min(kWaitingJobs, jobs);
    const auto write = [this](uint64_t job, bool erase) {
      const std::string key = JobKey(job);
      const Change change{
          .erase = erase,
          .key = key,
          .value = erase ? std::string_view()
                         : records_[order_[job % order_.size()]].value};
      return store_->Write({&change, 1});
    };
    for (uint64_t job = 0; job < waiting; ++job) {
      RETURN_IF_ERROR(write(job, /*erase=*/false));
    }
    RETURN_IF_ERROR(Time("queue", jobs, [&] {
      for (uint64_t job = 0; job < jobs; ++job) {
        RETURN_IF_ERROR(write(job + waiting, /*erase=*/false));
        RETURN_IF_ERROR(Scan(reader.get(), JobKey(job), 1));
        RETURN_IF_ERROR(write(job, /*erase=*/true));
      }
      return Status::Ok();
    }));
    ValueDigest taken;
    for (uint64_t job = 0; job < jobs; ++job) {
      taken.Add(records_[order_[job]].value);
    }
    return sink_.Expect(taken);
  }

  static std::string JobKey(uint64_t job) {
    return "/jobs/" + std::to_string(1'000'000'000 + job);
  }

  const std::string engine_;
  const std::vector<std::string> rows_;
  const uint64_t raw_bytes_;
  Monitor* const monitor_;
  StoreOptions options_;
  std::vector<DataRecord> records_;  // in key order, with their edits
  std::vector<size_t> order_;        // a permutation of them
  Random random_;
  std::unique_ptr<Store> store_;
  ValueSink sink_;
  std::map<std::string, Metric> metrics_;  // by name
  std::vector<std::string> notes_;
};

}  // namespace

Status ValidateRecordsRows(const std::vector<std::string>& rows) {
  std::vector<std::string> known(kRecordsRows.begin(), kRecordsRows.end());
  known.emplace_back("all");
  if (rows.empty()) return InvalidArgumentError("name a row");
  for (const std::string& row : rows) {
    if (std::ranges::count(known, row) > 0) continue;
    return InvalidArgumentError("--data has no row " + Quoted(row) +
                                "; choose from " + text::Joined(known, ", "));
  }
  return Status::Ok();
}

std::string DescribeRecordsSuite(const Records& records) {
  return DescribeRecords(records) +
         "; means for each record or seek; each read copies its value once; no "
         "write is synced; load and edit include Open and Close";
}

uint64_t RecordsSpaceNeeded(const Records& records) {
  // An engine may keep every version, and has some overhead for each.
  constexpr uint64_t kVersions = kEditPasses + 4, kOverheadBytes = 100;
  return kVersions * (records.bytes() + kOverheadBytes * records.all.size()) +
         2 * kReservedBytes;
}

StatusOr<Measurement> RunRecordsSuite(const std::string& engine,
                                      const StoreOptions& options,
                                      const Records& records,
                                      const std::vector<std::string>& rows,
                                      uint64_t seed, Monitor* monitor) {
  StatusOr<Measurement> measurement =
      RecordsSuite(engine, options, records, rows, seed, monitor).Run();
  RETURN_IF_ERROR(Env::Posix()->RemoveAll(options.directory));
  return measurement;
}

}  // namespace strata::bench
