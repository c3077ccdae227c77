#pragma once

#include <memory>
#include <string>

#include "base/posix/posix_env.h"
#include "strata/db.h"

namespace strata::embed::shared {

// The Db of one process: it reads from a Replica, and sends all else to the
// writer. `env` is `options.env`. Must be opened and used through an
// api::Guard.
StatusOr<std::unique_ptr<Db>> JoinSharedDb(const std::string& directory,
                                           const DbOptions& options,
                                           DirectoryEnv* env);

}  // namespace strata::embed::shared
