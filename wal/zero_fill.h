#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "base/mutex.h"
#include "base/status.h"

namespace strata::wal {

// Decides whether zeros are worth writing. They double the bytes that the log
// writes, and save each sync an update of the file's metadata. That pays only
// while a sync covers less than 8 KiB and four entries on average.
class ZeroDemand {
 public:
  void CountEntry() { ++entries_; }
  // Takes the log's totals so far. Returns whether wanted() has changed.
  bool Update(uint64_t bytes, uint64_t syncs);
  bool wanted() const { return wanted_; }

 private:
  uint64_t bytes_ = 0;  // the totals at the last decision
  uint64_t syncs_ = 0;
  uint64_t entries_ = 0;  // since then
  bool wanted_ = true;
};

// Writes zeros into an allocated file on a loop, syncing each piece, so that
// later writes there need not update the file's metadata. That halves the cost
// of an fdatasync. The file may be in use: its writer claims bytes before it
// writes records to them, and zeros go only after the claimed range. While the
// next 8 MiB are ready, it runs at an eighth of the speed, because its syncs
// delay the log's.
//
// Thread-safe. Shared by its owner and by its posted step, which may run after
// the owner is destroyed.
class ZeroFill : public std::enable_shared_from_this<ZeroFill> {
 public:
  // `file` must not be shared: a sync failure is reported once per open file,
  // and the log must see it too, since its records may be affected.
  // `bytes_per_second` 0: unlimited.
  ZeroFill(std::unique_ptr<File> file, uint64_t begin, uint64_t end, Loop* loop,
           uint64_t bytes_per_second);

  void Start(bool paused = false);
  // The file has grown: fills it up to `end` too. REQUIRES: Start was called.
  void Extend(uint64_t end);
  // While paused it writes nothing. Afterwards it continues behind the claim.
  void SetPaused(bool paused);

  // After this call, no zeros are written before `end`.
  void Claim(uint64_t end);

  // Nothing is written any more once this returns. Waits for a running step.
  void Stop();

  // Not OK if a write or sync failed; the rest of the file is then as it was.
  Status status();

 private:
  void PostStep();
  void Step();
  bool WritePiece() REQUIRES(step_mutex_);
  Duration Pause();

  Loop* const loop_;
  const Duration pause_;     // between two pieces that are needed soon
  const std::string zeros_;  // for one write

  // Held while a step runs.
  Mutex step_mutex_ ACQUIRED_BEFORE(claim_mutex_);
  std::unique_ptr<File> file_ GUARDED_BY(step_mutex_);  // null once stopped
  Mutex claim_mutex_;
  uint64_t end_ GUARDED_BY(claim_mutex_);
  bool finished_ GUARDED_BY(claim_mutex_) = false;  // no step is posted
  bool paused_ GUARDED_BY(claim_mutex_) = false;
  uint64_t next_ GUARDED_BY(claim_mutex_);  // where the next zeros go
  uint64_t claimed_ GUARDED_BY(claim_mutex_);
  Status status_ GUARDED_BY(claim_mutex_);
};

}  // namespace strata::wal
