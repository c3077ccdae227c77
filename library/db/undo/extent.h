#pragma once

#include <cstdint>
#include <span>

#include "base/status.h"
#include "strata/db.h"

// Finds out whether a revision had more changes than a revert has read.
namespace strata::undo {

// How much of one revision a revert has read. Say revision 5 has put item/tea
// and then index/tea, and a revert has read the changes under item/. It has
// selected 1 change, and the revision:
//
//   is not compacted, or rules keep both keys    has 2 changes
//   is compacted, and no rule keeps index/       lacks changes
//   is older than a purge of index/tea           lacks changes
//
// The last two look alike, and neither shows which key is missing.
struct Extent {
  bool is_all_selected() const { return !may_have_more && !lacks_changes; }

  Revision revision = {};
  uint32_t selected = 0;  // the changes that the revert has read
  // The revision has also changed keys that the revert has not selected, or the
  // user lacks the permission to find out.
  bool may_have_more = false;
  // The revision is compacted, and the changes that can still be read may not
  // be all that it had.
  bool lacks_changes = false;
};

// Sets `may_have_more` and `lacks_changes` of each extent where they apply, but
// never clears them. `extents` has the newest revision first. REQUIRES: the
// selected changes were read from `db` with `options`, before this call.
Status MeasureRevisions(Db* db, const RevertOptions& options,
                        std::span<Extent> extents);

}  // namespace strata::undo
