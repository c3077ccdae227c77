#pragma once

#include <optional>
#include <vector>

#include "base/status.h"
#include "library/db/undo/change.h"
#include "library/db/undo/revisions.h"
#include "strata/db.h"

namespace strata::undo {

// Decides what a revert does with values. This class compares them as bytes.
// The commands have a subclass for Kubernetes' objects, in which a controller's
// update of a status is no conflict. Each attempt calls the methods again.
class ValueRules {
 public:
  virtual ~ValueRules() = default;

  // Removes the changes and revisions that are not to be reverted.
  virtual Status Select(std::vector<RevisionDiff>* /*revisions*/) const {
    return Status::Ok();
  }
  // Whether Select would remove this change. Such a change causes no conflict.
  virtual bool Ignores(const KeyDiff& /*diff*/) const { return false; }
  // `*state` is a later state of the key. Replaces it with the state that the
  // key would have without `diff`, or returns false if the two conflict.
  virtual bool TakeBack(const KeyDiff& diff,
                        std::optional<Record>* state) const;
  // May alter the plan, which leads from revision `now` back toward `past`. The
  // revert's transaction omits the changes that it marks with Change::alone,
  // and the caller must write those afterwards.
  virtual Status Review(Revision /*past*/, Revision /*now*/,
                        std::vector<Change>* /*changes*/) const {
    return Status::Ok();
  }
};

// Db::Revert with these rules.
// REQUIRES: if `rules` overrides Review, `options` has `confirm` or `dry_run`
StatusOr<RevertResult> Revert(Db* db, const RevertOptions& options,
                              const ValueRules& rules);

}  // namespace strata::undo
