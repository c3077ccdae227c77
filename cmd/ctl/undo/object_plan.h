#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/ctl/undo/cluster.h"
#include "cmd/ctl/undo/plan.h"
#include "extras/kubernetes/object_planner.h"

namespace strata::ctl::undo {

// Runs a kubernetes::ObjectPlanner, with the changes of objects in a spool.
// Used by one thread.
class ObjectPlan {
 public:
  using Sink = std::function<Status(Change)>;

  ObjectPlan(Env* env, std::string spool_path,
             kubernetes::ObjectPlannerOptions options, Sink sink)
      : env_(env),
        spool_path_(std::move(spool_path)),
        planner_(std::move(options)),
        sink_(std::move(sink)) {}

  // The order stays. Before the first object, changes reach the sink
  // immediately.
  Status Add(Change change);
  Status Finish();
  const std::vector<std::string>& warnings() const {
    return planner_.warnings();
  }

 private:
  Env* const env_;
  const std::string spool_path_;
  kubernetes::ObjectPlanner planner_;
  const Sink sink_;
  std::unique_ptr<Spool> spool_;
};

// A guard covers only its own key, but a write is safe because of others too.
// So this judges the remaining writes of a plan that has waited. Aborted if one
// would now be left out, say because its encryption key was retired.
Status RecheckObjects(Cluster* cluster, const Plan& plan);

// Checks that the objects that an undo has brought back are still there once
// the controllers have seen them. Used by one thread.
class SurvivalCheck {
 public:
  // `root` is PlanHeader::intent_root. If it is empty, nothing is checked.
  explicit SurvivalCheck(std::string root) : root_(std::move(root)) {}

  // Takes each change that was written.
  void Add(const Change& change);
  // Takes those that an earlier run has applied.
  Status AddEarlier(const Plan& plan);
  // Waits a moment, and returns the keys of those that were deleted again.
  StatusOr<std::vector<std::string>> FindDeleted(Db* db) const;

 private:
  const std::string root_;
  std::map<std::string, std::string> uids_;  // by key
};

}  // namespace strata::ctl::undo
