#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "base/loop.h"
#include "base/mutex.h"
#include "base/types.h"

namespace strata::archive {

// What a member knows about the time at which an entry was committed.
struct CommitTime {
  static constexpr int64_t kUnbounded = INT64_MAX;

  int64_t uncertainty = 0;  // how long before its application that may be
  int64_t clock_step = 0;   // by which the wall clock jumped before it
};

// Bounds commit times, which the log does not have. An entry is committed
// before it is applied, and after the start of any read barrier that ended
// without it. A member that is down, frozen, slow or cut off completes no
// barrier.
class CommitClock {
 public:
  // All entries after `applied` were committed after `began`. If `alone`, this
  // member commits them itself until the membership changes. Any thread.
  void Confirm(Time began, LogIndex applied, bool alone);

  // These are called by the thread that applies.
  void Start(Time now, int64_t wall_now);
  // For a batch that begins with entry `first`.
  CommitTime Stamp(LogIndex first, Time now, int64_t wall_now);
  void OnMembershipChange();

 private:
  struct Barrier {
    Time began = {};
    LogIndex applied = {};
    bool alone = false;
  };

  Mutex mutex_;
  Barrier newest_ GUARDED_BY(mutex_);
  std::atomic<bool> has_news_ = false;  // saves Stamp the lock

  // Used by the thread that applies.
  std::optional<Time> floor_;
  bool alone_ = false;
  LogIndex stamped_;         // the first entry of the last batch
  LogIndex changed_;         // and of the last one that changed the membership
  int64_t wall_offset_ = 0;  // from the monotonic clock
};

}  // namespace strata::archive
