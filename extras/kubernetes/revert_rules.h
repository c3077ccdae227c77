#pragma once

#include <string>
#include <utility>
#include <vector>

#include "library/db/undo/revert.h"

namespace strata::kubernetes {

struct RevertRulesOptions {
  std::string root = {};
  bool is_one = false;       // the user has named one revision
  bool raw = false;          // objects are only ordered, and compared as bytes
  bool for_kubectl = false;  // as in ObjectPlannerOptions
  // As in CommandLine.
  std::string connection = {};
  std::string command = {};
};

// What the last call of Review has decided.
struct RevertPlan {
  std::vector<undo::Change> changes = {};  // only with `for_kubectl`
  // If two objects have one kind, the revert's transaction writes no object.
  // The caller writes them afterwards, in this order; see revert_writer.h.
  std::vector<undo::Change> later = {};
  std::string warning = {};  // of WriteOrder::Settle
};

// Reverts the intent of Kubernetes' objects, and the bytes of other keys.
class RevertRules : public undo::ValueRules {
 public:
  // `db` and `plan` outlive this object.
  RevertRules(Db* db, RevertRulesOptions options, RevertPlan* plan)
      : db_(db), options_(std::move(options)), plan_(plan) {}

  Status Select(std::vector<undo::RevisionDiff>* revisions) const override;
  bool Ignores(const KeyDiff& diff) const override;
  bool TakeBack(const KeyDiff& diff,
                std::optional<Record>* state) const override;
  Status Review(Revision past, Revision now,
                std::vector<undo::Change>* changes) const override;

 private:
  bool HasObject(const KeyDiff& diff) const;
  Status JudgeObjects(Revision past, Revision now,
                      std::vector<undo::Change>* changes) const;
  Status OrderObjects(std::vector<undo::Change>* changes) const;

  Db* const db_;
  const RevertRulesOptions options_;
  RevertPlan* const plan_;
};

}  // namespace strata::kubernetes
