#pragma once

#include <cstdint>
#include <memory>

#include "base/status.h"
#include "cmd/utl/common/command.h"
#include "cmd/utl/common/target.h"
#include "strata/db.h"

namespace strata::utl {

struct WriteTarget : Target {
  bool create = false;
  // For a closed store. A shared one keeps its own limit.
  uint64_t max_request_bytes = DbOptions::kDefaultRequestBytes;
};

// Adds `[DIR]` and --data-dir.
void AddWriteTarget(Command* command, Target* target);

// Opens a closed store, or joins one that is open as shared.
StatusOr<std::unique_ptr<Db>> OpenToWrite(Env* env, const WriteTarget& target);

}  // namespace strata::utl
