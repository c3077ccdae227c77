#ifndef STRATA_ARCHIVE_STANDBY_CATCH_UP_H_
#define STRATA_ARCHIVE_STANDBY_CATCH_UP_H_

#include <chrono>
#include <functional>

#include "base/loop.h"
#include "base/status.h"
#include "server/replication/entry_source.h"

namespace strata::archive {

// A primary counts as stopped once no entry has arrived for this long.
inline constexpr Duration kQuietTime = std::chrono::seconds(5);

// Waits on the progress of a standby. Its methods block.
struct CatchUp {
  // Returns once the standby has applied all that the source had at the call,
  // or with the error that keeps it from doing so. Canceled if `pause` says so.
  Status AwaitEnd() const;
  // After AwaitEnd: FailedPrecondition if more entries arrive within kQuietTime
  // of the last ones, or of `started` if there were none.
  Status AwaitQuiet(Time started) const;

  const server::EntrySource* source = nullptr;
  const Loop* clock = nullptr;
  // Sleeps; returns true to give up.
  std::function<bool(Duration)> pause = nullptr;
};

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_STANDBY_CATCH_UP_H_
