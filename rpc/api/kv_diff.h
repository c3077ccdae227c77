#pragma once

#include <string_view>

#include "node/limits/load/read_pool.h"
#include "node/node.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Serves an encoded DiffCall from the node's store, within the caller's
// permissions and budget. `request` must be valid until `reply` is called.
void AnswerDiff(node::Node* node, node::ReadPool* pool,
                const node::Credentials& credentials, std::string_view request,
                const Reply& reply);

}  // namespace strata::rpc
