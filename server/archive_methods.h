#pragma once

#include <vector>

#include "extras/archive/writer/service.h"
#include "node/node.h"
#include "rpc/api/unary.h"

namespace strata::server {

// Adds the archive's problems to the Status method, and the method that takes a
// base. The pointers must outlive the methods.
void AddArchiveMethods(archive::Service* service, node::Node* node,
                       std::vector<rpc::UnaryMethod>* methods);

}  // namespace strata::server
