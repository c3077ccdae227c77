#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "node/directory/stored_cluster.h"
#include "strata/replication.h"

// Seeds a shared log from a database that is no instance's directory
// (node/replication/shared/format.md).
namespace strata::node {

struct SeedOptions {
  // Records to add to the meta table.
  TableRows meta = {};
  // Called often, with the bytes so far and in all. An error ends the work.
  std::function<Status(std::string_view phase, uint64_t done, uint64_t total)>
      progress = [](auto...) { return Status::Ok(); };
  // Checks that the source has not changed: before the first change of the log,
  // before the last, and afterwards. An error ends the work. May be null.
  std::function<Status()> confirm = nullptr;
};

struct Seeded {
  Revision revision = {};
  std::string level = {};
  uint64_t leases = 0;
  uint64_t users = 0;
  uint64_t roles = 0;
  uint64_t bytes = 0;
  bool repeated = false;  // an earlier call had done everything
};

// Makes `database` the first state of `log`, and changes it on the way, so it
// must be a copy. No instance can start on the log before this has succeeded.
// After an error or a crash it can be repeated with the same data. Returns
// FailedPrecondition, and leaves the log alone, if that has any other data.
// Blocks.
StatusOr<Seeded> SeedLog(engine::Backend* database, Replication* log,
                         const SeedOptions& options);

}  // namespace strata::node
