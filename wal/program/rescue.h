#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"

namespace strata::wal {

struct RescueReport {
  // The positions from `first` to `last`, inclusive.
  struct Range {
    uint64_t first = 0;
    uint64_t last = 0;

    friend bool operator==(const Range&, const Range&) = default;
  };

  uint64_t first = 1;  // as WriteAheadLog reports them for the new log
  uint64_t next = 1;
  uint64_t rescued = 0;
  // From `first` on, the new log has empty records at these positions. Those
  // before `first` were in missing files, and may have been dropped.
  std::vector<Range> lost;
  // The log ends in damage, and nothing shows how many records that has taken.
  bool may_end_early = false;
  std::vector<std::string> faults;

  bool complete() const { return lost.empty() && !may_end_early; }
};

// Writes the intact records of a program's log, whose segments are in `from`,
// into a new log in the empty or missing directory `to`. Each record keeps its
// position. `from` is only read, and must not be in use. `progress` gets the
// steps that are done, and their total.
StatusOr<RescueReport> RescueProgramLog(
    Env* env, const std::string& from, const std::string& to,
    const std::function<void(uint64_t done, uint64_t total)>& progress);

}  // namespace strata::wal
