#ifndef STRATA_RPC_GATEWAY_GATEWAY_H_
#define STRATA_RPC_GATEWAY_GATEWAY_H_

#include <cstdint>
#include <vector>

#include "base/limits.h"
#include "base/loop.h"
#include "rpc/api/admission.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/gateway/leader_streams.h"
#include "rpc/http/handler.h"
#include "strata/level.h"

namespace strata::rpc {

class IoPool;  // rpc/net/io_pool.h

struct GatewayOptions {
  Level level = Level::V3_5();
  // Where a stream's handler is given what it asked for: it may ask with its
  // own lock held. Runs nothing that blocks. Outlives the routes.
  Loop* loop = nullptr;
  // As the gRPC server's, whose one client etcd's gateway is.
  uint64_t max_request_bytes = limits::kMaxRequestBytes;
  uint32_t max_concurrent_streams = UINT32_MAX;  // calls beyond it wait
  Admission admit = {};                          // as there
  LeaderStreams* leader_streams = nullptr;  // outlives the routes; null: none
  // Both or neither. A unary response that is produced on `node_loop` is
  // converted to JSON on the thread of `http_threads` that received its
  // request, so that it does not delay apply. Both outlive the methods'
  // replies.
  const Loop* node_loop = nullptr;
  const IoPool* http_threads = nullptr;
};

// The API in JSON: POST /v3/kv/range and so on, also under /v3beta, for each of
// the methods that has a place there. In process: the handlers are those that
// gRPC calls. A stream's answers are objects on lines of their own,
// {"result":...}; what the client sends on one may follow each other in the
// body, which need not end. What the methods refer to outlives the routes.
// Headers say how long a call may take and what it needs (call_terms.h).
std::vector<HttpRoute> GatewayRoutes(const GatewayOptions& options,
                                     const std::vector<UnaryMethod>& methods,
                                     const std::vector<StreamMethod>& streams);

}  // namespace strata::rpc

#endif  // STRATA_RPC_GATEWAY_GATEWAY_H_
