#pragma once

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
  uint64_t replaced = 0;       // by a later record with the same key
  uint64_t skipped = 0;        // an empty key or value, or one over the limits
  std::string key_field = {};  // as the file spells it; empty for a folder

  uint64_t bytes() const { return key_bytes + value_bytes; }
};

// The fields of a line or row that make a record. Letter case is ignored.
struct RecordFields {
  std::string key = {};    // empty: "key" or "id", or else the first
  std::string value = {};  // empty: the whole line or row
};

// Reads one of:
//
//   a folder    each file is a value, and its path below the folder the key
//   JSON Lines  each line is a record, and must be an object
//   CSV         each row after the header is a record; with , ; | or tabs
//
// The last two may be a pipe. Errors name the file and line.
StatusOr<Records> ReadRecords(const std::string& path,
                              const RecordFields& fields);

// "66,559 records, keys of 35 B, values of 789 B"; then the key's field, and
// what was left out.
std::string DescribeRecords(const Records& records);

}  // namespace strata::bench
