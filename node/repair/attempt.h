#pragma once

#include <optional>
#include <vector>

#include "engine/history/progress.h"
#include "node/directory/data_dir.h"
#include "node/repair/damaged_file.h"
#include "node/repair/damaged_log.h"
#include "node/repair/draft.h"
#include "node/repair/file_state.h"
#include "node/repair/findings.h"
#include "node/repair/log_places.h"
#include "node/repair/page_search.h"

namespace strata::node::repair {

// The rules and the bookkeeping that a store has recorded for its kept history.
// The repair compares the sizes in `progress` with the rows that it finds, to
// learn which parts of that table are incomplete.
struct KeptAccount {
  engine::keep::Policy policy;
  engine::keep::Progress progress;
};

// The inputs and the results of one attempt to build the new database from one
// state (committed version) of the damaged file. Every step of the repair takes
// it. A failed attempt is discarded as a whole. Used by one thread.
struct Attempt {
  const RepairOptions& options;
  const DamagedFile& file;
  const FoundPages& found;  // empty if the newest state is whole
  const DamagedLog& log;
  const DataPaths& paths;
  const FileState& state;
  // The file may have had later commits than `state`, and the log cannot
  // replace them. Their rows can then be found only by a search of the pages.
  bool is_outdated;

  // An earlier attempt replayed the log from this revision, and its result
  // contradicted the intact rows, so this attempt must begin its replay later.
  // It is 0 in the first attempt.
  Revision failed_rewind;

  LogPlaces places;
  Draft draft;
  Findings findings;
  // The rules and the progress of kept history, if the state has them intact.
  // ReadKeptAccount sets this.
  std::optional<KeptAccount> kept = std::nullopt;
  // Key ranges within the damaged parts of the kept-history table that are
  // known to be complete, because two intact neighboring rows of a damaged leaf
  // enclose them. They are in order. CopyTables sets this.
  std::vector<Gap> closed_kept_gaps = {};
};

}  // namespace strata::node::repair
