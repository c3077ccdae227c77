#ifndef STRATA_WAL_LIVE_LOG_H_
#define STRATA_WAL_LIVE_LOG_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"

namespace strata::wal {

// The end of a log, as a reader found it.
struct LiveLog {
  std::string metadata = {};
  LogIndex commit = {};                   // of the last hard state
  std::vector<raft::Entry> entries = {};  // consecutive; perhaps uncommitted
  uint32_t crc = 0;                       // of all records
  bool has_writer = false;                // the last segment is locked
};

// Reads the entries after `applied` from a log that another process may be
// writing, with all that was written before the call. Takes no lock and changes
// nothing. A torn tail is ignored. Unavailable if the log continues after a
// received snapshot that is newer than `applied`.
//
// A writer can also cause an error, by removing a segment or by being in the
// middle of a write. So only an error that persists means damage.
StatusOr<LiveLog> ReadLiveLog(Env* env, const std::string& directory,
                              LogIndex applied);

}  // namespace strata::wal

#endif  // STRATA_WAL_LIVE_LOG_H_
