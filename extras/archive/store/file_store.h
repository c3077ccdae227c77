#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/loop.h"
#include "extras/archive/store/object_store.h"

namespace strata::archive {

// Stores each object as a file below `root`, which any number of processes may
// share. A Put writes to root/.incomplete/ and renames; what a crash leaves
// there is deleted by a Put an hour later. Empty folders are removed. A List
// reads only the folders on the path to `after` and those of its results.
//
// The archive belongs to the user who first wrote to it, and so does whatever
// the superuser adds. A file that the caller may not read is listed as empty.
//
// Calls return FailedPrecondition while `root` is missing, and Unavailable
// while root/.incomplete is missing after this store has seen it: an unmounted
// file system leaves an empty directory, which must not become a new archive.
std::unique_ptr<ObjectStore> NewFileStore(Env* env, const std::string& root,
                                          const Loop* clock,
                                          uint64_t random_seed);

}  // namespace strata::archive
