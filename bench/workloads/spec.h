#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "strata/types.h"

namespace strata::bench {

enum class Operation {
  kRead,
  kUpdate,  // a put, whether or not the key exists
  kInsert,  // a put of a new key; see InsertOrder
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
  kZipfian,      // YCSB's: the popular records are scattered by a hash
  kLatest,       // Zipfian; the newest key is the most popular
  kHot,          // uniform over the first 1 % of the keys
  kSequential,   // ascending
  kShuffled,     // each key once, in random order
  kHotspot,      // a part of the operations goes to the oldest records
  kExponential,  // in a record's age
};
inline constexpr std::array<std::string_view, 8> kDistributionNames = {
    "uniform",    "zipfian",  "latest",  "hot",
    "sequential", "shuffled", "hotspot", "exponential"};

// Records are numbered in the order of their insertion. This is how their keys
// sort. The last two are YCSB's.
enum class InsertOrder {
  kAppended,  // as the records; the load writes them in random order
  kOrdered,   // as the records, also in the load
  kHashed,    // at random, so an insert goes between older keys
};

// How a length is drawn from its range.
enum class LengthDistribution { kUniform, kZipfian };  // short ones are popular

inline constexpr uint64_t kMaxKeys = 1'000'000'000;
inline constexpr uint64_t kMaxInserts = 100'000'000;  // in one round
inline constexpr uint32_t kMaxConcurrency = 4096;
inline constexpr uint64_t kMinValueBytes = 8;  // they identify their write

// A mix of operations on numbered keys. A value type.
struct WorkloadSpec {
  std::string name = {};
  std::string about = {};
  // The fraction of each Operation. Their sum is 1.
  std::array<double, kOperationNames.size()> shares = {};
  Distribution distribution = Distribution::kUniform;
  double hotspot_keys = 0.2;  // get this part of the operations:
  double hotspot_operations = 0.8;
  double exponential_keys = 6.0 / 7;  // the newest get this part of them:
  double exponential_operations = 0.95;
  InsertOrder insert_order = InsertOrder::kAppended;
  uint64_t keys = 100'000;
  uint64_t key_bytes = 16;
  uint64_t value_bytes = 100;
  // If not 0, a value consists of this many fields, each of which has from
  // min_field_bytes to its share of value_bytes.
  uint64_t varying_fields = 0;
  uint64_t min_field_bytes = 1;
  LengthDistribution field_lengths = LengthDistribution::kUniform;
  double compressibility = 0.5;    // the part of a value that is redundant
  bool preload = true;             // all keys are written first, unmeasured
  uint64_t batch = 1;              // the changes in one write
  uint64_t scan_length = 100;      // the most keys of a scan
  bool fixed_scan_length = false;  // otherwise it is drawn:
  uint64_t min_scan_length = 1;
  LengthDistribution scan_lengths = LengthDistribution::kUniform;
  bool reverse = false;  // the order of scans
  // A round lasts for DriveOptions::duration, unless one of these three is set.
  // Then it has no warm-up, and ends at the first of them.
  uint64_t operations = 0;
  Duration time_limit = {};
  bool one_pass = false;     // it writes each key once
  uint64_t concurrency = 0;  // 0: not chosen yet, which is not valid
  bool sync = false;         // embedded engines sync every write
  // One more thread updates random keys, as fast as it can.
  bool background_writer = false;
  uint64_t rate = 0;  // if not 0, it replaces DriveOptions::rate
  // Sentences about the settings of its file that are not obeyed.
  std::vector<std::string> warnings = {};

  double& share(Operation operation) {
    return shares[static_cast<size_t>(operation)];
  }
  double share(Operation operation) const {
    return shares[static_cast<size_t>(operation)];
  }
  bool timed() const {
    return operations == 0 && !one_pass && time_limit == Duration::zero();
  }
  // Whether it has an operation that `batch` applies to.
  bool has_batches() const {
    return share(Operation::kUpdate) > 0 || share(Operation::kInsert) > 0 ||
           share(Operation::kDelete) > 0;
  }
  bool writes() const {
    return has_batches() || share(Operation::kReadModifyWrite) > 0 ||
           background_writer;
  }
  // The number of different keys that a round can write.
  uint64_t capacity() const {
    if (share(Operation::kInsert) == 0) return keys;
    return insert_order == InsertOrder::kHashed
               ? (kMaxInserts / keys + 2) * keys
               : keys + kMaxInserts;
  }
};

// Returns InvalidArgument, naming the setting, if the workload cannot run.
Status ValidateWorkload(const WorkloadSpec& spec);
// "50% read, 50% update; zipfian; 100,000 keys of 16 B, ..."
std::string DescribeWorkload(const WorkloadSpec& spec);

// The part of that which determines the keys and values.
std::string DescribeData(const WorkloadSpec& spec);

// The defaults of YCSB's CoreWorkload, but with 100,000 records.
WorkloadSpec YcsbDefaults();

// YCSB's core workloads, those of LevelDB's db_bench, `put` and `get`.
std::vector<WorkloadSpec> BuiltInWorkloads();

}  // namespace strata::bench
