#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "bench/driver/drive_options.h"
#include "bench/driver/ledger.h"
#include "bench/driver/target.h"
#include "bench/driver/worker.h"
#include "bench/measure/monitor.h"
#include "bench/workloads/dataset.h"
#include "bench/workloads/spec.h"

namespace strata::bench {

// The objects that all phases of one round use. The pointers are borrowed.
struct Round {
  Target* target = nullptr;
  const Dataset* dataset = nullptr;
  Ledger* ledger = nullptr;
  Monitor* monitor = nullptr;
};

struct PhaseResult {
  Tally tally = {};
  Tally background = {};  // of WorkloadSpec::background_writer
  double seconds = 0;     // without the warm-up
  Usage at_start = {};
  Usage after_warm_up = {};
  // At the end, but with the peak of each kind of memory.
  Usage at_end = {};
  // By the seconds after the warm-up. They get sparser in a long phase.
  std::vector<std::pair<double, Usage>> samples = {};
};

// Runs the operations of `spec` on worker threads, while the calling thread
// shows `activity` as progress and samples the target's usage.
StatusOr<PhaseResult> RunPhase(const Round& round, const WorkloadSpec& spec,
                               const DriveOptions& options,
                               const std::string& activity);

}  // namespace strata::bench
