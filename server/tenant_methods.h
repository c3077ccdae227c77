#pragma once

#include <vector>

#include "node/node.h"
#include "rpc/api/unary.h"

namespace strata::server {

// Adds the methods of node/limits/tenants/usage.h. `node` must outlive their
// calls.
void AddTenantMethods(node::Node* node, std::vector<rpc::UnaryMethod>* methods);

}  // namespace strata::server
