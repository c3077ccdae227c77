#ifndef STRATA_SERVER_REPAIR_KEY_TABLE_H_
#define STRATA_SERVER_REPAIR_KEY_TABLE_H_

#include <string_view>
#include <vector>

#include "engine/key_value.h"
#include "server/repair/attempt.h"

// The repair of the key table. A row never changes, so every intact row in any
// page is a true part of the history. The dangers are rows that are missing,
// and puts whose delete a compaction has erased.
namespace strata::server::repair {

// Stands for a value that is lost while the index has the rest of its row, so
// that the log's requests find the key, and lead to the same revisions.
inline constexpr std::string_view kLostValue =
    "\xff lost in a repair 9f3c6be1d4a07528";

// The changes in [begin, end).
struct ChangeRange {
  engine::ChangeId begin;
  engine::ChangeId end;
};

struct CopiedKeys {
  // Whether a change of `revision` may have come from outside the tree.
  bool IsInGap(Revision revision) const;

  std::vector<ChangeRange> gaps = {};  // in order
  Revision last = {};
  LogIndex applied = {};      // the rows have the log's writes up to this entry
  bool may_be_ahead = false;  // they may also have later deletes
  bool log_may_be_older = false;  // than the rows
  bool has_lost_values = false;
  // A put in a gap, up to this revision, may have been deleted and compacted.
  Revision maybe_deleted_up_to = {};
};

// Copies the rows of the tree, and fills its gaps from the other pages, the
// index files and the log. REQUIRES: CopyTables has run
StatusOr<CopiedKeys> CopyKeys(Attempt* attempt);

// Replaces each put of kLostValue with a delete.
Status DeleteLostValues(const CopiedKeys& keys, Attempt* attempt);

}  // namespace strata::server::repair

#endif  // STRATA_SERVER_REPAIR_KEY_TABLE_H_
