#pragma once

#include <memory>
#include <string>

#include "base/env.h"
#include "node/limits/space/disk_reserve.h"

namespace strata::node {

// Returns an Env that forwards to `base`. If creating, writing or renaming a
// file below `directory` finds the disk full, it takes space from `reserve` and
// retries, until the reserve is used up. Other files, such as index files, get
// nothing from the reserve. `base` and `reserve` outlive the Env and all writes
// to its files.
std::unique_ptr<Env> NewReserveEnv(Env* base, const std::string& directory,
                                   DiskReserve* reserve);

}  // namespace strata::node
