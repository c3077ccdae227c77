#pragma once

#include <cstdint>
#include <optional>

#include "base/logger.h"
#include "base/types.h"
#include "engine/store/store.h"

namespace strata::node {

// The stored time of a readable revision, if it has one.
std::optional<Timestamp> TimeOfRevision(const engine::Store& store,
                                        Revision revision);

// Notices that history has become too old while the store was stopped. The
// store cannot tell that from a clock that was set ahead in the meantime.
class DowntimeWatch {
 public:
  // Call before each decision. The first call counts as the store's start.
  void Observe(int64_t wall_now);
  // Returns how long no write occurred after the revision `oldest_kept`, if
  // that pause exceeded `age` before the start. History may be discarded long
  // after that, at the next compaction. So the start is remembered until one
  // decision has reported it.
  std::optional<Duration> GapAfter(const engine::Store& store,
                                   Revision oldest_kept, Duration age);

 private:
  Timestamp now_;
  std::optional<Timestamp> started_;
  bool reported_ = false;
};

// Applies a retention by age to the stored times of the revisions, for the
// server and the library. Used by one thread at a time.
class HistoryAge {
 public:
  // The pointers outlive this object.
  HistoryAge(const engine::Store* store, Duration age, Logger* logger)
      : store_(store), age_(age), logger_(logger) {}

  // The revision that was current `age` before `wall_now`, or an earlier one
  // where the times leave a doubt. It reads a summary of the whole history.
  // Warns if a downtime has made all that precedes it too old.
  Revision OldestToKeep(int64_t wall_now);

 private:
  const engine::Store* const store_;
  const Duration age_;
  Logger* const logger_;
  DowntimeWatch downtime_;
};

}  // namespace strata::node
