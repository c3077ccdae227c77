#pragma once

#include <functional>
#include <string>

#include "cmd/utl/common/context.h"
#include "wal/log_files.h"

namespace strata::utl {

// A piece of a segment, as a walk over the log meets it.
struct LogPiece {
  enum class Kind {
    kRecord,   // `record`
    kZeros,    // from the last record to the segment's end: not yet used
    kTorn,     // a write that a crash cut short; a start cuts it off
    kDamaged,  // `fault` says what is wrong; the rest of the segment is unread
  };
  Kind kind = Kind::kRecord;
  const wal::SegmentName& segment;
  uint64_t offset = 0;
  uint64_t bytes = 0;
  const wal::Record* record = nullptr;
  Status fault = {};
};

// Takes the log's lock. Not OK if the log has no segment, or is in use.
StatusOr<wal::LockedLog> LockToRead(const Context& context,
                                    const std::string& directory);

// Walks all segments of a locked log, in order. After damage, resumes at the
// next segment. `visit` gets every byte in order, and returns false to stop.
// Not OK if the log is unreadable or lacks a segment (reported after all other
// segments have been visited).
Status WalkLog(const Context& context, const wal::LogFiles& files,
               const std::function<bool(const LogPiece&)>& visit);

}  // namespace strata::utl
