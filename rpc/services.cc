#include "rpc/services.h"

#include <algorithm>
#include <string>
#include <utility>

#include "rpc/api/range_stream.h"
#include "rpc/api/snapshot_stream.h"
#include "rpc/auth/await_token.h"
#include "server/errors.h"

namespace strata {
namespace {

UnaryMethod ThroughLog(UnaryMethod method) {
  method.through_log = true;
  return method;
}

// A learner serves next to nothing, as clients take it for a member. Of Range
// it serves what is serializable.
bool LearnersServe(std::string_view path) {
  return path == "/etcdserverpb.KV/Range" ||
         path == "/etcdserverpb.Maintenance/Status" ||
         path == "/etcdserverpb.Maintenance/Snapshot";
}

void RefuseAsLearner(const Node* node, UnaryMethod* method) {
  if (LearnersServe(method->path)) return;
  method->call = [node, call = std::move(method->call)](
                     const Credentials& credentials, std::string_view request,
                     google::protobuf::Arena* arena, Reply reply) {
    if (node->is_learner()) return reply(errors::NotSupportedForLearner());
    call(credentials, request, arena, std::move(reply));
  };
}

void RefuseAsLearner(const Node* node, StreamMethod* method) {
  if (LearnersServe(method->path)) return;
  method->open = [node, begin = std::move(method->open)](
                     const std::shared_ptr<StreamSink>& sink) {
    return node->is_learner()
               ? RefuseCall(errors::NotSupportedForLearner(), sink.get())
               : begin(sink);
  };
}

// Who may call the methods that do not ask it themselves, while auth is on.
enum class For { kAll, kUsers, kRoot };

For WhomServes(std::string_view path, Level level) {
  const size_t slash = path.rfind('/');
  const std::string_view service = path.substr(0, slash);
  const std::string_view method = path.substr(slash + 1);
  if (service == "/etcdserverpb.Maintenance") {
    if (method == "Alarm") return For::kAll;
    return method == "Status" ? For::kUsers : For::kRoot;
  }
  if (service == "/etcdserverpb.Cluster") {
    return method == "MemberList" ? For::kUsers : For::kRoot;
  }
  if (path == "/etcdserverpb.Auth/AuthStatus") {
    return level.TellsAuthStatusToAll() ? For::kAll : For::kRoot;
  }
  return path == "/etcdserverpb.KV/Compact" ? For::kRoot : For::kAll;
}

// These four of Maintenance have their words from another package of etcd's, up
// to 3.5.
bool RefusesInOldWords(std::string_view path, Level level) {
  return level.RefusesMaintenanceInOldWords() &&
         (path.ends_with("/Defragment") || path.ends_with("/Snapshot") ||
          path.ends_with("/Hash") || path.ends_with("/HashKV"));
}

Status InOldWords(const Status& refusal) {
  const std::string_view words(refusal.message());
  return Status(Code::kUnknown,
                "auth" + std::string(words.substr(words.find(':'))));
}

// Who may call a method, and how others hear that they may not.
struct Gate {
  For whom;
  bool old_words;

  Status Check(Node* node, const Credentials& credentials) const {
    Status allowed = whom == For::kRoot ? node->auth()->CheckRoot(credentials)
                                        : node->auth()->CheckUser(credentials);
    return allowed.ok() || !old_words ? allowed : InOldWords(allowed);
  }
};

Gate GateOf(std::string_view path, Level level) {
  return {WhomServes(path, level), RefusesInOldWords(path, level)};
}

void RefuseStrangers(Node* node, UnaryMethod* method) {
  const Gate gate = GateOf(method->path, node->level());
  if (gate.whom == For::kAll) return;
  method->call = [node, gate, call = std::move(method->call)](
                     const Credentials& credentials, std::string_view request,
                     google::protobuf::Arena* arena, Reply reply) {
    Status allowed = gate.Check(node, credentials);
    if (!allowed.ok()) return reply(std::move(allowed));
    call(credentials, request, arena, std::move(reply));
  };
}

void RefuseStrangers(Node* node, StreamMethod* method) {
  const Gate gate = GateOf(method->path, node->level());
  if (gate.whom == For::kAll) return;
  method->open = [node, gate, begin = std::move(method->open)](
                     const std::shared_ptr<StreamSink>& sink)
      -> std::shared_ptr<StreamHandler> {
    const Status allowed = gate.Check(node, sink->credentials());
    return allowed.ok() ? begin(sink) : RefuseCall(allowed, sink.get());
  };
}

// What all methods have in common, the last one asked first.
template <typename Method>
void Guard(Node* node, std::vector<Method>* methods) {
  for (Method& method : *methods) {
    RefuseStrangers(node, &method);
    AwaitToken(node, &method);
    RefuseAsLearner(node, &method);
  }
}

}  // namespace

std::shared_ptr<ReadPool> Services::NewReadPool(const ServiceLoops& loops) {
  std::vector<Loop*> workers = loops.more_workers;
  workers.push_back(loops.worker);
  return std::make_shared<ReadPool>(std::move(workers));
}

std::vector<UnaryMethod> Services::Methods() {
  const std::string kv = "/etcdserverpb.KV/";
  const std::string lease = "/etcdserverpb.Lease/";
  const std::string maintenance = "/etcdserverpb.Maintenance/";
  std::vector<UnaryMethod> methods = {
      MakeUnary(kv + "Range", &kv_, &KvService::Range),
      ThroughLog(MakeUnary(kv + "Put", &kv_, &KvService::Put)),
      ThroughLog(MakeUnary(kv + "DeleteRange", &kv_, &KvService::DeleteRange)),
      ThroughLog(MakeUnary(kv + "Txn", &kv_, &KvService::Txn)),
      ThroughLog(MakeUnary(kv + "Compact", &kv_, &KvService::Compact)),
      ThroughLog(
          MakeUnary(lease + "LeaseGrant", &lease_, &LeaseService::LeaseGrant)),
      ThroughLog(MakeUnary(lease + "LeaseRevoke", &lease_,
                           &LeaseService::LeaseRevoke)),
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
  Guard(node_, &methods);
  return methods;
}

std::vector<StreamMethod> Services::Streams() {
  std::vector<StreamMethod> streams = {
      watch_.Watch(), RangeStreamMethod(node_, reads_, loops_.worker),
      LeaseKeepAliveMethod(node_), SnapshotMethod(node_, loops_.copier),
      HealthWatchMethod()};
  for (auto& more : {lock_.Streams(), election_.Streams()}) {
    streams.insert(streams.end(), more.begin(), more.end());
  }
  Guard(node_, &streams);
  return streams;
}

}  // namespace strata
