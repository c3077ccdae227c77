#pragma once

#include <string>
#include <vector>

#include "bench/history/model.h"
#include "bench/history/versioned_store.h"
#include "bench/measure/monitor.h"
#include "bench/measure/result.h"

namespace strata::bench {

// One round of one engine on one shape.
struct HistoryRound {
  OpenedVersions (*open)(const StoreOptions&) = nullptr;
  StoreOptions options = {};  // its directory is empty
  HistoryShape shape = {};
  std::vector<std::string> rows = {};  // of HistoryRowNames()
  // A row starts no further call after this time.
  Duration row_limit = {};
  uint64_t seed = 0;
  Monitor* monitor = nullptr;
};

// The rows that can be selected. Those of the writes are always measured.
std::vector<std::string> HistoryRowNames();

// Runs one round of the history benchmark, and returns its notes and the
// metrics that bench/README.md defines. The metrics cover the whole process. If
// the store returns a wrong result, the error is DataLoss.
StatusOr<Measurement> RunHistoryRound(const HistoryRound& round);

}  // namespace strata::bench
