#pragma once

#include <string_view>

#include "node/repair/kept_view.h"
#include "node/repair/tables.h"

// These functions edit the blocks of kept history in the new database. Each
// requires a valid table with its rules and its keep::Progress row, and updates
// the sizes that this row records.
namespace strata::node::repair {

inline bool IsBlockOfVersions(std::string_view row_key) {
  return row_key.starts_with(keep::kVersionsRow) ||
         row_key.starts_with(keep::kBufferedRow);
}

// Removes the kept versions that ended after Progress::saved. A compaction was
// still copying them from the key table, and the new store copies them again.
Status DropUnsavedVersions(Draft* draft);

// Adds to kept history the versions in `blocks` that it lacks. A kept version
// never changes, so even an outdated block from a free page is correct. If the
// journal (the list of kept changes) is complete, a version that it does not
// list was purged, and is left out.
Status AddSpareVersions(const FoundRows& blocks, bool has_whole_journal,
                        Attempt* attempt);

// Truncates the journal (the list of kept changes) at Progress::saved, and
// writes the missing summary rows of its blocks. With `restores_entries`, it
// also rebuilds lost blocks, in memory. That is possible because each kept
// change is the put or the delete of a kept version, or a put that the key
// table still has.
Status RewriteJournal(bool restores_entries, Attempt* attempt);

}  // namespace strata::node::repair
