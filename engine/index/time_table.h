#pragma once

#include <functional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/index/memtable.h"
#include "engine/index/time_block.h"

// The side table that gives revisions their times and users
// (engine/index/format.md). Any thread. Errors are those of the view.
//
// Each flush adds the stamps of its revisions and moves the seal, which names
// the last of them. etcd and release 1.0 keep the table without updating it, so
// when a directory comes back:
//
//   they have written     those revisions have no stamps, which is true
//   they have compacted   readers skip the stamps, and the next flush drops
//   them the sealed row is gone or differs, and was not compacted
//                         the key table has been replaced: readers ignore the
//                         whole table, and the next flush erases it
//
// All of this is decided from the view, so a reader needs no writer's help.
namespace strata::engine {

// The last revision that was flushed together with the table. 0 if there is no
// table, or it describes another key table.
StatusOr<Revision> SealedRevision(const View& view);

// Loads the block of `revision`. REQUIRES: SealedRevision is not 0
Status ReadTimeBlock(const View& view, Revision revision, TimeBlock* block);
// The same block as it is stored, or nothing. It is valid until `row`, an
// iterator of Table::kTimes, moves.
StatusOr<std::string_view> SeekTimeBlock(Revision revision,
                                         View::Iterator* row);
// Calls `visit` with the summary of each block, from that of `from` on, while
// it returns true.
// REQUIRES: SealedRevision is not 0
Status ForEachTimeSpan(
    const View& view, Revision from,
    const std::function<StatusOr<bool>(const TimeSpan&)>& visit);

// Returns the clock's outline: a summary of the times that compactions have
// dropped, as spans in revision order. A new span begins where the clock
// stepped back, or where a pause between two writes may have been a jump ahead.
// Only the first and the last time of each span are stored. The outline has the
// latest 16 steps back and the 32 longest pauses, and lacks what etcd or Strata
// 1.3 has compacted.
// REQUIRES: SealedRevision is not 0
StatusOr<std::vector<TimeSpan>> ReadClockOutline(const View& view);

// Adds the table's changes to the `batch` that flushes `memtable` onto `view`.
// A store without any stamp gets no table.
Status FlushTimes(const View& view, const Memtable& memtable, Batch* batch);
// Adds the changes that drop most stamps before `revision`, but none of a row
// that `view` has. Their number is bounded; later flushes drop what is left.
// The changes also extend the summary that ReadClockOutline returns, up to
// `revision`.
Status DropTimesBefore(const View& view, Revision revision, Batch* batch);
// For a restore that skips to `revision`, whose row is empty. That changes no
// key, so the revision gets the time just after the last write's, if that has
// one. Every member that restores the same data thus stores the same time.
Status StampSkippedTo(const View& view, Revision revision, Batch* batch);

// For a repair, whose key table may lack the sealed row.

// As SealedRevision, but without a look at the key table.
StatusOr<Revision> UncheckedSeal(const View& view);
bool IsTimeBlockKey(std::string_view key);
// Adds the changes that make the table valid for a key table that ends at
// `last`, whichever of its rows are missing.
Status ResealTimes(const View& view, Revision last, Batch* batch);

}  // namespace strata::engine
