#ifndef STRATA_ENGINE_KEEP_RUNS_H_
#define STRATA_ENGINE_KEEP_RUNS_H_

#include <cstdint>

#include "engine/keep/editor.h"

// The write buffer of kept history. A save that went to the base would rewrite
// a block for each changed key. So it writes a new run, runs of similar sizes
// are merged, and all go to the base once they are a good part of its size:
//
//   [ base                              ] [ six saves ] [ six saves ] [1] [1]
//
// A merge moves versions: each commit erases what it adds. So it needs no spare
// space and no position, and other work can come between its commits.
namespace strata::engine::keep {

// The run for the next save. A base of up to `rewrite_bytes` takes it directly.
uint64_t ChooseRun(int64_t rewrite_bytes, Progress* progress);

// With `drains`, all runs are due for the base.
bool MergeIsDue(const Progress& progress, bool drains);
// Whether saves must wait for merges.
bool BufferIsFull(const Progress& progress);
// Fills one commit. REQUIRES: MergeIsDue, and no sweep has begun
Status MergeSome(const View& view, bool drains, Editor* editor,
                 Progress* progress);

}  // namespace strata::engine::keep

#endif  // STRATA_ENGINE_KEEP_RUNS_H_
