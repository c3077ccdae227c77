#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/commands/context.h"
#include "bench/commands/experiment.h"
#include "bench/driver/drive_options.h"
#include "bench/driver/target.h"
#include "bench/workloads/records.h"

namespace strata::bench {

// The flags that every workload of `run` shares.
struct RunOptions {
  DriveOptions drive = {};
  int32_t rounds = 3;
  OutputOptions output = {};
  // --dir. See ScratchDirectory.
  std::string directory = ".";
  // --memory-limit, or 0, and the --cgroup that is valid for it.
  uint64_t memory_limit_bytes = 0;
  std::string cgroup = {};
  // --keys, --key-size, --value-size and --operations. 0: the workload's
  // choice.
  uint64_t keys = 0;
  uint64_t key_bytes = 0;
  uint64_t value_bytes = 0;
  uint64_t operations = 0;
};

class WorkloadFlags;

// The flags for embedded engines. The names in the lists are not validated.
struct EngineFlags {
  std::vector<std::string> engines = {};
  std::vector<std::string> rows = {};
  std::string data = {};
  RecordFields data_fields = {};
  const WorkloadFlags* common = nullptr;
};

// A workload with a driver of its own. It must be the only one that is named.
struct CustomWorkload {
  std::string name = {};
  std::string about = {};  // one line of the help
  // The options are valid, and CheckOutput has passed. It ends with Publish.
  std::function<line::Outcome(Context&, const RunOptions&)> run = {};
  // Replaces `run` in a workload that compares embedded engines.
  std::function<line::Outcome(Context&, const EngineFlags&)> run_engines = {};
};

// Other kinds of targets, and other workloads, for `run`.
struct RunExtension {
  // Adds flags to the command.
  std::function<void(Command* run)> add_flags = {};
  // Returns the targets that those flags name; perhaps none. If there are any,
  // embedded engines run only if --engine is given too.
  std::function<StatusOr<std::vector<TargetSpec>>(const Context&,
                                                  const RunOptions&)>
      targets = {};
  std::vector<CustomWorkload> workloads = {};
};

// Adds the command `run WORKLOAD...`.
void AddRun(Command* root, const RunExtension& extension);

}  // namespace strata::bench
