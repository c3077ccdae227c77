#include "extras/console/cluster_routes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/text.h"
#include "engine/store/lease_table.h"
#include "extras/console/answer.h"
#include "rpc/api/lease_service.h"
#include "rpc/gateway/codes.h"

namespace strata::console {
namespace {

constexpr size_t kMaxLeases = 200;

using Peers = std::vector<rpc::peer::PeerStats>;

Json DescribeAlarms(const std::vector<node::AlarmRecord>& alarms) {
  Json list = Json::array();
  for (const node::AlarmRecord& alarm : alarms) {
    list.push_back(
        {{"member", IdText(alarm.member)}, {"type", AlarmName(alarm)}});
  }
  return list;
}

Json DescribeMember(const snapshot::MemberRecord& record, node::Node* node,
                    const std::vector<node::FollowerState>& followers,
                    const Peers& peers) {
  const bool is_self = record.id == node->member_id();
  Json member = {{"id", IdText(record.id)},
                 {"name", record.name},
                 {"learner", record.is_learner},
                 {"reached", is_self},
                 {"client_urls", record.client_urls}};
  // An instance of a shared log: it is listed because it runs.
  if (!is_self && record.peer_urls.empty()) member["no_peer_port"] = true;
  if (is_self) member["version"] = node->level().ServerVersion();
  const auto follower =
      std::ranges::find(followers, record.id, &node::FollowerState::id);
  if (follower != followers.end() && !is_self) {
    member["match"] = follower->match.value();
    member["version"] = follower->version;
  }
  const auto peer =
      std::ranges::find(peers, record.id, &rpc::peer::PeerStats::member);
  if (peer != peers.end()) {
    member["reached"] = peer->active;
    if (peer->active) member["round_trip"] = Seconds(peer->last_round_trip);
  }
  return member;
}

Json DescribeCluster(node::Node* node,
                     const std::vector<node::FollowerState>& followers,
                     const Peers& peers) {
  const node::ReplicatorStatus raft = node->replication();
  const snapshot::Membership membership = node->membership();
  Json members = Json::array();
  for (const auto& [id, record] : membership.members) {
    members.push_back(DescribeMember(record, node, followers, peers));
  }
  return {{"self", IdText(node->member_id())},
          {"leader", IdText(raft.leader)},
          {"trouble", ToUtf8(raft.trouble.message())},
          {"term", std::to_string(raft.term.value())},
          {"last", raft.last_index.value()},
          {"committed", raft.committed.value()},
          {"applied", node->store()->applied().value()},
          {"version", node->level().ServerVersion()},
          {"cluster_version", membership.cluster_version},
          {"alarms", DescribeAlarms(node->alarms())},
          {"members", std::move(members)}};
}

Json DescribeLeases(node::Node* node, std::vector<LeaseId> ids) {
  const size_t total = ids.size();
  ids.resize(std::min(total, kMaxLeases));
  const engine::LeaseTable& table = node->store()->leases();
  Json list = Json::array();
  for (const LeaseId id : ids) {
    const std::optional<engine::LeaseRecord> record = table.Find(id);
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

std::vector<rpc::HttpRoute> ClusterRoutes(node::Node* node, Loop* worker,
                                          std::function<Peers()> peers) {
  auto members = [node, peers = std::move(peers)](const rpc::HttpRequest&,
                                                  const node::KeptCredentials&,
                                                  const rpc::HttpReply& reply) {
    node->DescribeFollowers(
        [node, peers,
         reply](const std::vector<node::FollowerState>& followers) {
          reply(JsonAnswer(DescribeCluster(
              node, followers, peers == nullptr ? Peers() : peers())));
        });
  };
  auto leases = [node, worker](const rpc::HttpRequest&,
                               const node::KeptCredentials& caller,
                               const rpc::HttpReply& reply) {
    worker->Post([node, caller, reply] {
      StatusOr<std::vector<LeaseId>> ids = rpc::ListLeases(node, caller.view());
      if (!ids.ok())
        return reply(rpc::GatewayError(ids.status(), node->level()));
      reply(JsonAnswer(DescribeLeases(node, *std::move(ids))));
    });
  };
  return {RoleRoute("/console/members", Role::kUser, node, std::move(members)),
          RoleRoute("/console/leases", Role::kUser, node, std::move(leases))};
}

}  // namespace strata::console
