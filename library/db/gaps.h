#pragma once

#include <functional>
#include <vector>

#include "base/status.h"
#include "engine/key_bounds.h"
#include "strata/changes.h"
#include "strata/keep.h"

namespace strata {
class Db;
}  // namespace strata

// Rules and purges give the keys of one range histories of different lengths.
namespace strata::api {

// Db::Gaps at one revision.
using GapSource =
    std::function<StatusOr<std::vector<HistoryGap>>(const KeyBounds&)>;
// As in GapOptions. `db` outlives the result.
GapSource GapsAt(const Db& db, Revision revision, Revision until = {});

// Db::Changes between two revisions.
using ChangeLister = std::function<ChangeIterator(const KeyBounds&)>;
// `db` outlives the result.
ChangeLister ChangesBetween(Db* db, Revision after, Revision until);

// Splits `keys` into the parts that can be read and the gaps, and visits them
// in key order. Either visitor may be null.
//
// The purge of a prefix leaves a gap for each key. With `changes`, the parts
// between many such gaps are skipped unless they have a change.
Status ForEachPart(const GapSource& source, KeyBounds keys,
                   const std::function<Status(const KeyBounds&)>& known,
                   const std::function<Status(const HistoryGap&)>& unknown,
                   const ChangeLister& changes = nullptr);
// Returns the parts that ForEachPart visits as known.
StatusOr<std::vector<KeyBounds>> ListParts(
    const GapSource& source, const KeyBounds& keys,
    const ChangeLister& changes = nullptr);

}  // namespace strata::api
