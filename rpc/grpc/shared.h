#ifndef STRATA_RPC_GRPC_SHARED_H_
#define STRATA_RPC_GRPC_SHARED_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/loop/idle_poll.h"
#include "base/status.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/grpc/budget.h"
#include "rpc/grpc/grpc_options.h"
#include "rpc/http/server.h"
#include "rpc/net/byte_stream.h"
#include "rpc/net/node_loops.h"
#include "rpc/net/socket.h"

namespace strata {

struct CallHead;
class GrpcCall;

// A method, of one kind or the other.
struct GrpcMethod {
  UnaryMethod unary = {};
  StreamMethod stream = {};

  bool is_stream() const { return stream.open != nullptr; }
};

// A connected socket.
struct GrpcSocket {
  std::unique_ptr<Socket> socket = nullptr;
  ConnectionInfo info = {};
  const HttpSite* http = nullptr;  // what else is served on it
};

Status OutOfMemoryError();

// What the workers of one server share. Outlives them.
struct GrpcShared {
  GrpcShared(const GrpcServerOptions& given, std::vector<UnaryMethod> unary,
             std::vector<StreamMethod> streams, const NodeLoops& node_loops);

  // None: there is no such method.
  const GrpcMethod* Find(std::string_view path) const;
  static CallMetadata MetadataOf(const CallHead& head, bool is_stream);
  Status Admit(const CallHead& head, bool is_stream) const;
  // Who calls. Refers to the call.
  Credentials CredentialsOf(const GrpcCall& call) const;

  const GrpcServerOptions options;
  // Messages beyond it are refused in the words of a Go server.
  const uint64_t max_message_bytes;
  // Single calls of a connection are served while no more than this waits for
  // its client to read it, nor will when they are answered, by the size of its
  // answers so far: no client can have all of the budget.
  const uint64_t max_unsent_bytes;
  const NodeLoops loops;  // see GrpcServer::Start
  std::map<std::string, GrpcMethod, std::less<>> methods;
  Budget budget;
  IdlePoll idle_poll;
};

}  // namespace strata

#endif  // STRATA_RPC_GRPC_SHARED_H_
