#pragma once

#include <memory>
#include <vector>

#include "base/logger.h"
#include "base/loop.h"
#include "node/limits/load/read_pool.h"
#include "node/node.h"
#include "rpc/api/cluster_service.h"
#include "rpc/api/health_service.h"
#include "rpc/api/kv_service.h"
#include "rpc/api/lease_service.h"
#include "rpc/api/maintenance_service.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"
#include "rpc/api/watch_service.h"
#include "rpc/auth/auth_service.h"
#include "rpc/locks/election_service.h"
#include "rpc/locks/lock_service.h"

// A member's v3 API services, independent of the transport. Thread-safe: they
// share only the node. A request lives on an arena, which its handler may also
// use.
namespace strata::rpc {

// The loops that the services use in addition to the transport's threads. All
// must end after the node has stopped and before it is destroyed.
struct ServiceLoops {
  Loop* worker = nullptr;  // long reads
  Loop* hasher = nullptr;  // slower work: hashes of the whole store
  Loop* copier = nullptr;  // snapshots; waits for their clients
  Loop* claims = nullptr;  // locks and elections
  std::vector<Loop*> more_workers = {};  // share the long reads
};

// Owns all services; outlives the results of Methods().
class Services {
 public:
  Services(node::Node* node, const ServiceLoops& loops, KvOptions options,
           WatchServiceOptions watch_options = {},
           Logger* logger = Logger::Null(), bool linearizable_snapshots = false)
      : node_(node),
        loops_(loops),
        linearizable_snapshots_(linearizable_snapshots),
        logger_(logger),
        reads_(NewReadPool(loops)),
        kv_(node, reads_, options),
        lease_(node),
        maintenance_(node, loops.hasher, logger),
        cluster_(node),
        auth_(node, loops.claims, logger),
        health_(node),
        watch_(node, watch_options),
        lock_({node, node->watch_hub(), loops.claims}),
        election_({node, node->watch_hub(), loops.claims}) {}
  // Long reads that have not finished get no reply.
  ~Services() { reads_->Stop(); }

  std::vector<UnaryMethod> Methods();
  std::vector<StreamMethod> Streams();
  // The methods that etcd lacks. They are served only over gRPC.
  std::vector<UnaryMethod> OwnMethods();

 private:
  static std::shared_ptr<node::ReadPool> NewReadPool(const ServiceLoops& loops);

  node::Node* const node_;
  const ServiceLoops loops_;
  const bool linearizable_snapshots_;
  Logger* const logger_;
  const std::shared_ptr<node::ReadPool> reads_;
  KvService kv_;
  LeaseService lease_;
  MaintenanceService maintenance_;
  ClusterService cluster_;
  AuthService auth_;
  HealthService health_;
  WatchService watch_;
  LockService lock_;
  ElectionService election_;
};

}  // namespace strata::rpc
