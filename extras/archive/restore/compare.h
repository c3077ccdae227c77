#pragma once

#include <string>

#include "base/status.h"
#include "extras/archive/restore/replayer.h"

namespace strata::archive {

// Says how two stores at the same entry differ in their revisions, keys and
// history, leases, users or roles. Empty if they do not.
StatusOr<std::string> DifferenceOf(const Replayer& a, const Replayer& b);

}  // namespace strata::archive
