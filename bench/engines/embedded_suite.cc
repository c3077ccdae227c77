#include "bench/engines/embedded_suite.h"

#include <malloc.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/random.h"
#include "bench/engines/engines.h"
#include "bench/measure/clock.h"
#include "bench/measure/format.h"
#include "bench/measure/process_stat.h"
#include "bench/measure/statistics.h"
#include "bench/workloads/dataset.h"
#include "bench/workloads/distributions.h"

namespace strata::bench {
namespace {

// Of gets, and of single puts: more would take longer and show nothing new.
constexpr uint64_t kMaxSingleCalls = 500'000;

uint64_t SingleCalls(const WorkloadSpec& spec) {
  return std::clamp<uint64_t>(spec.keys / 2, 1, kMaxSingleCalls);
}

// Beyond a million keys, puts into an empty store would not reflect the size.
bool PutsIntoFullStore(const WorkloadSpec& spec) {
  return spec.keys / 2 > kMaxSingleCalls;
}

class EmbeddedSuite {
 public:
  EmbeddedSuite(std::string engine, StoreOptions options,
                const WorkloadSpec& spec, uint64_t seed, Monitor* monitor)
      : engine_(std::move(engine)),
        options_(std::move(options)),
        spec_(spec),
        dataset_(spec, seed),
        order_(spec.keys, seed),
        random_(seed),
        monitor_(monitor) {}

  StatusOr<std::vector<Metric>> Run() {
    ASSIGN_OR_RETURN(const Metric create, Create());
    ASSIGN_OR_RETURN(const Metric synced,
                     TimePuts("put-sync", "new0", /*sync=*/true,
                              std::min<uint64_t>(2000, spec_.keys), 1));
    ASSIGN_OR_RETURN(
        const Metric batched,
        TimePuts("put-batch", "full", /*sync=*/false, spec_.keys, spec_.batch));
    ASSIGN_OR_RETURN(const Metric get,
                     Time("get", "µs", SingleCalls(spec_),
                          [this] { return Get(SingleCalls(spec_)); }));
    Metric memory{"scan-memory", "MiB"};
    malloc_trim(0);  // free memory that the scan reuses would hide its growth
    ASSIGN_OR_RETURN(const Metric scan, Time("scan", "µs", spec_.keys, [&] {
                       return Scan(&memory.value);
                     }));
    ASSIGN_OR_RETURN(
        const Metric reopen,
        TimeVisit("reopen", "full", /*sync=*/false, [this] { return Get(1); }));
    ASSIGN_OR_RETURN(const Metric put,
                     TimePuts("put", PutsIntoFullStore(spec_) ? "full" : "put",
                              /*sync=*/false, SingleCalls(spec_), 1));
    return std::vector{get, put, batched, synced, scan, memory, create, reopen};
  }

 private:
  using Work = std::function<Status()>;

  Status Open(const std::string& name, bool sync) {
    store_.reset();
    StoreOptions options = options_;
    options.directory = JoinPath(options.directory, name);
    options.sync = sync;
    ASSIGN_OR_RETURN(store_, OpenStore(engine_, options));
    return Status::Ok();
  }

  // `unit` is "µs" or "ms".
  StatusOr<Metric> Time(const std::string& name, const std::string& unit,
                        uint64_t count, const Work& work) {
    monitor_->Show(name);
    const Clock::time_point began = Clock::now();
    RETURN_IF_ERROR(work());
    return Metric{name, unit,
                  Seconds(Clock::now() - began) * (unit == "ms" ? 1e3 : 1e6) /
                      static_cast<double>(count)};
  }

  // Times opening a store, `work`, and closing it.
  StatusOr<Metric> TimeVisit(const std::string& name, const std::string& store,
                             bool sync, const Work& work) {
    store_.reset();
    malloc_trim(0);  // or glibc merges the freed blocks during the next open
    return Time(name, "ms", 1, [&] {
      RETURN_IF_ERROR(Open(store, sync));
      Status status = work();
      store_.reset();
      return status;
    });
  }

  StatusOr<Metric> TimePuts(const std::string& name, const std::string& store,
                            bool sync, uint64_t count, uint64_t batch) {
    RETURN_IF_ERROR(Open(store, sync));
    return Time(name, "µs", count, [&] { return Put(count, batch); });
  }

  StatusOr<Metric> Create() {
    std::vector<double> times;
    for (int i = 0; i < 5; ++i) {
      ASSIGN_OR_RETURN(const Metric one,
                       TimeVisit("create", "new" + std::to_string(i),
                                 /*sync=*/true, [this] { return Put(1, 1); }));
      times.push_back(one.value);
    }
    return Metric{"create", "ms", Median(times)};
  }

  // Puts the first `count` keys of the random order.
  Status Put(uint64_t count, uint64_t batch) {
    std::vector<std::pair<std::string, std::string>> bytes(batch);
    std::vector<Change> changes;
    ++version_;
    for (uint64_t done = 0; done < count; done += batch) {
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      changes.clear();
      for (uint64_t i = 0; i < std::min(batch, count - done); ++i) {
        const auto number = static_cast<uint32_t>(order_(done + i));
        auto& [key, value] = bytes[i];
        dataset_.MakeKey(number, &key);
        dataset_.MakeValue(number, version_, &value);
        changes.push_back({.key = key, .value = value});
      }
      RETURN_IF_ERROR(store_->Write(changes));
    }
    return Status::Ok();
  }

  Status Get(uint64_t count) {
    ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
    std::string key;
    for (uint64_t i = 0; i < count; ++i) {
      RETURN_IF_ERROR(monitor_->CheckInterrupt());
      const auto number = static_cast<uint32_t>(random_.Below(spec_.keys));
      dataset_.MakeKey(number, &key);
      ASSIGN_OR_RETURN(const auto value, reader->Get(key));
      if (dataset_.VersionOf(number, value.value_or("")) != version_) {
        return DataLossError("wrong result: key " + key +
                             " does not have the value that was written");
      }
    }
    return Status::Ok();
  }

  Status Scan(double* grown_mebibytes) {
    ASSIGN_OR_RETURN(const auto reader, store_->NewReader());
    const uint64_t before = ReadProcessStat().rss_anon_bytes;
    const uint64_t interval = spec_.keys / 16 + 1;
    uint64_t peak = before;
    uint32_t number = 0;
    bool right = true;
    const auto visit = [&](std::string_view key, std::string_view value) {
      right = right && dataset_.NumberOf(key) == number &&
              dataset_.VersionOf(number, value) == version_;
      if (++number % interval != 0) return;
      peak = std::max(peak, ReadProcessStat().rss_anon_bytes);
    };
    RETURN_IF_ERROR(reader->Scan("", /*reverse=*/false, UINT64_MAX, visit));
    *grown_mebibytes = static_cast<double>(peak - before) / kMebibyte;
    if (right && number == spec_.keys) return Status::Ok();
    return DataLossError("wrong result: a scan differs from what was written");
  }

  const std::string engine_;
  const StoreOptions options_;
  const WorkloadSpec& spec_;
  const Dataset dataset_;
  const Permutation order_;
  Random random_;
  Monitor* const monitor_;
  std::unique_ptr<Store> store_;
  uint32_t version_ = 0;  // of the last Put
};

}  // namespace

WorkloadSpec EmbeddedSuiteSpec() {
  WorkloadSpec spec{.name = "embedded",
                    .about = "the mean time of get, put, scan, create, reopen",
                    .batch = 100};
  spec.share(Operation::kUpdate) = 1;
  return spec;
}

std::string DescribeEmbeddedSuite(const WorkloadSpec& spec) {
  return FormatNumber(static_cast<double>(spec.keys)) + " keys of " +
         FormatBytes(spec.key_bytes) + ", values of " +
         FormatBytes(spec.value_bytes) + ", " +
         FormatNumber(spec.compressibility * 100) +
         "% compressible; mean time for each key, from one thread; " +
         FormatNumber(static_cast<double>(SingleCalls(spec))) +
         " gets, and as many puts into " +
         (PutsIntoFullStore(spec) ? "the full store" : "an empty store") +
         "; batches of " + std::to_string(spec.batch) +
         "; only put-sync and create sync their writes";
}

StatusOr<Measurement> RunEmbeddedSuite(const std::string& engine,
                                       const StoreOptions& options,
                                       const WorkloadSpec& spec, uint64_t seed,
                                       Monitor* monitor) {
  const auto metrics =
      EmbeddedSuite(engine, options, spec, seed, monitor).Run();
  RETURN_IF_ERROR(Env::Posix()->RemoveAll(options.directory));
  RETURN_IF_ERROR(metrics.status());
  return Measurement{
      .target = engine, .workload = spec.name, .metrics = *metrics};
}

}  // namespace strata::bench
