#include "rpc/api/maintenance_service.h"

#include <string>
#include <utility>

#include "base/format.h"
#include "base/long_step.h"
#include "node/state/alarms.h"
#include "node/stats/status_extension.h"
#include "rpc/api/header.h"
#include "rpc/api/health_service.h"
#include "rpc/api/propose.h"
#include "strata/version.h"

namespace strata::rpc {
namespace {

void FillAlarm(const node::AlarmRecord& alarm, etcdserverpb::AlarmMember* out) {
  out->set_memberid(alarm.member.value());
  out->set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.type));
}

// Formats an alarm as etcd does: zero fields are omitted, and a space follows
// each field.
std::string AlarmText(const node::AlarmRecord& alarm) {
  std::string text;
  if (alarm.member != MemberId(0)) {
    text += Format("memberID:{} ", alarm.member);
  }
  if (alarm.type != etcdserverpb::NONE) {
    const auto type = static_cast<etcdserverpb::AlarmType>(alarm.type);
    const std::string& name = etcdserverpb::AlarmType_Name(type);
    text += Format("alarm:{} ", name.empty() ? std::to_string(type) : name);
  }
  return text;
}

bool AsksForVersion(const etcdserverpb::StatusRequest& request) {
  const std::string bytes = request.SerializeAsString();
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == node::StatusExtension::kVersionField) return true;
  }
  return false;
}

std::string AlarmAnswer(Level level, const ResponseHeader& header,
                        const node::AlarmResult& result) {
  etcdserverpb::AlarmResponse response;
  if (level.AnswersAlarmHeader()) {
    FillHeader(header, response.mutable_header());
  }
  for (const node::AlarmRecord& alarm : result.alarms) {
    FillAlarm(alarm, response.add_alarms());
  }
  return response.SerializeAsString();
}

}  // namespace

// A handler owns its reply. NOLINTNEXTLINE(performance-unnecessary-value-param)
void MaintenanceService::Status(etcdserverpb::StatusRequest* in, Reply reply) {
  const node::ReplicatorStatus replication = node_->replication();
  const engine::BackendSizes sizes = node_->store()->Sizes();
  etcdserverpb::StatusResponse response;
  FillHeader(CurrentHeader(node_), response.mutable_header());
  response.set_version(node_->level().ServerVersion());
  response.set_dbsize(static_cast<int64_t>(sizes.file_bytes));
  response.set_dbsizeinuse(static_cast<int64_t>(sizes.in_use_bytes));
  response.set_leader(replication.leader.value());
  response.set_raftindex(replication.committed.value());
  response.set_raftterm(replication.term.value());
  response.set_islearner(node_->is_learner());
  response.set_raftappliedindex(node_->store()->applied().value());
  if (replication.leader == MemberId(0)) {
    response.add_errors("etcdserver: no leader");
  }
  if (!replication.trouble.ok()) {
    response.add_errors(replication.trouble.message());
  }
  for (const node::AlarmRecord& alarm : node_->alarms()) {
    response.add_errors(AlarmText(alarm));
  }
  const snapshot::Membership membership = node_->membership();
  const node::NodeStats stats = node_->stats();
  if (node_->level().StoresStorageVersion()) {
    response.set_storageversion(membership.cluster_version);
    response.set_dbsizequota(stats.quota_bytes);
    const auto downgrade = node_->downgrade();
    response.mutable_downgradeinfo()->set_enabled(downgrade.enabled);
    response.mutable_downgradeinfo()->set_targetversion(downgrade.target);
  }
  node::PeerReport peers = node_->peer_report();
  if (!peers.two_clusters.empty()) response.add_errors(peers.two_clusters);
  node::StatusExtension extension = {
      .avoids_leadership = stats.avoids_leadership,
      .awaits_vote = AwaitsVote(*node_),
      .disk_full = node::IsLocalDiskFull(node_->CheckDiskSpace()),
      .warnings = std::move(peers.unreachable)};
  if (AsksForVersion(*in)) extension.version = kVersion;
  if (const StepBoard* const board = StepBoard::Of(logger_)) {
    for (const auto& step : board->Running())
      extension.steps.push_back(step.Text());
  }
  std::string bytes = response.SerializeAsString();
  extension.AppendTo(&bytes);
  reply(std::move(bytes));
}

// Every user may list the alarms; only "root" may change them.
void MaintenanceService::Alarm(const node::Credentials& credentials,
                               etcdserverpb::AlarmRequest* request,
                               Reply reply) {
  const bool asks = request->action() == etcdserverpb::AlarmRequest::GET;
  strata::Status allowed = asks ? node_->auth()->CheckUser(credentials)
                                : node_->auth()->CheckRoot(credentials);
  if (!allowed.ok()) return reply(std::move(allowed));
  const Level level = node_->level();
  if (request->action() == etcdserverpb::AlarmRequest::ACTIVATE &&
      !node::CanBeRaised({MemberId(request->memberid()), request->alarm()},
                         node_->membership().cluster_version)) {
    return reply(AlarmAnswer(level, CurrentHeader(node_), {}));
  }
  auto* const proposal = NewRaftRequest(request);
  proposal->unsafe_arena_set_allocated_alarm(request);
  Propose<node::AlarmResult>(
      node_, credentials, proposal,
      [level](const ResponseHeader& header, const node::AlarmResult& result) {
        return AlarmAnswer(level, header, result);
      },
      std::move(reply));
}

// A handler owns its reply. NOLINTNEXTLINE(performance-unnecessary-value-param)
void MaintenanceService::Hash(etcdserverpb::HashRequest*, Reply reply) {
  hasher_->Post([node = node_, reply = std::move(reply)] {
    const StatusOr<engine::HashResult> result = node->store()->Hash();
    if (!result.ok()) return reply(result.status());
    etcdserverpb::HashResponse response;
    ResponseHeader header = CurrentHeader(node);
    header.revision = Revision(result->revision);
    FillHeader(header, response.mutable_header());
    response.set_hash(result->hash);
    reply(response.SerializeAsString());
  });
}

void MaintenanceService::HashKV(etcdserverpb::HashKVRequest* request,
                                Reply reply) {
  const Revision revision(request->revision());
  hasher_->Post([node = node_, revision, reply = std::move(reply)] {
    const StatusOr<engine::HashKvResult> result =
        node->store()->HashKv(revision);
    if (!result.ok()) return reply(result.status());
    etcdserverpb::HashKVResponse response;
    ResponseHeader header = CurrentHeader(node);
    header.revision = result->current;
    FillHeader(header, response.mutable_header());
    response.set_hash(result->hash);
    response.set_compact_revision(result->compact_revision.value());
    if (node->level().AnswersHashRevision()) {
      response.set_hash_revision(result->hash_revision.value());
    }
    reply(response.SerializeAsString());
  });
}

// etcd responds with an empty message.
void MaintenanceService::Defragment(etcdserverpb::DefragmentRequest*,
                                    Reply reply) {
  logger_->Info("starting defragment");
  const auto finish = [logger = logger_,
                       reply = std::move(reply)](const strata::Status& status) {
    if (!status.ok()) {
      logger->Warn("failed to defragment", {{"error", status}});
      return reply(status);
    }
    logger->Info("finished defragmenting directory");
    reply(etcdserverpb::DefragmentResponse().SerializeAsString());
  };
  // Success means that no compacted data is in the file. But a reader that
  // holds back a compaction must not keep the other space from being freed.
  engine::Store* const store = node_->store();
  const auto watch = [node = node_](const ShrinkProgress& step) {
    if (step.blocker) node->ReportBlockedShrink();
    return true;
  };
  store->AfterCompactions(
      [store, watch, finish](const strata::Status& compacted) {
        if (!compacted.ok() && compacted.code() != Code::kAborted) {
          return finish(compacted);
        }
        store->Shrink(watch, [compacted, finish](const auto& progress) {
          finish(progress.ok() ? compacted : progress.status());
        });
      });
}

// etcd responds with an empty message here too.
void MaintenanceService::MoveLeader(etcdserverpb::MoveLeaderRequest* request,
                                    Reply reply) {
  node_->MoveLeader(
      MemberId(request->targetid()),
      [reply = std::move(reply)](const strata::Status& status) {
        if (!status.ok()) return reply(status);
        reply(etcdserverpb::MoveLeaderResponse().SerializeAsString());
      });
}

void MaintenanceService::Downgrade(etcdserverpb::DowngradeRequest* request,
                                   Reply reply) {
  const auto done = [node = node_,
                     reply = std::move(reply)](const strata::Status& status) {
    if (!status.ok()) return reply(status);
    etcdserverpb::DowngradeResponse response;
    FillHeader(CurrentHeader(node), response.mutable_header());
    response.set_version(node->membership().cluster_version);
    reply(response.SerializeAsString());
  };
  switch (request->action()) {
    case etcdserverpb::DowngradeRequest::VALIDATE:
      return node_->ValidateDowngrade(request->version(), done);
    case etcdserverpb::DowngradeRequest::ENABLE:
      return node_->EnableDowngrade(request->version(), done);
    case etcdserverpb::DowngradeRequest::CANCEL:
      return node_->CancelDowngrade(done);
    default:
      return done(strata::Status(Code::kUnknown, "etcdserver: unknown method"));
  }
}

}  // namespace strata::rpc
