#pragma once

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
  // Runs the reads that a stream's handler requests, because it may hold its
  // own lock when it does. Runs nothing that blocks. Outlives the routes.
  Loop* loop = nullptr;
  // The gRPC server's limits. In etcd, the gateway is one client of that
  // server.
  uint64_t max_request_bytes = limits::kMaxRequestBytes;
  uint32_t max_concurrent_streams = UINT32_MAX;  // calls beyond it wait
  Admission admit = {};                          // as in the gRPC server
  RefusalObserver refused = {};                  // may be unset
  LeaderStreams* leader_streams = nullptr;  // outlives the routes; null: none
  // Both or neither. A unary response that is produced on `node_loop` is
  // converted to JSON on the thread of `http_threads` that received its
  // request, so that it does not delay apply. Both outlive the methods'
  // replies.
  const Loop* node_loop = nullptr;
  const IoPool* http_threads = nullptr;
};

// The JSON API: POST /v3/kv/range and so on, also under /v3beta, for each
// method that has a gateway path. Calls the gRPC handlers in process. Each
// response of a stream is one line, {"result":...}; its requests follow each
// other in the body, which may stay open. Objects that the methods refer to
// outlive the routes. Headers carry the timeout and other options
// (call_settings.h).
std::vector<HttpRoute> GatewayRoutes(const GatewayOptions& options,
                                     const std::vector<UnaryMethod>& methods,
                                     const std::vector<StreamMethod>& streams);

}  // namespace strata::rpc
