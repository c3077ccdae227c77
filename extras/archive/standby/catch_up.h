#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/standby/archive_source.h"

namespace strata::archive {

// How long a promotion waits for further entries from a primary that uploads at
// this interval: from 5 s to about a minute.
Duration QuietTime(std::optional<Duration> interval);

// What a promotion knows about the primary, for the operator. `quiet` is the
// time since an entry arrived; `safe` says whether the archive was read to its
// end.
std::string PrimaryWarning(std::optional<Duration> interval, Duration quiet,
                           const Status& safe);

// Waits on the progress of a standby. Its methods block.
struct CatchUp {
  // Returns once the standby has applied all that the source had at the call,
  // or with the error that keeps it from doing so. Canceled if `pause` says so.
  Status AwaitEnd() const;
  // After AwaitEnd: FailedPrecondition if more entries arrive within `quiet`
  // of the last ones, or of `started` if there were none.
  Status AwaitQuiet(Time started, Duration quiet) const;

  ArchiveSource* source = nullptr;
  const Loop* clock = nullptr;
  // Sleeps; returns true to give up.
  std::function<bool(Duration)> pause = nullptr;
};

}  // namespace strata::archive
