#ifndef STRATA_API_CHANGES_H_
#define STRATA_API_CHANGES_H_

#include "base/status.h"
#include "strata/changes.h"

namespace strata::api {

// The revisions in (after, until].
struct RevisionSpan {
  // Applies the defaults of `options` and refuses future revisions.
  static StatusOr<RevisionSpan> Of(const ChangesOptions& options,
                                   Revision current);
  bool empty() const { return after >= until; }

  Revision after{};
  Revision until{};
};

}  // namespace strata::api

#endif  // STRATA_API_CHANGES_H_
