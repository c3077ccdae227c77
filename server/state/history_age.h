#ifndef STRATA_SERVER_STATE_HISTORY_AGE_H_
#define STRATA_SERVER_STATE_HISTORY_AGE_H_

#include <cstdint>
#include <optional>

#include "base/logger.h"
#include "base/loop.h"
#include "base/types.h"
#include "engine/store/store.h"

namespace strata::server {

// The stored time of a readable revision, if it has one.
std::optional<Timestamp> TimeOfRevision(const engine::Store& store,
                                        Revision revision);

// Notices that a jump of the wall clock has made history too old.
class ClockJumpWatch {
 public:
  // Call before each decision. Time that passes between two calls is no jump.
  // Before the first, a jump cannot be told from a store that was closed.
  void Observe(int64_t wall_now, const Loop& loop);
  // Returns how long no write occurred after the revision `oldest_kept`, if
  // that pause exceeds `age` and may be a jump of the clock. History may be
  // discarded long after a jump, at the next compaction. So the largest jump is
  // remembered until this function has reported it once.
  std::optional<Duration> GapAfter(const engine::Store& store,
                                   Revision oldest_kept, Duration age);

 private:
  Timestamp now_;
  std::optional<Duration> offset_;  // the wall clock minus the monotonic one
  Duration step_ = {};              // the largest jump ahead of offset_
  Timestamp stepped_to_;
  bool reported_ = false;
};

// Applies a retention by age to the stored times of the revisions, for the
// server and the library. Used by one thread at a time.
class HistoryAge {
 public:
  // The pointers outlive this object.
  HistoryAge(const engine::Store* store, Duration age, const Loop* loop,
             Logger* logger)
      : store_(store), age_(age), loop_(loop), logger_(logger) {}

  // The revision that was current `age` before `wall_now`, or an earlier one
  // where the times leave a doubt. It reads a summary of the whole history.
  // Warns if a gap in the times has made all that precedes it too old.
  Revision OldestToKeep(int64_t wall_now);

 private:
  const engine::Store* const store_;
  const Duration age_;
  const Loop* const loop_;
  Logger* const logger_;
  ClockJumpWatch jumps_;
};

}  // namespace strata::server

#endif  // STRATA_SERVER_STATE_HISTORY_AGE_H_
