#pragma once

#include <string>

#include "node/node.h"

namespace strata::rpc {

// The metrics strata_prefix_*, for at most 120 prefixes: the fullest of those
// with a limit, and the largest others. /metrics needs no login, so the others
// are left out while authentication is on. Any thread.
std::string PrefixMetricsText(node::Node* node);

}  // namespace strata::rpc
