#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "node/common/options.h"

namespace strata::node {

// Whether the member keeps a log of its own, and whether the erasure has just
// replaced all of its segments.
enum class MemberLog { kNone, kUnchanged, kReplaced };

// Clears the files that a running member does not use, and that may hold keys
// or values: temporary copies of the database, and what the processes of a
// shared store have exchanged. Returns a sentence for each path that it leaves
// and that may hold some, with what to do about it. No sentence advises
// deleting a file that the member needs. Any thread.
StatusOr<std::vector<std::string>> RemoveLeftovers(const NodeOptions& options,
                                                   const NodeDeps& world,
                                                   MemberLog log);

}  // namespace strata::node
