#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "bench/engines/records_round.h"

namespace strata::bench {

// `--data` with `--rows low-memory`: reads of four times as much data as the
// engine has memory. A value.
struct LowMemorySuite {
  static constexpr char kRows[] = "low-memory";

  std::string cgroup = {};  // the parent of the one that has the limit
  uint64_t limit_bytes = 128 << 20;

  std::string Describe(const Records& records) const;
  // The free space that it needs.
  uint64_t SpaceNeeded(const Records& records, uint64_t engines) const;
  // Gives the peers the options that their manuals advise for this memory.
  void Tune(StoreOptions* options) const;

  // An engine's first round loads its store below options.directory, and leaves
  // it for the others. If memory cannot be limited, or the engine does not fit,
  // the result has a note in place of those rows.
  // REQUIRES: this process has no other thread
  StatusOr<Measurement> Run(RecordsRound round) const;
};

}  // namespace strata::bench
