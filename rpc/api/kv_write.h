#pragma once

#include <memory>

#include "node/limits/load/read_pool.h"
#include "node/node.h"
#include "node/proto/raft_internal.pb.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// Serves a put, delete or transaction whose response can contain key-values.
//
// It is admitted or refused before it is proposed: the caller must have access,
// its ranges must be readable, and the response that it would get now must fit
// into the call's budget. After it is applied, its reads run off the node's
// loop unless they are short, and no error means "not applied".
//
// `request` lives until `reply` is called. Any thread.
void WriteWithReads(node::Node* node, std::shared_ptr<node::ReadPool> pool,
                    const node::Credentials& credentials,
                    etcdserverpb::InternalRaftRequest* request, Reply reply);

}  // namespace strata::rpc
