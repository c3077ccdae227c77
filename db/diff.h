#ifndef STRATA_DB_DIFF_H_
#define STRATA_DB_DIFF_H_

#include <algorithm>

#include "base/status.h"
#include "strata/diff.h"
#include "strata/read_view.h"

// Building blocks of the implementations of Db::Diff.
namespace strata::api {

inline Revision FromRevision(const DiffOptions& options) {
  return std::max(options.from, Revision(1));
}

// Compares the keys that `options` select by reading all of them in both views.
DiffIterator MergeViews(const ReadView& from, const ReadView& to,
                        const DiffOptions& options);

}  // namespace strata::api

#endif  // STRATA_DB_DIFF_H_
