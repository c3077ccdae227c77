#pragma once

#include <vector>

#include "base/status.h"
#include "strata/db.h"

// Reads what a revert takes back.
namespace strata::undo {

// What one revision did. A key is listed once, even if it was written twice.
struct RevisionDiff {
  Revision revision = {};
  std::vector<KeyDiff> keys = {};
  // Whether the revision belongs in RevertResult::partial, and in
  // RevertResult::uncertain.
  bool partial = false;
  bool uncertain = false;
};

// Returns the selected revisions, the newest first, or an error of Db::Revert.
// `latest` is the default of RevertOptions::until.
StatusOr<std::vector<RevisionDiff>> ReadRevisions(Db* db,
                                                  const RevertOptions& options,
                                                  Revision latest);

}  // namespace strata::undo
