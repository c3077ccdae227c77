#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/engines/suite_data.h"
#include "bench/measure/clock.h"
#include "bench/measure/cost_meter.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

Status WrongReadError();

struct LookupOptions {
  uint64_t calls = 1;          // fewer if they take more than 1.5 s
  uint64_t distinct_keys = 0;  // random keys that are used in turn; 0: `calls`
  bool missing = false;        // each key is between two that exist
  uint64_t rows = 0;           // after a seek; 0: a get
  uint64_t seed = 0;
};

// Times and verifies reads of a store that holds `data`. Keys are prepared
// before the clock starts, and results are compared after it stops. A wrong
// result is DataLoss. Immutable.
class SuiteReads {
 public:
  // All values are of `version`. If it is unset, only their sizes are verified.
  SuiteReads(const SuiteData* data, std::optional<uint32_t> version,
             const Monitor* monitor)
      : data_(data), version_(version), monitor_(monitor) {}

  // Compares every byte of `count` keys, from number `first` on, and of their
  // values. Returns the growth of private memory during that scan, in bytes.
  // REQUIRES: the version is set; count > 0
  StatusOr<uint64_t> Verify(StoreReader* reader, uint64_t first,
                            uint64_t count) const;

  // With `second`, another thread makes as many calls through that reader.
  StatusOr<MeanCost> Lookups(const LookupOptions& options, StoreReader* reader,
                             StoreReader* second = nullptr) const;
  // Of all keys.
  StatusOr<MeanCost> Scan(StoreReader* reader, bool reverse) const;
  // Verifies the digest of the `count` values from `position` on.
  Status CheckDigest(const ValueDigest& digest, uint64_t position,
                     uint64_t count) const;

 private:
  Status Compare(const ValueDigest& read, const ValueDigest& written) const;

  const SuiteData* const data_;
  const std::optional<uint32_t> version_;
  const Monitor* const monitor_;
};

}  // namespace strata::bench
