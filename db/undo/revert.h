#ifndef STRATA_DB_UNDO_REVERT_H_
#define STRATA_DB_UNDO_REVERT_H_

#include <optional>
#include <vector>

#include "base/status.h"
#include "db/undo/change.h"
#include "db/undo/revisions.h"
#include "strata/db.h"

namespace strata::undo {

// What a revert knows about values. To this class itself they are just bytes.
// Each method is called again for each attempt.
class ValueRules {
 public:
  virtual ~ValueRules() = default;

  // Removes what is not to be reverted.
  virtual Status Select(std::vector<RevisionDiff>* /*revisions*/) const {
    return Status::Ok();
  }
  // Whether Select would remove it. Such a change causes no conflict.
  virtual bool Ignores(const KeyDiff& /*diff*/) const { return false; }
  // Takes `diff` back in a later state of its key. False if they conflict.
  virtual bool TakeBack(const KeyDiff& diff,
                        std::optional<Record>* state) const;
  // May alter the plan, which leads from revision `now` back toward `past`.
  virtual Status Review(Revision /*past*/, Revision /*now*/,
                        std::vector<Change>* /*changes*/) const {
    return Status::Ok();
  }
};

// Db::Revert. REQUIRES: a subclass that reviews has `confirm` or `dry_run`
StatusOr<RevertResult> Revert(Db* db, const RevertOptions& options,
                              const ValueRules& rules);

}  // namespace strata::undo

#endif  // STRATA_DB_UNDO_REVERT_H_
