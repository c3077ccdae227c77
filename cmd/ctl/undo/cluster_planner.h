#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/status.h"
#include "cmd/ctl/command.h"
#include "cmd/ctl/undo/cluster.h"
#include "cmd/ctl/undo/plan.h"
#include "cmd/ctl/undo/selection.h"
#include "strata/archive_options.h"

namespace strata::ctl::undo {

struct PlanRequest {
  Selection selection = {};
  bool keep_new = false;
  bool only_deleted = false;
  bool raw = false;
  bool for_kubectl = false;                   // as in ObjectPlannerOptions
  std::string connection = {};                // Context::connection_arguments
  std::optional<bool> atomic = std::nullopt;  // as in UndoOptions
  std::string by = {};

  // Exactly one is set. before_deletion needs a namespace or named keys.
  int64_t to_revision = 0;
  std::optional<int64_t> to_time = std::nullopt;  // nanoseconds since 1970
  bool before_deletion = false;

  ArchiveOptions archive = {};  // without a URL, the cluster's history is used
  std::string timeline = {};
  bool allow_foreign_archive = false;

  std::string path = {};       // of the plan
  bool temporary = false;      // see PlanHeader
  std::string temp_dir = {};   // for the archive's scratch store
  std::string temp_file = {};  // an unused path there
};

// Compares the past with the present and saves the difference. Writes nothing
// to the cluster. An error from `progress` cancels the work.
StatusOr<std::unique_ptr<Plan>> MakePlan(
    const World& world, Cluster* cluster, const PlanRequest& request,
    const std::function<Status(const std::string& text)>& progress);

}  // namespace strata::ctl::undo
