#pragma once

#include <string>
#include <vector>

#include "node/node.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// The Lease service, except for the KeepAlive stream (see below). Thread-safe.
class LeaseService {
 public:
  explicit LeaseService(node::Node* node) : node_(node) {}

  void LeaseGrant(const node::Credentials& credentials,
                  etcdserverpb::LeaseGrantRequest* request, Reply reply);
  void LeaseRevoke(const node::Credentials& credentials,
                   etcdserverpb::LeaseRevokeRequest* request, Reply reply);
  void LeaseTimeToLive(const node::Credentials& credentials,
                       etcdserverpb::LeaseTimeToLiveRequest* request,
                       Reply reply);
  void LeaseLeases(const node::Credentials& credentials,
                   etcdserverpb::LeaseLeasesRequest* request, Reply reply);

 private:
  StatusOr<std::string> ListFor(const node::Credentials& credentials) const;

  node::Node* const node_;
};

// Returns Node::Leases(), or fails unless the caller may read all keys of all
// leases.
StatusOr<std::vector<LeaseId>> ListLeases(node::Node* node,
                                          const node::Credentials& credentials);

// Lease.LeaseKeepAlive: each request renews a lease and gets a response, in
// order, with the new TTL. A TTL of 0 means that the lease and its keys no
// longer exist. `node` outlives the method.
StreamMethod LeaseKeepAliveMethod(node::Node* node);

}  // namespace strata::rpc
