#pragma once

#include <string_view>
#include <vector>

#include "node/limits/load/read_pool.h"
#include "node/node.h"
#include "rpc/api/history_call.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Serves `method` of rpc/api/history_call.h from the node's store, in slices on
// `pool`, within the caller's permissions and budget. `method` and the bytes of
// `call` are borrowed until the reply.
void AnswerHistory(node::Node* node, node::ReadPool* pool,
                   const node::Credentials& credentials,
                   std::string_view method, const HistoryCall& call,
                   const Reply& reply);
// The same for kKeptRangeMethod. REQUIRES: `request` is valid, and has a
// revision
void AnswerKeptRange(node::Node* node, node::ReadPool* pool,
                     const node::Credentials& credentials,
                     const etcdserverpb::RangeRequest& request,
                     const Reply& reply);
// The same for kGetWithDeadlineMethod with a list of keys.
void AnswerDeadlines(node::Node* node, node::ReadPool* pool,
                     const node::Credentials& credentials,
                     std::vector<std::string_view> keys, Revision revision,
                     const Reply& reply);

}  // namespace strata::rpc
