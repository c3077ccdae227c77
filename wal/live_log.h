#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"
#include "raft/types.h"
#include "wal/format.h"

namespace strata::wal {

// Where a log ended when it was read.
struct LogEnd {
  SegmentName segment = {};
  uint64_t last_record = 0;  // its offset
  uint32_t last_crc = 0;     // the log's checksum in it
  uint64_t offset = 0;       // after it
  bool has_writer = false;   // the segment was locked
};

// The last entries of a log.
struct LiveLog {
  std::string metadata = {};
  LogIndex commit = {};                   // of the last hard state
  std::vector<raft::Entry> entries = {};  // consecutive; perhaps uncommitted
  LogEnd end = {};
};

// Reads the entries after `applied` from a log that another process may be
// writing, with all that was written before the call. Takes no lock and changes
// nothing. A torn tail is ignored. Unavailable if the log continues after a
// received snapshot that is newer than `applied`.
//
// A writer can also cause an error, by removing a segment or by being in the
// middle of a write. So only an error that persists means damage.
//
// With `last`, an entry that is known to be committed, reading stops there, and
// LiveLog::end is not set.
StatusOr<LiveLog> ReadLiveLog(Env* env, const std::string& directory,
                              LogIndex applied,
                              std::optional<LogIndex> last = std::nullopt);

// Whether ReadLiveLog would find the same end again. Reads only a few bytes.
StatusOr<bool> StillEndsAt(Env* env, const std::string& directory,
                           const LogEnd& end);

}  // namespace strata::wal
