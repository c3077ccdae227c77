#ifndef STRATA_ARCHIVE_WRITER_RETENTION_H_
#define STRATA_ARCHIVE_WRITER_RETENTION_H_

#include <cstdint>
#include <utility>

#include "archive/format/archive.h"
#include "base/status.h"
#include "strata/types.h"

namespace strata::archive {

// Deletes what is not needed to restore any point of the last `period`. Used by
// one thread.
class Retention {
 public:
  // `archive` must outlive this object. REQUIRES: `period` is positive
  Retention(const Archive* archive, Duration period)
      : archive_(archive), period_(period) {}

  // Keeps the newest complete base of `own` that is older than the period, and
  // all that follows it. If there is such a base, it deletes the chains before
  // it, and the ancestors of `own` that have ended before the period. No other
  // timeline is touched: it may be another cluster's. Also deletes the parts of
  // bases whose upload was abandoned. Blocks; may be repeated after an error.
  Status Apply(const Timeline& own, int64_t wall_now);

 private:
  Status ExpireAncestors(const Timeline& own, int64_t cutoff);

  const Archive* const archive_;
  const Duration period_;
  std::pair<TimelineId, LogIndex> finished_;  // the last expiry
};

}  // namespace strata::archive

#endif  // STRATA_ARCHIVE_WRITER_RETENTION_H_
