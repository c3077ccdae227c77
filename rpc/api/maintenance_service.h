#pragma once

#include "base/logger.h"
#include "base/loop.h"
#include "node/node.h"
#include "node/proto/rpc.pb.h"
#include "rpc/api/unary.h"

namespace strata::rpc {

// The Maintenance service, except for the Snapshot stream. Thread-safe.
//
// Hashes run on `hasher` so that no read waits behind them: HashKV reads every
// revision.
class MaintenanceService {
 public:
  MaintenanceService(node::Node* node, Loop* hasher, Logger* logger)
      : node_(node), hasher_(hasher), logger_(logger) {}

  void Status(etcdserverpb::StatusRequest* request, Reply reply);
  void Hash(etcdserverpb::HashRequest* request, Reply reply);
  void HashKV(etcdserverpb::HashKVRequest* request, Reply reply);
  void Alarm(const node::Credentials& credentials,
             etcdserverpb::AlarmRequest* request, Reply reply);
  void Defragment(etcdserverpb::DefragmentRequest* request, Reply reply);
  void Downgrade(etcdserverpb::DowngradeRequest* request, Reply reply);
  void MoveLeader(etcdserverpb::MoveLeaderRequest* request, Reply reply);

 private:
  node::Node* const node_;
  Loop* const hasher_;
  Logger* const logger_;
};

}  // namespace strata::rpc
