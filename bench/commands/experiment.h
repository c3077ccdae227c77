#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/cli/flags.h"
#include "base/cli/outcome.h"
#include "base/status.h"
#include "bench/commands/context.h"
#include "bench/measure/result.h"

namespace strata::bench {

// One workload on one target.
struct Trial {
  std::string name = {};  // for progress and errors: "ycsb-a on lmdb"
  // Runs one round, which is numbered from 1.
  std::function<StatusOr<std::vector<Measurement>>(int round)> run = {};
  // Runs in a forked process, which then accounts for only this trial's memory,
  // CPU time and writes. REQUIRES: this process has no other thread
  bool in_child = false;
};

// A trial whose every round works in a new ScratchDirectory.
struct ScratchTrial {
  std::string workload = {};
  std::string target = {};
  std::string parent = {};  // of the directory
  uint64_t needed_bytes = 0;
  bool in_child = false;
  // The result need not name its workload and target.
  std::function<StatusOr<Measurement>(const std::string& directory, int round)>
      run = {};
};
Trial ToTrial(const ScratchTrial& trial);

// Runs one round in a process with a memory limit; see RunWithMemoryLimit.
StatusOr<std::vector<Measurement>> RunLimitedTrial(const Trial& trial,
                                                   int round,
                                                   const std::string& cgroup,
                                                   uint64_t limit_bytes,
                                                   const Monitor& monitor);

// Runs every trial `rounds` times, and appends the measurements to `report`.
// The rounds are interleaved, and every second one is in reverse order, so that
// a drift of the machine affects all trials alike. Stops at the first error.
// After that or an interrupt it succeeds if the report has any measurement, and
// marks the report. It first refuses the flags that the command has not used.
Status RunExperiment(const Context& context, const std::vector<Trial>& trials,
                     int rounds, Report* report);

struct OutputOptions {
  std::string json = {};  // paths; empty: not written
  std::string html = {};
};

// Adds --json and --html.
void AddOutputFlags(line::Flags* flags, OutputOptions* options);
// Fails if a file could not be written. Call it before a long run.
Status CheckOutput(const OutputOptions& options);

// Prints the tables, checks and conclusions, and writes the files. The exit
// status is 2 if a check failed. Fails afterwards if the run ended early.
line::Outcome Publish(const Context& context, const OutputOptions& options,
                      Report report);

}  // namespace strata::bench
