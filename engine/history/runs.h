#pragma once

#include <cstdint>

#include "engine/history/editor.h"

// The write buffer of kept history. Versions are stored in sorted runs, most of
// them in one large base run. A save copies the versions that a compaction is
// about to erase. If it wrote directly to the base run, it would rewrite a
// block for each changed key, so it writes a new run instead. Runs of similar
// sizes are merged, and all runs are merged into the base once they have a
// third of its size:
//
//   [ base                              ] [ six saves ] [ six saves ] [1] [1]
//
// A merge moves versions: each commit erases from the old runs what it adds to
// the new one. So a merge needs little spare space and no stored position, and
// other work can come between its commits.
namespace strata::engine::keep {

// Returns the ID of the run to which the next saved versions are written. That
// is the base run while it has at most `rewrite_bytes`, because a small base is
// cheap to rewrite.
uint64_t ChooseRun(int64_t rewrite_bytes, Progress* progress);

// Whether a merge of runs is unfinished or should begin. With `drains`, the
// caller wants the write buffer empty, so any buffered run is due to be merged
// into the base run.
bool MergeIsDue(const Progress& progress, bool drains);
// Whether saves must wait for merges.
bool BufferIsFull(const Progress& progress);
// Adds as much of a merge of runs to `editor` as fits into one commit.
// REQUIRES: MergeIsDue, and no sweep (a removal of unreadable rows) is partly
// done
Status MergeSome(const View& view, bool drains, Editor* editor,
                 Progress* progress);

}  // namespace strata::engine::keep
