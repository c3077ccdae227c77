#pragma once

#include "base/status.h"
#include "base/types.h"

namespace strata::engine {

// The revisions that may have been current at some time.
struct TimeBounds {
  // The only one, or the errors of Db::RevisionAt.
  StatusOr<Revision> Exact() const;

  Revision earliest = {};
  Revision latest = {};
  // If those differ: whether clocks are the cause, and not missing times.
  bool ambiguous = false;
  Revision compacted = {};  // nothing before it is kept; a bound may be
};

}  // namespace strata::engine
