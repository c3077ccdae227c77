#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>

#include "tests/correctness/sim/nemesis.h"
#include "tests/correctness/sim/timeline.h"
#include "tests/correctness/sim/workload.h"

namespace strata::sim {

struct SimulationOptions {
  uint64_t seed = 1;
  size_t members = 3;
  // The duration of the faults; healing takes some more time.
  Duration duration = std::chrono::seconds(60);
  bool faults = true;
  WorkloadOptions workload = {};
  // Records the events for a page; may be null.
  Timeline* timeline = nullptr;
  // Members have that option, and also lose their disks.
  bool auto_rejoin = false;
  // Most starts of a member have compression on, and all values compress.
  bool compression = false;
};

struct Outcome {
  std::string violation;  // empty: none
  // The last events before a violation.
  std::string story;
  Duration simulated{};
  uint64_t operations = 0;
  uint64_t failed = 0;  // of those; outcome unknown
  uint64_t revisions = 0;
  uint64_t watch_events = 0;
  uint64_t messages = 0;
  uint64_t snapshots = 0;
  uint64_t elections = 0;
  uint64_t rots_found = 0;  // flipped bits that a member noticed
  uint64_t rejoins = 0;     // completed
  uint64_t sets_aside = 0;  // rejoins that followed damage
  std::array<uint64_t, kFaults> faults{};
  std::map<std::string, uint64_t> operator_actions = {};
};

// One run, determined by the seed: a cluster of whole nodes, clients and
// faults. Then all faults are healed, and the cluster must work and converge.
Outcome Simulate(const SimulationOptions& options);

}  // namespace strata::sim
