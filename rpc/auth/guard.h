#pragma once

#include <vector>

#include "node/node.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Wraps each method in the checks that precede its handler, in this order: a
// learner refuses most methods, a token that is ahead of this member is awaited
// (await_token.h), and the caller must have the method's Permission.
// A method without one in rpc/api/method_table.h refuses every call, even while
// auth is off. `node` outlives the methods.
void Guard(node::Node* node, std::vector<UnaryMethod>* methods);
void Guard(node::Node* node, std::vector<StreamMethod>* methods);

}  // namespace strata::rpc
