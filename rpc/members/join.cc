#include "rpc/members/join.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/directory/identity.h"
#include "node/directory/member_level.h"
#include "node/state/cluster.h"
#include "rpc/members/members_json.h"
#include "rpc/peer/identity.h"

namespace strata::rpc::peer {
namespace {

constexpr Duration kJoinTimeout = std::chrono::seconds(10);
// Short, because the other members of a new cluster may not have started yet.
constexpr Duration kStartTimeout = std::chrono::seconds(1);
constexpr char kHowToJoin[] =
    "with --initial-cluster-state existing (in the library: `join`)";

StatusOr<HttpResponse> Get(HttpClient* client, const std::string& url,
                           const std::string& path, Duration timeout) {
  FetchRequest request;
  request.url = url;
  request.path = path;
  request.connect_timeout = timeout;
  request.idle_timeout = timeout;
  ASSIGN_OR_RETURN(HttpResponse response,
                   FetchAndWait(client, std::move(request)));
  if (response.status != 200) {
    return UnavailableError(Format("HTTP status {}", response.status));
  }
  return response;
}

std::vector<std::string> OthersUrls(const JoinRequest& request) {
  std::vector<std::string> urls;
  for (const snapshot::MemberRecord& member : request.initial_cluster) {
    if (member.name == request.name) continue;
    urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  std::ranges::sort(urls);
  return urls;
}

StatusOr<node::ExistingCluster> FetchMembers(HttpClient* client,
                                             const std::string& url,
                                             Duration timeout) {
  ASSIGN_OR_RETURN(const HttpResponse response,
                   Get(client, url, "/members", timeout));
  ASSIGN_OR_RETURN(snapshot::Membership membership,
                   DecodeMembersJson(response.body));
  const std::string* const id = response.Find("X-Etcd-Cluster-ID");
  const auto cluster = id == nullptr ? std::nullopt : ParseHexId(*id);
  if (!cluster.has_value() || membership.members.empty()) {
    return UnavailableError(
        "failed to get raft cluster member(s) from the given URLs");
  }
  node::ExistingCluster found;
  found.id = ClusterId(*cluster);
  for (auto& [member_id, member] : membership.members) {
    found.members.push_back(std::move(member));
  }
  return found;
}

StatusOr<node::ExistingCluster> FetchCluster(HttpClient* client,
                                             const JoinRequest& request,
                                             Duration timeout, Logger* logger) {
  for (const std::string& url : OthersUrls(request)) {
    auto found = FetchMembers(client, url, timeout);
    if (found.ok()) return found;
    logger->Warn("cannot get the member list from a peer",
                 {{"url", url}, {"error", found.status()}});
  }
  return UnavailableError(
      "cannot fetch cluster info from peer urls: could not retrieve cluster "
      "information from the given URLs");
}

// Finds the member at `urls`. Resolves host names only if none matches exactly.
std::vector<snapshot::MemberRecord>::const_iterator FindByUrls(
    const std::vector<snapshot::MemberRecord>& members,
    const std::vector<std::string>& urls, Names* names) {
  const auto exact = std::ranges::find_if(members, [&](const auto& member) {
    return std::ranges::is_permutation(member.peer_urls, urls);
  });
  if (exact != members.end()) return exact;
  return std::ranges::find_if(members, [&](const auto& member) {
    return names->AreSame(member.peer_urls, urls);
  });
}

// Matches the members of --initial-cluster to `cluster`, and sets its `self`.
Status Match(const JoinRequest& request, Names* names,
             node::ExistingCluster* cluster) {
  if (request.initial_cluster.size() != cluster->members.size()) {
    return FailedPreconditionError(
               "error validating peerURLs: member count is unequal")
        .WithHint(
            "run `stratactl member add` first, and use the --initial-cluster "
            "that it prints");
  }
  for (const snapshot::MemberRecord& wanted : request.initial_cluster) {
    const auto found = FindByUrls(cluster->members, wanted.peer_urls, names);
    if (found == cluster->members.end()) {
      return FailedPreconditionError(
          Format("error validating peerURLs: unmatched member while checking "
                 "PeerURLs (peer URL [{}] of --initial-cluster is no member's)",
                 Join(wanted.peer_urls, ",")));
    }
    if (wanted.name == request.name) cluster->self = found->id;
  }
  return Status::Ok();
}

StatusOr<Versions> FetchVersions(HttpClient* client, const std::string& url,
                                 Duration timeout) {
  ASSIGN_OR_RETURN(const HttpResponse response,
                   Get(client, url, "/version", timeout));
  return DecodeVersionsJson(response.body);
}

// The level that suits a member that reports `versions`: the cluster's or,
// until all members have started and the cluster has one, the member's own.
StatusOr<Level> LevelFor(const Versions& versions) {
  if (!versions.cluster.empty() && versions.cluster != node::kLeastVersion) {
    return Level::OfClusterVersion(versions.cluster);
  }
  StatusOr<Level> level = Level::OfClusterVersion(versions.server);
  // The cluster will take the lowest release, so a newer member is no obstacle.
  if (level.status().code() == Code::kFailedPrecondition) return Level::V3_7();
  return level;
}

// Returns the lowest cluster version that the other members report.
StatusOr<Level> FindLevel(HttpClient* client,
                          const node::ExistingCluster& cluster,
                          Logger* logger) {
  const Status incompatible =
      FailedPreconditionError("incompatible with current running cluster");
  std::optional<Level> level;
  for (const snapshot::MemberRecord& member : cluster.members) {
    if (member.id == cluster.self) continue;
    for (const std::string& url : member.peer_urls) {
      const auto versions = FetchVersions(client, url, kJoinTimeout);
      if (!versions.ok()) continue;
      const auto said = LevelFor(*versions);
      if (!said.ok()) {
        logger->Warn("unsupported cluster version",
                     {{"url", url}, {"error", said.status()}});
        return incompatible;
      }
      level = level.has_value() ? std::min(*level, *said) : *said;
      break;
    }
  }
  if (!level.has_value()) return incompatible;
  return *level;
}

Status StartedBefore(MemberId id) {
  return FailedPreconditionError(
             Format("member {} has already been bootstrapped",
                    HexId(id.value())))
      .WithHint(
          "its data directory was lost. If the others have a quorum, remove "
          "the member and add it again, or give all members --auto-rejoin. If "
          "not, first run `stratactl cluster recover` on them");
}

}  // namespace

StatusOr<JoinedCluster> JoinCluster(HttpClient* client, Names* names,
                                    const JoinRequest& request,
                                    Logger* logger) {
  JoinedCluster joined;
  ASSIGN_OR_RETURN(joined.cluster,
                   FetchCluster(client, request, kJoinTimeout, logger));
  RETURN_IF_ERROR(Match(request, names, &joined.cluster));
  ASSIGN_OR_RETURN(const Level found,
                   FindLevel(client, joined.cluster, logger));
  const auto level = node::MemberLevel(found, request.level, /*alone=*/false);
  if (!level.ok())
    return level.status().WithContext(
        "incompatible with current running cluster");
  joined.level = *level;
  logger->Info("joining a cluster",
               {{"cluster-id", HexId(joined.cluster.id.value())},
                {"member-id", HexId(joined.cluster.self.value())},
                {"level", joined.level.ToString()}});
  return joined;
}

std::optional<Level> FoundingLevel(HttpClient* client,
                                   const JoinRequest& request, Logger* logger) {
  if (request.level.has_value()) return request.level;
  std::optional<Level> lowest;
  for (const std::string& url : OthersUrls(request)) {
    const auto versions = FetchVersions(client, url, kStartTimeout);
    if (!versions.ok()) continue;
    const auto level = LevelFor(*versions);
    if (level.ok()) lowest = std::min(lowest.value_or(*level), *level);
  }
  if (!lowest.has_value() || *lowest <= Level::V3_5()) return std::nullopt;
  logger->Info("using the etcd level of the running members",
               {{"level", lowest->ToString()}});
  return lowest;
}

void Probe(HttpClient* client, std::vector<std::string> urls,
           std::function<void(const Status&)> done) {
  FetchFromAny(
      client, std::move(urls), {.path = "/version"},
      [done = std::move(done)](const auto& got) { done(got.status()); });
}

Status CheckNotStartedBefore(HttpClient* client, const JoinRequest& request) {
  const auto self = std::ranges::find(request.initial_cluster, request.name,
                                      &snapshot::MemberRecord::name);
  if (self == request.initial_cluster.end()) return Status::Ok();
  const auto cluster =
      FetchCluster(client, request, kStartTimeout, Logger::Null());
  if (!cluster.ok()) return Status::Ok();
  const auto& members = cluster->members;
  const auto listed =
      std::ranges::find(members, self->id, &snapshot::MemberRecord::id);
  if (listed != members.end()) {
    return listed->client_urls.empty() ? Status::Ok() : StartedBefore(self->id);
  }
  const auto at_url = std::ranges::find_if(members, [&](const auto& member) {
    return std::ranges::is_permutation(member.peer_urls, self->peer_urls);
  });
  // Only a member that was added and has never started lacks a name.
  if (at_url != members.end() && at_url->name.empty()) {
    return FailedPreconditionError(Format("the cluster is already running, and "
                                          "this member was added to it as {}",
                                          HexId(at_url->id.value())))
        .WithHint(Format("start it {}", kHowToJoin));
  }
  // An initial member that is just starting lists only some of the others, so
  // nothing can be concluded from its list. The list is complete once any
  // member in it has published its client URLs.
  if (std::ranges::all_of(members, [](const auto& member) {
        return member.client_urls.empty();
      })) {
    return Status::Ok();
  }
  std::vector<MemberId> founders;
  founders.reserve(request.initial_cluster.size());
  for (const auto& founder : request.initial_cluster) {
    founders.push_back(founder.id);
  }
  // Ignore a response with another cluster ID: an old cluster that is being
  // replaced may still run at the peer URLs.
  if (cluster->id != node::MakeClusterId(founders)) return Status::Ok();
  return at_url == members.end() ? FounderWasRemovedError()
                                 : StartedBefore(at_url->id);
}

Status FounderWasRemovedError() {
  return FailedPreconditionError(
             "the cluster is already running, and has removed the member that "
             "founded it at this peer URL")
      .WithHint(Format("to replace that member, run `stratactl member add` "
                       "unless you have done so, and start it {}",
                       kHowToJoin));
}

}  // namespace strata::rpc::peer
