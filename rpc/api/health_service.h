#pragma once

#include "node/node.h"
#include "node/proto/health.pb.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// False for a new member of a cluster until the member list has its name. Until
// then its store may be empty. Copies the membership.
bool HasJoined(const node::Node& node);
// Whether it is listed as a voter, but has yet to be promoted.
bool AwaitsVote(const node::Node& node);

// A member that can respond at all reports SERVING, even without a quorum. One
// that is joining reports NOT_SERVING until the member list has its name.
class HealthService {
 public:
  explicit HealthService(const node::Node* node) : node_(node) {}

  void Check(grpc::health::v1::HealthCheckRequest* request, Reply reply);

 private:
  const node::Node* const node_;
};

// Health.Watch sends a service's status immediately and on every change. It
// reports SERVING for as long as the member responds, so no second message
// follows.
StreamMethod HealthWatchMethod();

}  // namespace strata::rpc
