#pragma once

#include <vector>

#include "rpc/api/unary.h"
#include "node/node.h"

namespace strata::member {

// Adds the methods of node/limits/tenants/usage.h. `node` must outlive their calls.
void AddTenantMethods(server::Node* node,
                      std::vector<rpc::UnaryMethod>* methods);

}  // namespace strata::member
