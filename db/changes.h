#ifndef STRATA_DB_CHANGES_H_
#define STRATA_DB_CHANGES_H_

#include <functional>

#include "base/status.h"
#include "db/key_bounds.h"
#include "db/reads.h"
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

// Returns the revision of the last change of the keys in the span; 0 if there
// is none, and Unimplemented if the store cannot find it.
using FindLastChange =
    std::function<StatusOr<Revision>(const KeyBounds&, RevisionSpan)>;

// Db::Changes through a watch of `db`. `find_last` may be null.
ChangeIterator ReplayChanges(Db* db, WeakDb weak_db,
                             const ChangesOptions& options,
                             const FindLastChange& find_last);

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
