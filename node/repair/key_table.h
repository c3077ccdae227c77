#pragma once

#include <set>

#include "engine/key_value.h"
#include "node/repair/attempt.h"
#include "node/repair/rewind.h"

// The repair of the key table. A row never changes, so every intact row on any
// page, even a free one, is a true part of the history. Two things can go
// wrong: a row may be missing, and a put may come back although a compaction
// has erased both it and the delete that followed.
namespace strata::node::repair {

// What the later steps need to know about the copied key table.
struct CopiedKeys {
  // The ranges of changes that the B+tree did not reach because of damage. Any
  // rows that the new database has in them come from other sources.
  ChangeRanges gaps = {};
  // The parts of the gaps that the index files do not cover, and that may
  // therefore lack changes of unknown keys.
  ChangeRanges doubted = {};
  // The parts of `doubted` that certainly lack changes, because revisions or
  // sub-revisions are skipped there.
  ChangeRanges holes = {};

  // The replay of the log begins after this entry, and the new key table ends
  // at this revision until then.
  LogPlace place = {};
  // False if nothing proves that the entry and the revision of `place` belong
  // together. The rows may then already have the writes of later entries, which
  // the replay repeats.
  bool is_proved = true;
  // The checksums of the rows after `place`, which the replay must recreate.
  RewoundRows rewound = {};
  // The damaged store had at least this revision, so the replay must reach it.
  Revision reached = {};

  // Set if a compaction after `reached` may have erased rows that the replayed
  // requests read.
  bool may_lack_versions = false;
  // Set if some rows have the placeholder kLostValue instead of their value.
  bool has_lost_values = false;
  // A put in a gap, up to this revision, may have been deleted and compacted.
  Revision maybe_deleted_up_to = {};
  // These revisions have a put from the log whose deadline is unknown.
  std::set<Revision> unknown_deadlines = {};
};

// Copies the key table's rows that the B+tree still reaches, and restores the
// others from free pages, the index files and the log. It then chooses where
// the replay of the log begins, and cuts the new key table back to that
// revision.
// REQUIRES: CopyTables and ReadKeptAccount have run
StatusOr<CopiedKeys> CopyKeys(Attempt* attempt);

}  // namespace strata::node::repair
