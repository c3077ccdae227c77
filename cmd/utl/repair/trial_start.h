#pragma once

#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"

namespace strata::utl {

// Opens a data directory with the server's own code, but discards every write,
// and returns the status that a start would give. This finds files that are
// intact but do not fit together, such as a database older than the newest
// .snap file. It does not see the .snap files in `moved_away`.
// REQUIRES: the directory has a log and a db file, and is not in use.
Status TrialStart(Env* env, const std::string& data_dir,
                  const std::string& wal_dir,
                  const std::vector<std::string>& moved_away);

}  // namespace strata::utl
