#ifndef STRATA_RPC_API_LEASE_SERVICE_H_
#define STRATA_RPC_API_LEASE_SERVICE_H_

#include <string>
#include <vector>

#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/proto/rpc.pb.h"
#include "server/node/node.h"

namespace strata {

// All of Lease but its KeepAlive, which is a stream: see below. Thread-safe.
class LeaseService {
 public:
  explicit LeaseService(Node* node) : node_(node) {}

  void LeaseGrant(const Credentials& credentials,
                  etcdserverpb::LeaseGrantRequest* request, Reply reply);
  void LeaseRevoke(const Credentials& credentials,
                   etcdserverpb::LeaseRevokeRequest* request, Reply reply);
  void LeaseTimeToLive(const Credentials& credentials,
                       etcdserverpb::LeaseTimeToLiveRequest* request,
                       Reply reply);
  void LeaseLeases(const Credentials& credentials,
                   etcdserverpb::LeaseLeasesRequest* request, Reply reply);

 private:
  StatusOr<std::string> ListFor(const Credentials& credentials) const;

  Node* const node_;
};

// Returns Node::Leases(), or fails unless the caller may read all keys of all
// leases.
StatusOr<std::vector<LeaseId>> ListLeases(Node* node,
                                          const Credentials& credentials);

// Lease.LeaseKeepAlive: each request renews a lease and is answered, in order,
// with the new TTL. A TTL of 0 means that the lease and its keys are gone.
// `node` outlives the method.
StreamMethod LeaseKeepAliveMethod(Node* node);

}  // namespace strata

#endif  // STRATA_RPC_API_LEASE_SERVICE_H_
