#pragma once

#include <functional>

#include "node/node.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// A client may log in at one member and then call another, which has not
// applied the login yet. This makes calls of `method` with such a token wait
// until it has. On a member that is still joining, and so has no keys, users or
// members yet, all calls wait except Status and health checks. `node` outlives
// the method.
void AwaitToken(node::Node* node, UnaryMethod* method);
void AwaitToken(node::Node* node, StreamMethod* method);
// The same wait for a caller that is not a method. Calls `done` once, on any
// thread, possibly before it returns.
void AwaitToken(node::Node* node, const node::Credentials& credentials,
                std::function<void(const Status&)> done);

}  // namespace strata::rpc
