#ifndef STRATA_DB_GAPS_H_
#define STRATA_DB_GAPS_H_

#include <functional>
#include <vector>

#include "base/status.h"
#include "db/key_bounds.h"
#include "strata/keep.h"

namespace strata {
class Db;
}  // namespace strata

// Rules and purges give the keys of one range histories of different lengths.
namespace strata::api {

// Db::Gaps at one revision.
using GapSource =
    std::function<StatusOr<std::vector<HistoryGap>>(const KeyBounds&)>;
// `db` outlives the result.
GapSource GapsAt(const Db& db, Revision revision);

// Splits `keys` into the parts that can be read and the gaps, and visits them
// in key order. Either visitor may be null.
Status ForEachPart(const GapSource& source, KeyBounds keys,
                   const std::function<Status(const KeyBounds&)>& known,
                   const std::function<Status(const HistoryGap&)>& unknown);

}  // namespace strata::api

#endif  // STRATA_DB_GAPS_H_
