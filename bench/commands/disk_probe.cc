#include "bench/commands/disk_probe.h"

#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/random.h"
#include "bench/measure/clock.h"
#include "bench/measure/format.h"

namespace strata::bench {
namespace {

// These two are from etcd's test for fio.
constexpr uint64_t kLogWriteBytes = 2300;
constexpr uint64_t kFioFileBytes = 22 << 20;
constexpr uint64_t kProbePageBytes = 4096;
constexpr uint64_t kCommitPages = 32;
constexpr uint64_t kBulkBytes = 4 << 20;

class DiskProbe {
 public:
  DiskProbe(File* file, Monitor* monitor)
      : file_(file), monitor_(monitor), noise_(kBulkBytes, '\0') {
    for (char& byte : noise_) byte = static_cast<char>(random_.Next());
  }

  // Calls `step` until `duration` has passed, and returns the seconds taken.
  StatusOr<double> Repeat(const char* name, Status (DiskProbe::*step)(),
                          Duration duration, Recorder* recorder) {
    const Clock::time_point start = Clock::now();
    Clock::time_point now;
    offset_ = 0;
    do {
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      monitor_->Show(name);
      const Clock::time_point began = Clock::now();
      RETURN_IF_ERROR((this->*step)());
      now = Clock::now();
      recorder->Add(now - start, now - began);
    } while (now - start < duration);
    return Seconds(now - start);
  }

  // As fio does, it reserves the file without writing it, so that a sync also
  // commits the file system's metadata, and it times only the syncs.
  Status RunFioTest(Duration duration, Recorder* syncs) {
    RETURN_IF_ERROR(file_->Allocate(kFioFileBytes));
    const Clock::time_point start = Clock::now();
    for (uint64_t at = 0; at + kLogWriteBytes <= kFioFileBytes;
         at += kLogWriteBytes) {
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      monitor_->Show("fio's test");
      RETURN_IF_ERROR(file_->WriteAt(at, {noise_.data(), kLogWriteBytes}));
      const Clock::time_point began = Clock::now();
      RETURN_IF_ERROR(file_->Sync());
      const Clock::time_point now = Clock::now();
      syncs->Add(now - start, now - began);
      if (now - start >= duration) break;
    }
    return Status::Ok();
  }

  // A member fills its files before it syncs small writes to them.
  Status Fill() {
    for (uint64_t at = 0; at < kProbeFileBytes; at += kBulkBytes) {
      RETURN_IF_ERROR(file_->WriteAt(at, noise_));
    }
    return file_->Sync();
  }

  Status WriteToLog() { return WriteNext(kLogWriteBytes); }
  Status WriteBulk() { return WriteNext(kBulkBytes); }

  // Scattered pages, and then the meta page.
  Status Commit() {
    const std::string_view page(noise_.data(), kProbePageBytes);
    for (uint64_t i = 0; i < kCommitPages; ++i) {
      const uint64_t number = random_.Below(kProbeFileBytes / page.size());
      RETURN_IF_ERROR(file_->WriteAt(number * page.size(), page));
    }
    RETURN_IF_ERROR(file_->Sync());
    RETURN_IF_ERROR(file_->WriteAt(0, page));
    return file_->Sync();
  }

 private:
  Status WriteNext(uint64_t bytes) {
    if (offset_ + bytes > kProbeFileBytes) offset_ = 0;
    RETURN_IF_ERROR(file_->WriteAt(offset_, {noise_.data(), bytes}));
    offset_ += bytes;
    return file_->Sync();
  }

  File* const file_;
  Monitor* const monitor_;
  Random random_{1};
  std::string noise_;  // a disk cannot compress it
  uint64_t offset_ = 0;
};

Check LatencyCheck(const std::string& what, uint64_t nanoseconds,
                   double limit_ms, std::string reason) {
  const auto observed = static_cast<double>(nanoseconds);
  return {Format("{} under {} ms", what, FormatNumber(limit_ms)),
          FormatLatency(observed), observed < limit_ms * 1e6, std::move(reason),
          observed};
}

std::vector<Check> DiskChecks(const Histogram& log, const Histogram& commit,
                              const Histogram& fio, double megabytes_per_second,
                              const FileSystem& file_system) {
  return {
      {"persistent file system", file_system.description,
       file_system.persistent,
       "A file system in memory loses acknowledged writes at a reboot."},
      LatencyCheck("log sync p99", log.Quantile(0.99), 10,
                   "Every write waits for a sync of the log. The limit is "
                   "etcd's advice."),
      LatencyCheck("slowest log sync", log.max(), 500,
                   "A stall near the election timeout, 1 s by default, can "
                   "cause an election."),
      LatencyCheck("commit p99", commit.Quantile(0.99), 25,
                   "The database file commits every 100 ms, and must keep up "
                   "with the log. The limit is etcd's advice."),
      {"bulk writes above 10 MB/s",
       FormatNumber(megabytes_per_second) + " MB/s", megabytes_per_second > 10,
       "A member that recovers receives the whole database. etcd advises 10 "
       "MB/s, and 100 MB/s for a large cluster.",
       -megabytes_per_second},
      LatencyCheck("fio sync p99", fio.Quantile(0.99), 10,
                   "This is etcd's own test and limit for a disk.")};
}

}  // namespace

StatusOr<Measurement> ProbeDisk(File* file, const FileSystem& file_system,
                                Duration duration, Monitor* monitor) {
  DiskProbe probe(file, monitor);
  Recorder fio, commits, bulk;
  RETURN_IF_ERROR(probe.RunFioTest(duration / 4, &fio));
  RETURN_IF_ERROR(probe.Fill());
  Measurement result{.workload = "disk"};
  ASSIGN_OR_RETURN(result.seconds,
                   probe.Repeat("log syncs", &DiskProbe::WriteToLog,
                                duration / 3, &result.all));
  RETURN_IF_ERROR(
      probe.Repeat("commits", &DiskProbe::Commit, duration / 4, &commits)
          .status());
  ASSIGN_OR_RETURN(
      const double bulk_seconds,
      probe.Repeat("bulk writes", &DiskProbe::WriteBulk, duration / 6, &bulk));
  const double bandwidth =
      static_cast<double>(bulk.operations() * kBulkBytes) / 1e6 / bulk_seconds;
  AddLatencyMetrics(&result);
  for (Metric& metric : result.metrics)
    metric.name = Format("log sync {}", metric.name);
  result.metrics.push_back({"bulk writes", "MB/s", bandwidth, Better::kHigher});
  result.checks = DiskChecks(result.all.latency(), commits.latency(),
                             fio.latency(), bandwidth, file_system);
  result.series.push_back({"commit", std::move(commits)});
  result.series.push_back({"fio sync", std::move(fio)});
  return result;
}

}  // namespace strata::bench
