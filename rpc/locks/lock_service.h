#pragma once

#include <memory>
#include <vector>

#include "node/proto/lock.pb.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/locks/claim.h"

namespace strata::rpc {

// v3lockpb.Lock: locks held by leases. A client that disconnects while waiting
// loses its place in the queue. Thread-safe.
class LockService {
 public:
  explicit LockService(const ClaimDeps& deps) : deps_(deps) {}

  std::vector<UnaryMethod> Methods();
  std::vector<StreamMethod> Streams();

  void Unlock(const node::Credentials& credentials,
              v3lockpb::UnlockRequest* request, Reply reply);

 private:
  const ClaimDeps deps_;
};

}  // namespace strata::rpc
