#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "bench/engines/records_access.h"

// The least that a read costs in Strata's design, measured without a store.
// Results are in seconds.
namespace strata::bench {

// Creates and syncs a file with each key and value, and nothing between them.
Status WriteBareRecords(const StoredRecords& records, const std::string& path);

// For one record at a random, known place of that file, which is newly mapped:
// the page faults, a copy with CRC32C, and the user's copy of the value.
StatusOr<double> FirstReadFloor(const StoredRecords& records,
                                const std::string& path, uint64_t seed);

// For `rows` random places of that file, from the disk, all requested before
// the first is awaited. Each has the fewest pages that hold `row_bytes`.
// REQUIRES: the file has at least that many pages
StatusOr<double> RandomPagesFloor(const std::string& path, uint64_t rows,
                                  uint64_t row_bytes, uint64_t seed);

// For the decompression of one record with a trained zstd dictionary.
StatusOr<double> DecompressionFloor(const StoredRecords& records,
                                    uint64_t seed);

}  // namespace strata::bench
