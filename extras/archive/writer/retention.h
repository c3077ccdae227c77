#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "extras/archive/format/archive.h"
#include "strata/types.h"

namespace strata::archive {

// Deletes what is not needed to restore any point of the last `period`. It
// reads no wall clock, so a wrong one deletes nothing. Used by one thread.
class Retention {
 public:
  struct Caution {
    bool damaged = false;  // the archive is known to have a bad object
    bool replaced =
        false;  // a relative is the cluster that counts, so all stay
  };

  // `archive` must outlive this object. REQUIRES: `period` is positive
  Retention(const Archive* archive, Duration period, Duration base_interval)
      : archive_(archive),
        period_(period),
        max_step_(std::max(base_interval, period / 8)) {}

  // Keeps the newest complete base of `own` that is older than the period, and
  // all that follows it. If there is such a base, it deletes the chains before
  // it, and the older relatives of `own` that have ended before the period. No
  // other timeline is touched: it may be another cluster's. Also deletes the
  // parts of bases whose upload was abandoned.
  //
  // Deletes a few hundred objects at most, and returns whether it is done.
  // `now` is monotonic. Blocks; may be repeated after an error.
  StatusOr<bool> Apply(const Timeline& own, Time now, Caution caution);

 private:
  StatusOr<bool> IsUsable(const BaseName& base, bool read);
  void Observe(TimelineId id, const std::vector<BaseName>& bases, Time now);
  StatusOr<bool> ExpireRelative(const Timeline& own, int64_t cutoff) const;

  const Archive* const archive_;
  const Duration period_;
  const Duration max_step_;  // the most that counts between two bases
  TimelineId observed_;
  // By BaseName::upload: when each base of observed_ was taken at the latest.
  std::map<uint64_t, Time> taken_;
  std::pair<TimelineId, LogIndex> finished_;  // the last expiry
  std::map<uint64_t, bool> intact_;  // by upload: the bases that were read
};

}  // namespace strata::archive
