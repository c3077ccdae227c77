#ifndef STRATA_DB_CHANGES_H_
#define STRATA_DB_CHANGES_H_

#include "base/status.h"
#include "engine/errors.h"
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

// Repeats a read of the current revision if a compaction overtakes it.
template <typename Read>
auto RetryIfOvertaken(const Read& read) {
  constexpr int kAttemptsMax = 8;
  auto result = read();
  for (int i = 1;
       i < kAttemptsMax && result.status().reason() == Reason::kCompacted;
       ++i) {
    result = read();
  }
  return result;
}

}  // namespace strata::api

#endif  // STRATA_DB_CHANGES_H_
