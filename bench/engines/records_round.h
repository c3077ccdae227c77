#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/clock.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"
#include "bench/workloads/records.h"

namespace strata::bench {

// One round of one engine on a user's records.
struct RecordsRound {
  std::string engine = {};
  StoreOptions options = {};
  const Records* records = nullptr;
  std::vector<std::string> rows = {};  // bench/README.md defines them
  Duration row_limit = {};             // --duration
  uint64_t seed = 0;
  Monitor* monitor = nullptr;
  bool compacts = true;  // whether the edits discard their history

  bool Wants(const std::string& row) const;
};

// The bytes that this process has requested from disks, read-ahead included.
double BytesReadFromDisk();

}  // namespace strata::bench
