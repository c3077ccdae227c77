#include "tests/correctness/sim/cluster.h"

#include <utility>

#include "base/check.h"
#include "base/env.h"
#include "node/directory/identity.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"

namespace strata::sim {
namespace {

constexpr Duration kPatience = std::chrono::seconds(30);

}  // namespace

Cluster::Cluster(const ClusterOptions& options)
    : options_(options),
      world_({.random_seed = options.seed}),
      network_(&world_, options.seed ^ 0x6e6574) {
  for (size_t i = 0; i < options.members; ++i) {
    if (!initial_cluster_.empty()) initial_cluster_ += ',';
    initial_cluster_ += "m" + std::to_string(i) + "=" + UrlsOf(i)[0];
  }
  const auto known =
      node::ParseInitialCluster(initial_cluster_, "etcd-cluster");
  CHECK_OK(known);
  for (size_t i = 0; i < options.members; ++i) {
    members_.push_back(std::make_unique<Member>(&world_, &network_,
                                                (*known)[i].id, OptionsOf(i),
                                                options.seed * 1000 + i * 100));
  }
}

Cluster::~Cluster() {
  for (auto& member : members_) member->Kill();
}

std::vector<std::string> Cluster::UrlsOf(size_t number) {
  return {"http://10.0.0." + std::to_string(number + 1) + ":2380"};
}

node::NodeOptions Cluster::OptionsOf(size_t number) const {
  node::NodeOptions options = options_.node;
  if (options.wal_segment_bytes == limits::kLogSegmentBytes) {
    options.wal_segment_bytes = 64 << 10;  // so that tests cross them
  }
  options.name = "m" + std::to_string(number);
  options.initial_cluster = initial_cluster_;
  options.initial_advertise_peer_urls = UrlsOf(number);
  options.advertise_client_urls = {"http://10.0.0." +
                                   std::to_string(number + 1) + ":2379"};
  return options;
}

Status Cluster::StartAll() {
  for (auto& member : members_) {
    if (!member->running()) RETURN_IF_ERROR(member->Start());
  }
  return Status::Ok();
}

Member* Cluster::Leader() {
  Member* leader = nullptr;
  Term term;
  for (auto& member : members_) {
    if (!member->up()) continue;
    const node::ReplicatorStatus status = member->node()->replication();
    if (status.leader == member->id() && status.term > term) {
      leader = member.get();
      term = status.term;
    }
  }
  return leader;
}

Member* Cluster::Follower() {
  const Member* const leader = Leader();
  for (auto& member : members_) {
    if (member->up() && member.get() != leader) return member.get();
  }
  return nullptr;
}

Member* Cluster::WaitForLeader() {
  world_.RunUntil([this] { return Leader() != nullptr; }, kPatience);
  return Leader();
}

void Cluster::Isolate(size_t a) {
  for (size_t b = 0; b < members_.size(); ++b) {
    if (a == b) continue;
    network_.Cut(members_[a]->id(), members_[b]->id());
    network_.Cut(members_[b]->id(), members_[a]->id());
  }
}

Ways Cluster::AllWays(const Member& member) const {
  Ways ways;
  for (const auto& each : members_) {
    const MemberId other = each->id();
    if (other == member.id()) continue;
    ways.insert(ways.end(), {{member.id(), other}, {other, member.id()}});
  }
  return ways;
}

Member* Cluster::AddNew(size_t from, MemberId id,
                        const std::vector<std::string>& urls) {
  if (options_.node.auto_rejoin) {
    Member* const member = AddEmpty();
    member->set_may_found(false);
    return member;
  }
  node::NodeOptions options = OptionsOf(members_.size());
  options.initial_advertise_peer_urls = urls;
  const snapshot::Membership known = members_[from]->node()->membership();
  node::ExistingCluster join{.id = members_[from]->node()->cluster_id(),
                             .self = id};
  for (const auto& [other, record] : known.members) {
    join.members.push_back(record);
  }
  options.join = std::move(join);
  members_.push_back(
      std::make_unique<Member>(&world_, &network_, id, std::move(options),
                               options_.seed * 1000 + members_.size() * 100));
  return members_.back().get();
}

Member* Cluster::AddEmpty() {
  const size_t number = members_.size();
  initial_cluster_ += ",m" + std::to_string(number) + "=" + UrlsOf(number)[0];
  members_.push_back(std::make_unique<Member>(
      &world_, &network_, node::MakeMemberId(UrlsOf(number), "etcd-cluster"),
      OptionsOf(number), options_.seed * 1000 + number * 100));
  return members_.back().get();
}

StatusOr<node::ApplyResult> Cluster::Propose(
    Member* member, etcdserverpb::InternalRaftRequest request) {
  return node::ProposeAndWait(&world_, member->node(), std::move(request),
                              kPatience);
}

StatusOr<Revision> Cluster::Put(Member* member, std::string_view key,
                                std::string_view value) {
  ASSIGN_OR_RETURN(const node::ApplyResult result,
                   Propose(member, requests::Put(key, value)));
  return std::get<PutResult>(result).revision;
}

Status Cluster::Renew(Member* member, LeaseId lease) {
  return Wait([&](const std::function<void(Status)>& done) {
    member->node()->RenewLease(
        lease, [done](const StatusOr<int64_t>& ttl) { done(ttl.status()); });
  });
}

Status Cluster::RemoveMember(MemberId id) {
  return Wait([&](const std::function<void(Status)>& done) {
    Leader()->node()->RemoveMember(
        id, [done](const StatusOr<snapshot::Membership>& members) {
          done(members.status());
        });
  });
}

Status Cluster::Wait(
    const std::function<void(std::function<void(Status)>)>& start) {
  auto answer = std::make_shared<std::optional<Status>>();
  start([answer](const Status& status) { *answer = status; });
  world_.RunUntil([&] { return answer->has_value(); }, kPatience);
  return answer->value_or(UnavailableError("no answer"));
}

StatusOr<std::optional<std::string>> Cluster::Get(Member* member,
                                                  std::string_view key) {
  RETURN_IF_ERROR(Wait([&](std::function<void(Status)> done) {
    member->node()->ReadIndex(std::move(done));
  }));
  return ReadHere(member, key);
}

std::optional<std::string> ReadHere(Member* member, std::string_view key) {
  return node::ReadValue(member->node(), key);
}

void FlipValue(Member* member, const std::string& value) {
  const std::string path = "data/member/snap/db";
  const std::string file = ReadFile(member->env(), path, UINT64_MAX).value();
  for (size_t at = 0;
       (at = file.find(value.substr(1), at)) != std::string::npos;) {
    member->env()->FlipBit(path, at++ - 1, 0);
  }
}

}  // namespace strata::sim
