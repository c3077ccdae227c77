#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "base/status.h"
#include "wal/wal.h"
#include "wal/zero_fill.h"

namespace strata::wal {

// A future segment: an allocated, locked file without records.
struct PreparedSegment {
  std::string path = {};
  std::unique_ptr<File> file = {};
  std::shared_ptr<ZeroFill> fill = {};  // may still be running; null if none
  uint64_t bytes = 0;                   // allocated
};

// The size at which the first segment of a log starts.
uint64_t FirstSegmentBytes(const WalOptions& options);

// Allocates FirstSegmentBytes in the empty `file` and writes `header`, with
// zeros behind it if the log uses them. Does not sync.
Status WriteSmallSegment(File* file, std::string header,
                         const WalOptions& options);

// Begins to write zeros into [begin, end) of the allocated file at `path`.
// Returns null if the log uses no zeros.
StatusOr<std::shared_ptr<ZeroFill>> StartZeroFill(Env* env,
                                                  const std::string& path,
                                                  uint64_t begin, uint64_t end,
                                                  const WalOptions& options,
                                                  bool paused);

// Keeps one segment ready ahead of need, as `0.tmp` or `1.tmp`: allocated
// early, so that a full disk shows early, and filled with zeros in the
// background once it is about to be used. Used by the log's thread; any thread
// may call Drop().
class SegmentPreparer {
 public:
  // How far the next segment is to be prepared.
  struct Goal {
    uint64_t bytes = 0;
    bool filled = false;  // REQUIRES: `bytes` is the size of a full segment

    friend bool operator==(const Goal&, const Goal&) = default;
  };

  SegmentPreparer(Env* env, std::string directory, const WalOptions& options,
                  Logger* logger);
  // Removes the prepared segment.
  ~SegmentPreparer();

  // Prepares the segment `sequence`, or prepares it further. After an error
  // there is none, and Take() makes one.
  Status Prepare(uint64_t sequence, const Goal& goal);

  // Returns a full-size segment: the prepared one, or else a new one.
  // ResourceExhausted leaves no file behind and may be retried.
  StatusOr<PreparedSegment> Take(uint64_t sequence);

  // An empty file for the segment `sequence`, without any space allocated.
  StatusOr<PreparedSegment> TakeEmpty(uint64_t sequence);

  // Pauses or resumes the zeros of this and all later segments.
  void PauseZeros(bool paused);

  // The size of the prepared segment; 0 if there is none.
  uint64_t bytes() const { return ready_bytes_; }
  // Removes the prepared segment, to free its space.
  void Drop();

  // Removes a segment that could not be used.
  void Discard(PreparedSegment segment);

  // Removes segments that an earlier process prepared.
  static Status RemoveLeftovers(Env* env, const std::string& directory);

 private:
  // Creates `segment` if it has no file, and grows it. Removes it on failure.
  Status Reach(uint64_t sequence, const Goal& goal, PreparedSegment* segment);
  Status TryReach(uint64_t sequence, const Goal& goal,
                  PreparedSegment* segment);

  Env* const env_;
  const std::string directory_;
  const WalOptions options_;
  Logger* const logger_;

  bool zeros_paused_ = false;  // used by the log's thread

  std::atomic<uint64_t> ready_bytes_{0};  // written with mutex_ held
  Mutex mutex_;  // also held while a file is created or removed
  PreparedSegment ready_ GUARDED_BY(mutex_);  // no file: none
};

}  // namespace strata::wal
