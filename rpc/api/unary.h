#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/message.h>

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "node/auth/credentials.h"

// A unary API method, independent of the transport (gRPC, the JSON gateway or
// the simulator). It takes and returns serialized messages.
namespace strata::rpc {

// Receives the serialized response or an error. Called exactly once, on any
// thread, possibly before the method returns. The request and its arena may be
// freed as soon as the Reply is called.
using Reply = std::function<void(StatusOr<std::string>)>;

struct UnaryMethod {
  std::string path = {};  // "/etcdserverpb.KV/Range"
  // Thread-safe. `request` is borrowed during the call, `arena` and what the
  // credentials refer to until `reply`.
  std::function<void(const node::Credentials& credentials,
                     std::string_view request, google::protobuf::Arena* arena,
                     Reply reply)>
      call = {};
  // Whether the call runs mostly on the node's loop, which logs and syncs.
  bool through_log = false;
};

// Fails with Internal, as on a Go server, if `bytes` do not parse.
Status ParseRequest(std::string_view bytes, google::protobuf::Message* request);

// Formats `status` as Go prints a gRPC error; clients match on this text.
std::string GrpcErrorText(const Status& status);

// Makes the method `path`, served by `serve(credentials, Request* request,
// reply)`. The request lives on the arena. ParseRequest decodes it.
template <typename Request, typename Serve>
UnaryMethod MakeUnaryOf(const std::string& path, Serve serve) {
  auto call = [serve = std::move(serve)](
                  const node::Credentials& credentials, std::string_view bytes,
                  google::protobuf::Arena* arena, Reply reply) {
    // Not Arena::Create, which in protobuf 3.21 leaves GetArena() null.
    auto* request = Request::default_instance().New(arena);
    if (Status parsed = ParseRequest(bytes, request); !parsed.ok()) {
      return reply(std::move(parsed));
    }
    serve(credentials, request, std::move(reply));
  };
  return {.path = path, .call = std::move(call)};
}

// Like MakeUnaryOf for a service's member function, with or without the
// caller's credentials.
template <typename Request, typename Service>
UnaryMethod MakeUnary(const std::string& path, Service* service,
                      void (Service::*method)(const node::Credentials&,
                                              Request*, Reply)) {
  return MakeUnaryOf<Request>(
      path, [service, method](const node::Credentials& credentials,
                              Request* request, Reply reply) {
        (service->*method)(credentials, request, std::move(reply));
      });
}
template <typename Request, typename Service>
UnaryMethod MakeUnary(const std::string& path, Service* service,
                      void (Service::*method)(Request*, Reply)) {
  return MakeUnaryOf<Request>(
      path, [service, method](const node::Credentials&, Request* request,
                              Reply reply) {
        (service->*method)(request, std::move(reply));
      });
}

// Returns the error for a method that this server does not serve, with a Go
// server's text if etcd lacks the method too.
Status UnknownMethodError(std::string_view path);

}  // namespace strata::rpc
