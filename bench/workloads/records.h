#ifndef STRATA_BENCH_WORKLOADS_RECORDS_H_
#define STRATA_BENCH_WORKLOADS_RECORDS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

namespace strata::bench {

// Every engine takes these; LMDB's keys end at 511 bytes.
inline constexpr uint64_t kMaxRecordKeyBytes = 500;
inline constexpr uint64_t kMaxRecordValueBytes = 1 << 20;
// The records are held in memory, and each round edits a copy.
inline constexpr uint64_t kMaxRecordsBytes = uint64_t{2} << 30;

struct DataRecord {
  std::string key = {};
  std::string value = {};
};

// A user's own data, for `run embedded --data`.
struct Records {
  std::vector<DataRecord> all = {};  // in key order; no key twice; never empty
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  uint64_t replaced = 0;  // by a later record with the same key
  uint64_t skipped = 0;   // an empty key or value, or one over the limits

  uint64_t bytes() const { return key_bytes + value_bytes; }
};

// Reads one of:
//
//   a folder    each file is a value, and its path below the folder the key
//   JSON Lines  each line is a value, and must be an object
//   CSV         each row after the header is a value; with , ; or tabs
//
// The key of a line or row is its field `key_field`. If that is empty, it is
// the field "key" or "id", or else the first. Errors name the file and line.
StatusOr<Records> ReadRecords(const std::string& path,
                              const std::string& key_field);

// "66559 records, keys of 35 B, values of 789 B", and what was left out.
std::string DescribeRecords(const Records& records);

}  // namespace strata::bench

#endif  // STRATA_BENCH_WORKLOADS_RECORDS_H_
