#pragma once

#include <functional>
#include <utility>

#include "base/status.h"
#include "strata/db.h"

namespace strata::api {

// The second half of Db::Purge; `purged` is the result of the first. It omits
// what concerns only other keys. While the erasure waits, it polls
// `waits_for_caller`, which may be null, and gives up if that is true.
StatusOr<EraseResult> EraseAfterPurge(
    Db* db, StatusOr<EraseResult> purged, const EraseWatch& progress,
    const std::function<bool()>& waits_for_caller = nullptr);

// A purge removes even the record that a key was deleted. A program that keeps
// a copy with Changes or Diff would never learn of that delete, so such a read
// fails if it continues from a revision before Db::PurgedRevision.

// Exempts the reads that this thread starts during its lifetime. It is for the
// library's own reads, which keep no copy but must still fail at a gap. Like an
// author, it passes through every wrapper of a Db.
class AcrossPurges {
 public:
  AcrossPurges() : outer_(std::exchange(active_, true)) {}
  ~AcrossPurges() { active_ = outer_; }
  AcrossPurges(const AcrossPurges&) = delete;
  AcrossPurges& operator=(const AcrossPurges&) = delete;

  static bool active() { return active_; }

 private:
  static inline thread_local bool active_ = false;
  const bool outer_;
};

// The error of a read that continues from `after`, if `purged` is later.
Status CheckNoPurgeAfter(Revision after, Revision purged);

// Whether a diff must pass that check for the older of its revisions. One from
// the empty store cannot lack a delete.
inline bool IsFenced(Revision from, Revision to) {
  return from != to && from > Revision(1) && to > Revision(1);
}

}  // namespace strata::api
