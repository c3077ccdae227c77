#pragma once

#include <vector>

#include "node/node.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Adds the service strata.Keep, without a check of the caller.
void AddKeepMethods(node::Node* node, std::vector<UnaryMethod>* methods);

}  // namespace strata::rpc
