#include "rpc/console/cluster_routes.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "engine/store/lease_table.h"
#include "rpc/api/lease_service.h"
#include "rpc/console/answer.h"
#include "rpc/gateway/codes.h"
#include "rpc/proto/rpc.pb.h"

namespace strata {
namespace {

constexpr size_t kMaxLeases = 200;

using Peers = std::vector<peer::PeerStats>;

double Seconds(Duration duration) {
  return std::chrono::duration<double>(duration).count();
}

std::string Id(MemberId id) {
  return id == MemberId() ? "" : HexId(id.value());
}

Json DescribeAlarms(const std::vector<AlarmRecord>& alarms) {
  Json list = Json::array();
  for (const AlarmRecord& alarm : alarms) {
    const auto type = static_cast<etcdserverpb::AlarmType>(alarm.type);
    list.push_back({{"member", Id(alarm.member)},
                    {"type", etcdserverpb::AlarmType_Name(type)}});
  }
  return list;
}

Json DescribeMember(const MemberRecord& record, Node* node,
                    const std::vector<FollowerState>& followers,
                    const Peers& peers) {
  const bool is_self = record.id == node->member_id();
  Json member = {{"id", Id(record.id)},
                 {"name", record.name},
                 {"learner", record.is_learner},
                 {"reached", is_self},
                 {"client_urls", record.client_urls}};
  if (is_self) member["version"] = node->level().ServerVersion();
  const auto follower =
      std::ranges::find(followers, record.id, &FollowerState::id);
  if (follower != followers.end() && !is_self) {
    member["match"] = follower->match.value();
    member["version"] = follower->version;
  }
  const auto peer =
      std::ranges::find(peers, record.id, &peer::PeerStats::member);
  if (peer != peers.end()) {
    member["reached"] = peer->active;
    member["round_trip"] = Seconds(peer->last_round_trip);
  }
  return member;
}

Json DescribeCluster(Node* node, const std::vector<FollowerState>& followers,
                     const Peers& peers) {
  const ReplicatorStatus raft = node->replication();
  const Membership membership = node->membership();
  Json members = Json::array();
  for (const auto& [id, record] : membership.members) {
    members.push_back(DescribeMember(record, node, followers, peers));
  }
  return {{"self", Id(node->member_id())},
          {"leader", Id(raft.leader)},
          {"term", std::to_string(raft.term.value())},
          {"last", raft.last_index.value()},
          {"committed", raft.committed.value()},
          {"applied", node->store()->applied().value()},
          {"version", node->level().ServerVersion()},
          {"cluster_version", membership.cluster_version},
          {"alarms", DescribeAlarms(node->alarms())},
          {"members", std::move(members)}};
}

Json DescribeLeases(Node* node, std::vector<LeaseId> ids) {
  const size_t total = ids.size();
  ids.resize(std::min(total, kMaxLeases));
  const LeaseTable& table = node->store()->leases();
  Json list = Json::array();
  for (const LeaseId id : ids) {
    const std::optional<LeaseRecord> record = table.Find(id);
    if (!record) continue;  // it has just ended
    Json lease = {{"id", std::to_string(id.value())},
                  {"ttl", record->ttl_seconds},
                  {"keys", table.CountKeys(id)}};
    const StatusOr<Duration> left = node->LeaseTimeLeft(id);
    if (left.ok()) lease["left"] = Seconds(*left);
    list.push_back(std::move(lease));
  }
  return {{"total", total}, {"leases", std::move(list)}};
}

}  // namespace

std::vector<HttpRoute> ClusterRoutes(Node* node, Loop* worker,
                                     std::function<Peers()> peers) {
  auto members = [node, peers = std::move(peers)](const KeptCredentials&,
                                                  const HttpReply& reply) {
    node->DescribeFollowers(
        [node, peers, reply](const std::vector<FollowerState>& followers) {
          reply(JsonAnswer(DescribeCluster(
              node, followers, peers == nullptr ? Peers() : peers())));
        });
  };
  auto leases = [node, worker](const KeptCredentials& caller,
                               const HttpReply& reply) {
    worker->Post([node, caller, reply] {
      StatusOr<std::vector<LeaseId>> ids = ListLeases(node, caller.view());
      if (!ids.ok()) return reply(GatewayError(ids.status(), node->level()));
      reply(JsonAnswer(DescribeLeases(node, *std::move(ids))));
    });
  };
  return {UsersRoute("/console/members", node, std::move(members)),
          UsersRoute("/console/leases", node, std::move(leases))};
}

}  // namespace strata
