#ifndef STRATA_MEMBER_TENANT_METHODS_H_
#define STRATA_MEMBER_TENANT_METHODS_H_

#include <vector>

#include "rpc/api/unary.h"
#include "server/node/node.h"

namespace strata::member {

// Adds the methods of server/tenants/usage.h. `node` must outlive their calls.
void AddTenantMethods(server::Node* node,
                      std::vector<rpc::UnaryMethod>* methods);

}  // namespace strata::member

#endif  // STRATA_MEMBER_TENANT_METHODS_H_
