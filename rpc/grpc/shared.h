#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop/idle_poll.h"
#include "base/status.h"
#include "node/limits/load/budget.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/grpc/grpc_options.h"
#include "rpc/http/server.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/node_loops.h"
#include "rpc/net/socket.h"

namespace strata::rpc {

struct CallHeaders;
class GrpcCall;

// A unary or streaming method.
struct GrpcMethod {
  UnaryMethod unary = {};
  StreamMethod stream = {};

  bool is_stream() const { return stream.open != nullptr; }
};

// A connected socket.
struct GrpcSocket {
  std::unique_ptr<Socket> socket = nullptr;
  ConnectionInfo info = {};
  const HttpSite* http = nullptr;  // serves non-gRPC requests
};

// The state that the workers of one server share. Outlives them.
struct GrpcShared {
  GrpcShared(const GrpcServerOptions& given, std::vector<UnaryMethod> unary,
             std::vector<StreamMethod> streams, const NodeLoops& node_loops);

  // Returns null if there is no such method.
  const GrpcMethod* Find(std::string_view path) const;
  static CallMetadata MetadataOf(const CallHeaders& head, bool is_stream);
  Status Admit(const GrpcCall& call, bool is_stream) const;
  // REQUIRES: options.refused is set
  void ReportTooLarge(const GrpcCall& call, std::string why) const;
  // The caller's credentials. The result points into `call`.
  node::Credentials CredentialsOf(const GrpcCall& call) const;

  const GrpcServerOptions options;
  const std::shared_ptr<node::Budget> budget;
  // Larger messages are refused with a Go server's error text.
  const uint64_t max_message_bytes;
  // A connection's unary calls are served only while its unsent responses, plus
  // those expected (estimated from earlier ones), fit in this. So no client can
  // take the whole budget.
  const uint64_t max_unsent_bytes;
  const NodeLoops loops;  // see GrpcServer::Start
  std::map<std::string, GrpcMethod, std::less<>> methods;
  IdlePoll idle_poll;
};

}  // namespace strata::rpc
