#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cmd/utl/common/context.h"
#include "wal/wal.h"

namespace strata::utl {

// The result of checking a log.
struct LogReport {
  std::vector<Status> faults;
  std::string metadata;   // of the first record
  uint64_t segments = 0;  // those that a start would read, and older ones
  uint64_t records = 0;
  LogIndex first_index;  // from here on no entry is missing; 0: none
  LogIndex last_index;   // the last entry, or a later snapshot
  raft::HardState hard_state;
  std::vector<WalSnapshot> snapshots;
  // The last snapshot that replaced entries which this log never had.
  LogIndex received_snapshot;
  // The membership changes that can be read, even in a damaged log.
  std::vector<raft::Entry> membership_changes;
  std::vector<raft::Entry> entries;  // after the oldest usable snapshot
  std::string torn;                  // the tail that a start would cut, if any

  bool whole() const { return faults.empty(); }
};

// Checks the whole log as startup would: frames, checksums, order, contents and
// tail. `applied` is the db file's applied index; a log that ends before it is
// damaged. Not OK if the log is missing, in use or unreadable.
StatusOr<LogReport> CheckLog(const Context& context,
                             const std::string& directory, LogIndex applied);

}  // namespace strata::utl
