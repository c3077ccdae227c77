#ifndef STRATA_BENCH_WORKLOADS_SPEC_H_
#define STRATA_BENCH_WORKLOADS_SPEC_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace strata::bench {

enum class Operation {
  kRead,
  kUpdate,  // a put, whether or not the key exists
  kInsert,  // a put of a new key, after all others
  kScan,
  kReadModifyWrite,  // a get, and then a put of the same key
  kDelete,
  kReadMissing,  // a get of a key between two others
};
inline constexpr std::array<std::string_view, 7> kOperationNames = {
    "read",   "update",      "insert", "scan", "read-modify-write",
    "delete", "read-missing"};

enum class Distribution {
  kUniform,
  kZipfian,     // the popular keys are scattered
  kLatest,      // Zipfian; the newest key is the most popular
  kHot,         // uniform over the first 1 % of the keys
  kSequential,  // ascending
  kShuffled,    // each key once, in random order
};
inline constexpr std::array<std::string_view, 6> kDistributionNames = {
    "uniform", "zipfian", "latest", "hot", "sequential", "shuffled"};

inline constexpr uint64_t kMaxKeys = 1'000'000'000;
inline constexpr uint64_t kMaxInserts = 100'000'000;  // in one round
inline constexpr uint32_t kMaxConcurrency = 4096;

// A mix of operations on numbered keys. A value type.
struct WorkloadSpec {
  std::string name = {};
  std::string about = {};
  // The fraction of each Operation. Their sum is 1.
  std::array<double, kOperationNames.size()> shares = {};
  Distribution distribution = Distribution::kUniform;
  uint64_t keys = 100'000;
  uint64_t key_bytes = 16;
  uint64_t value_bytes = 100;
  double compressibility = 0.5;    // the part of a value that is redundant
  bool preload = true;             // all keys are written first, unmeasured
  uint64_t batch = 1;              // the changes in one write
  uint64_t scan_length = 100;      // the most keys of a scan
  bool fixed_scan_length = false;  // otherwise it is uniform, from 1
  bool reverse = false;            // the order of scans
  // A round lasts for a time, unless one of these two is set. Then it has no
  // warm-up.
  uint64_t operations = 0;
  bool one_pass = false;     // it writes each key once
  uint64_t concurrency = 0;  // 0: not chosen yet, which is not valid
  bool sync = false;         // embedded engines sync every write
  // One more thread updates random keys, as fast as it can.
  bool background_writer = false;

  double& share(Operation operation) {
    return shares[static_cast<size_t>(operation)];
  }
  double share(Operation operation) const {
    return shares[static_cast<size_t>(operation)];
  }
  bool timed() const { return operations == 0 && !one_pass; }
  // Whether it has an operation that `batch` applies to.
  bool has_batches() const {
    return share(Operation::kUpdate) > 0 || share(Operation::kInsert) > 0 ||
           share(Operation::kDelete) > 0;
  }
  // The number of different keys that a round can write.
  uint64_t capacity() const {
    return keys + (share(Operation::kInsert) > 0 ? kMaxInserts : 0);
  }
};

// Returns InvalidArgument, naming the setting, if the workload cannot run.
Status ValidateWorkload(const WorkloadSpec& spec);
// "50% read, 50% update; zipfian; 100,000 keys of 16 B, ..."
std::string DescribeWorkload(const WorkloadSpec& spec);

// YCSB's core workloads, those of LevelDB's db_bench, `put` and `get`.
std::vector<WorkloadSpec> BuiltInWorkloads();

}  // namespace strata::bench

#endif  // STRATA_BENCH_WORKLOADS_SPEC_H_
