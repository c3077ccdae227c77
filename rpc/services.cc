#include "rpc/services.h"

#include <string>
#include <utility>

#include "rpc/api/deadline_call.h"
#include "rpc/api/history_call.h"
#include "rpc/api/keep_call.h"
#include "rpc/api/keep_methods.h"
#include "rpc/api/method_table.h"
#include "rpc/api/range_stream.h"
#include "rpc/api/snapshot_stream.h"
#include "rpc/auth/guard.h"

namespace strata::rpc {
namespace {

std::vector<UnaryMethod> Guarded(node::Node* node,
                                 std::vector<UnaryMethod> methods) {
  for (UnaryMethod& method : methods) {
    method.through_log = DescribeMethod(method.path).Has(kThroughLog);
  }
  Guard(node, &methods);
  return methods;
}

}  // namespace

std::shared_ptr<node::ReadPool> Services::NewReadPool(
    const ServiceLoops& loops) {
  std::vector<Loop*> workers = loops.more_workers;
  workers.push_back(loops.worker);
  return std::make_shared<node::ReadPool>(std::move(workers));
}

std::vector<UnaryMethod> Services::Methods() {
  const std::string kv = "/etcdserverpb.KV/";
  const std::string lease = "/etcdserverpb.Lease/";
  const std::string maintenance = "/etcdserverpb.Maintenance/";
  std::vector<UnaryMethod> methods = {
      MakeUnary(kv + "Range", &kv_, &KvService::Range),
      MakeUnary(kv + "Put", &kv_, &KvService::Put),
      MakeUnary(kv + "DeleteRange", &kv_, &KvService::DeleteRange),
      MakeUnary(kv + "Txn", &kv_, &KvService::Txn),
      MakeUnary(kv + "Compact", &kv_, &KvService::Compact),
      MakeUnary(lease + "LeaseGrant", &lease_, &LeaseService::LeaseGrant),
      MakeUnary(lease + "LeaseRevoke", &lease_, &LeaseService::LeaseRevoke),
      MakeUnary(lease + "LeaseTimeToLive", &lease_,
                &LeaseService::LeaseTimeToLive),
      MakeUnary(lease + "LeaseLeases", &lease_, &LeaseService::LeaseLeases),
      MakeUnary(maintenance + "Status", &maintenance_,
                &MaintenanceService::Status),
      MakeUnary(maintenance + "Hash", &maintenance_, &MaintenanceService::Hash),
      MakeUnary(maintenance + "HashKV", &maintenance_,
                &MaintenanceService::HashKV),
      MakeUnary(maintenance + "Alarm", &maintenance_,
                &MaintenanceService::Alarm),
      MakeUnary(maintenance + "Defragment", &maintenance_,
                &MaintenanceService::Defragment),
      MakeUnary(maintenance + "MoveLeader", &maintenance_,
                &MaintenanceService::MoveLeader),
      MakeUnary("/grpc.health.v1.Health/Check", &health_,
                &HealthService::Check),
  };
  if (node_->level() >= Level::V3_5()) {
    methods.push_back(MakeUnary(maintenance + "Downgrade", &maintenance_,
                                &MaintenanceService::Downgrade));
  }
  for (auto& more : {cluster_.Methods(), auth_.Methods(), lock_.Methods(),
                     election_.Methods()}) {
    methods.insert(methods.end(), more.begin(), more.end());
  }
  return Guarded(node_, std::move(methods));
}

std::vector<UnaryMethod> Services::OwnMethods() {
  std::vector<UnaryMethod> methods;
  methods.push_back(kv_.Diff());
  methods.push_back(MakeUnary(kPutWithTtlMethod, &kv_, &KvService::Put));
  methods.push_back(MakeUnary(kTxnWithTtlMethod, &kv_, &KvService::Txn));
  methods.push_back(
      MakeUnary(kGetWithDeadlineMethod, &kv_, &KvService::GetWithDeadline));
  for (const char* method : {kRevisionAtMethod, kKeyHistoryMethod,
                             kChangesMethod, kGapsMethod, kPurgedMethod}) {
    methods.push_back(kv_.History(method));
  }
  methods.push_back(MakeUnary(kKeptRangeMethod, &kv_, &KvService::KeptRange));
  AddKeepMethods(node_, &methods);
  return Guarded(node_, std::move(methods));
}

std::vector<StreamMethod> Services::Streams() {
  std::vector<StreamMethod> streams = {
      watch_.Watch(), RangeStreamMethod(node_, reads_, loops_.worker),
      LeaseKeepAliveMethod(node_),
      SnapshotMethod(node_, loops_.copier, linearizable_snapshots_, logger_),
      HealthWatchMethod()};
  for (auto& more : {lock_.Streams(), election_.Streams()}) {
    streams.insert(streams.end(), more.begin(), more.end());
  }
  Guard(node_, &streams);
  return streams;
}

}  // namespace strata::rpc
