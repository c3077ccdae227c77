#pragma once

#include <functional>
#include <utility>
#include <variant>

#include "base/check.h"
#include "node/proto/raft_internal.pb.h"
#include "rpc/api/header.h"
#include "rpc/api/unary.h"

// How a handler sends a request through the log.
namespace strata::rpc {

// Creates the proposal that carries `request` through the log. Both share an
// arena, so nothing is copied.
template <typename Request>
etcdserverpb::InternalRaftRequest* NewRaftRequest(Request* request) {
  CHECK(request->GetArena() != nullptr);
  return etcdserverpb::InternalRaftRequest::default_instance().New(
      request->GetArena());
}

// Proposes `request` on behalf of the user of `credentials`.
inline void ProposeAs(const node::Credentials& credentials, node::Node* node,
                      etcdserverpb::InternalRaftRequest* request,
                      std::function<void(StatusOr<node::ApplyResult>)> reply) {
  Status named = node->auth()->NameCaller(credentials, request);
  if (!named.ok()) return reply(std::move(named));
  node->Propose(request, std::move(reply));
}

// Like ProposeAs, but replies with `encode(header, result)`.
template <typename Result, typename Encode>
void Propose(node::Node* node, const node::Credentials& credentials,
             etcdserverpb::InternalRaftRequest* request, Encode encode,
             Reply reply) {
  ProposeAs(credentials, node, request,
            [node, encode,
             reply = std::move(reply)](StatusOr<node::ApplyResult> result) {
              if (!result.ok()) return reply(result.status());
              reply(encode(CurrentHeader(node), std::get<Result>(*result)));
            });
}

}  // namespace strata::rpc
