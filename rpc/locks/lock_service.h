#ifndef STRATA_RPC_LOCKS_LOCK_SERVICE_H_
#define STRATA_RPC_LOCKS_LOCK_SERVICE_H_

#include <memory>
#include <vector>

#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/locks/claim.h"
#include "rpc/proto/lock.pb.h"

namespace strata {

// v3lockpb.Lock: locks held by leases. A client that disconnects while waiting
// loses its place in the queue. Thread-safe.
class LockService {
 public:
  explicit LockService(const ClaimWorld& world) : world_(world) {}

  std::vector<UnaryMethod> Methods();
  std::vector<StreamMethod> Streams();

  void Unlock(const Credentials& credentials, v3lockpb::UnlockRequest* request,
              Reply reply);

 private:
  const ClaimWorld world_;
};

}  // namespace strata

#endif  // STRATA_RPC_LOCKS_LOCK_SERVICE_H_
