#ifndef STRATA_RPC_API_HEALTH_SERVICE_H_
#define STRATA_RPC_API_HEALTH_SERVICE_H_

#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/proto/health.pb.h"

namespace strata {

// A member that can respond at all reports SERVING.
class HealthService {
 public:
  void Check(grpc::health::v1::HealthCheckRequest* request, Reply reply);
};

// Health.Watch sends a service's status at once and on every change. A member
// that responds is always serving, so no second message follows.
StreamMethod HealthWatchMethod();

}  // namespace strata

#endif  // STRATA_RPC_API_HEALTH_SERVICE_H_
