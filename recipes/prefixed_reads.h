#pragma once

#include <cstddef>
#include <string_view>

#include "library/db/reads.h"
#include "strata/db.h"

// The views and changes of a prefixed Db. They wrap those of the underlying Db,
// so they have the same speed and hold revisions in the same way.
namespace strata {

ReadView PrefixedView(ReadView view, std::string_view prefix,
                      api::WeakDb prefixed);
ChangeIterator PrefixedChanges(Db* db, std::string_view prefix,
                               const ChangesOptions& options);
DiffIterator PrefixedDiff(const Db& db, std::string_view prefix,
                          const DiffOptions& options);

StatusOr<std::vector<HistoryGap>> PrefixedGaps(const Db& db,
                                               const std::string& prefix,
                                               const GapOptions& options);

// Removes the first `size` bytes of the change's keys.
void CutPrefix(size_t size, WatchedChange* change);

// Replaces the hint of Reason::kCompacted with one from the gaps of `prefixed`.
Status WithOwnHint(const Status& status, const Db& prefixed,
                   const GapOptions& keys);

}  // namespace strata
