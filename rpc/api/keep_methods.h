#ifndef STRATA_RPC_API_KEEP_METHODS_H_
#define STRATA_RPC_API_KEEP_METHODS_H_

#include <vector>

#include "rpc/api/unary.h"
#include "server/node/node.h"

namespace strata::rpc {

// Adds the service strata.Keep, without a check of the caller.
void AddKeepMethods(server::Node* node, std::vector<UnaryMethod>* methods);

}  // namespace strata::rpc

#endif  // STRATA_RPC_API_KEEP_METHODS_H_
