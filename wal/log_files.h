#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "wal/format.h"

// Finds and locks the files of a log, without reading its records.
namespace strata::wal {

// The extension of the files that keep the bytes of torn ends.
inline constexpr char kTornExtension[] = ".torn";

// The names of the segments in `directory`, in sequence order. DataLoss for a
// `.wal` file with an invalid name; other files are ignored.
StatusOr<std::vector<SegmentName>> ListSegments(Env* env,
                                                const std::string& directory);

// Returns the segments needed to read the entries after `index`, beginning with
// the last one that starts at or before `index`. NotFound if all start after
// it, DataLoss if one is missing.
StatusOr<std::vector<SegmentName>> SelectSegments(
    const std::vector<SegmentName>& names, const std::string& directory,
    LogIndex index);

// Returns the longest suffix of `names` with consecutive sequence numbers.
std::vector<SegmentName> NewestRun(const std::vector<SegmentName>& names);

// Some or all segments of a log.
struct LogFiles {
  Env* env = nullptr;
  std::string directory = {};
  std::vector<SegmentName> names = {};
  // The log is durable up to here, and so must reach this place.
  std::optional<LogPlace> synced = {};

  std::string PathOf(const SegmentName& name) const {
    return JoinPath(directory, name.ToString());
  }
  // The same log, with only these segments.
  LogFiles With(std::vector<SegmentName> segments) const {
    return {env, directory, std::move(segments), synced};
  }
  // The offset of `synced` if it is in this segment; otherwise 0.
  uint64_t SyncedOffsetIn(const SegmentName& name) const {
    return synced && synced->segment == name ? synced->offset : 0;
  }
  // DataLoss unless the last segment is that of `synced`, or a later one.
  Status CheckLastSegment() const;
};

// Lists all segments of a log, which may be written concurrently.
StatusOr<LogFiles> ListLog(Env* env, const std::string& directory);

// A log that no other program writes while this object exists.
struct LockedLog {
  LogFiles files;
  std::unique_ptr<File> last;  // has the lock; null if there is no segment
};

// Takes the log's lock, which is the lock of its last segment: exclusive for
// writing, and shared with OpenMode::kReadOnly. Unavailable, naming the holder,
// if the log is in use.
StatusOr<LockedLog> LockLog(Env* env, const std::string& directory,
                            OpenMode mode);

}  // namespace strata::wal
