#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "library/db/undo/change.h"
#include "strata/db.h"

namespace strata::kubernetes {

// Finishes a revert by writing RevertPlan::later, one object in each revision.
// `root` is as in Reconsider.
//
// `result` is that of the revert's transaction. This corrects its outcomes and
// `complete`, and makes its revision the last one written. `first` gets the
// first one, or 0. Both are also set after an error.
Status WriteLater(Db* db, const std::string& root,
                  const std::vector<undo::Change>& later, RevertResult* result,
                  Revision* first);

}  // namespace strata::kubernetes
