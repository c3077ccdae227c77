#pragma once

#include <memory>
#include <vector>

#include "base/loop.h"
#include "base/status.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/grpc/grpc_options.h"
#include "rpc/http/server.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/node_loops.h"
#include "rpc/net/socket.h"

namespace strata::rpc {

// Serves gRPC methods, and plain HTTP/2 as well, on the connections it is
// given. Unknown methods return Unimplemented. Thread-safe.
class GrpcServer : public Http2Server {
 public:
  // Returns a running server. What `methods` and `streams` refer to must
  // outlive it. Given `loops`, the pollers run them, so a lone call that goes
  // through the log needs no other thread.
  static StatusOr<std::unique_ptr<GrpcServer>> Start(
      const GrpcServerOptions& options, std::vector<UnaryMethod> methods,
      std::vector<StreamMethod> streams = {}, const NodeLoops& loops = {});
  // REQUIRES: Shutdown has returned. A connection that is adopted after that is
  // closed, by the destructor at the latest. Each HttpSite outlives Shutdown.
  ~GrpcServer() override = default;

  // Ends the streams that require a leader, after a long time without one.
  virtual void FinishStreamsForLeader() = 0;

  // Rejects new calls and ends the streams. Other calls in progress get `grace`
  // to finish, and are then canceled. Blocks until every handler has replied.
  virtual void Shutdown(Duration grace) = 0;
};

}  // namespace strata::rpc
