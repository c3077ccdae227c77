#include "server/lost_quorum.h"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/strings.h"
#include "node/cluster/rejoin/rejoin.h"
#include "node/common/errors.h"
#include "server/orders.h"
#include "server/readiness.h"

namespace strata::server {
namespace {

using node::rejoin::RecoverRequest;
using node::rejoin::Survivor;
using rpc::peer::Mismatch;

// In election timeouts: an ordinary election or start is shorter.
constexpr int kLostQuorumTimeouts = 4;
constexpr Duration kLostQuorumRepeat = std::chrono::seconds(30);

// Why a member that has had a cluster cannot reach a majority of it.
struct Isolation {
  std::string text = {};  // empty: it can
  bool refused = false;   // a majority runs, so the quorum may not be lost
};

std::string MismatchText(Mismatch mismatch) {
  if (mismatch == Mismatch::kVersion) return "their versions are incompatible";
  return "it does not belong to the cluster at its peers' URLs, which has "
         "another cluster ID, as after a restore with a new token. If the "
         "peers have the right data, move this member's data directory away "
         "and replace the member";
}

Isolation FindIsolation(const QuorumDeps& deps) {
  const node::Node& node = *deps.node;
  if (node.replication().leader != MemberId() || !HasCopy(node)) return {};
  node::PeerReport report = node.peer_report();
  // These are refused before the members have greeted each other.
  for (const rpc::peer::PeerStats& peer : deps.peers()) {
    if (peer.mismatch != Mismatch::kNone)
      report.refusals[peer.member] = MismatchText(peer.mismatch);
  }
  size_t voters = 0;
  std::vector<std::string> missing;
  std::vector<std::string> refusing;
  std::string why;
  const snapshot::Membership membership = node.membership();
  for (const auto& [id, member] : membership.members) {
    if (member.is_learner) continue;
    ++voters;
    if (id == node.member_id() || deps.transport->Active(id)) continue;
    const auto refusal = report.refusals.find(id);
    const bool refuses = refusal != report.refusals.end();
    (refuses ? refusing : missing)
        .push_back(member.name.empty() ? HexId(id.value()) : member.name);
    if (refuses) why = refusal->second;
  }
  const size_t running = voters - missing.size();
  if (running - refusing.size() > voters / 2) return {};
  const std::string& name = deps.options->node.name;
  if (running > voters / 2) {
    return {.text = Format("{} has no leader, because it is refused by {} "
                           "(docs/recovery.md): {}",
                           name, Join(refusing, ","), why),
            .refused = true};
  }
  missing.insert(missing.end(), refusing.begin(), refusing.end());
  return {.text = Format(
              "the quorum is lost: {} reaches {} of {} voters, and not {}. {}",
              name, voters - missing.size(), voters, Join(missing, ","),
              node::rejoin::kLostQuorumAdvice)};
}

void CheckQuorumLater(const QuorumDeps& deps, Loop* loop, Time warn_at) {
  loop->After(deps.options->node.election_timeout, [deps, loop, warn_at] {
    const std::string text = FindIsolation(deps).text;
    if (text.empty()) return WatchQuorum(deps, loop);
    if (loop->Now() < warn_at) return CheckQuorumLater(deps, loop, warn_at);
    deps.logger->Warn(text);
    CheckQuorumLater(deps, loop, loop->Now() + kLostQuorumRepeat);
  });
}

Survivor DescribeSurvivor(const QuorumDeps& deps) {
  node::Node& node = *deps.node;
  const node::ReplicatorStatus status = node.replication();
  const Isolation isolation = FindIsolation(deps);
  Survivor survivor{
      .name = deps.options->node.name,
      .id = node.member_id(),
      .cluster = node.cluster_id(),
      .history = node.history().lineage.id,
      .leader = status.leader,
      .last_term = status.last_term.value(),
      .last_index = status.last_index.value(),
      .revision = static_cast<uint64_t>(node.store()->revision().value()),
      .lost_quorum = isolation.text,
      .refused = isolation.refused,
      .damage = node.CheckDamage().message(),
      .auto_rejoin = deps.options->node.auto_rejoin};
  survivor.keeps_history = true;
  survivor.peer_urls = deps.options->node.initial_advertise_peer_urls;
  survivor.data = node::rejoin::DescribeData(node);
  survivor.recovery_id = deps.options->recovery_id;
  if (deps.archived != nullptr) {
    const StatusOr<Revision> archived = deps.archived();
    survivor.archive_error = archived.status().message();
    if (archived.ok())
      survivor.archived_revision = static_cast<uint64_t>(archived->value());
  }
  const snapshot::Membership membership = node.membership();
  for (const auto& [id, member] : membership.members) {
    survivor.members.push_back(member);
    if (id != survivor.id && deps.transport->Active(id))
      survivor.connected.push_back(id);
  }
  return survivor;
}

StatusOr<std::string> ServeRecover(const QuorumDeps& deps,
                                   const RecoverRequest& request,
                                   const StatusOr<node::Access>& access) {
  RETURN_IF_ERROR(access.status());
  RETURN_IF_ERROR(request.id.empty() ? access->CheckUser()
                                     : access->CheckRoot());
  Survivor survivor = DescribeSurvivor(deps);
  if (access->CheckRoot().ok())
    survivor.token = deps.options->node.initial_cluster_token;
  if (request.id.empty()) return Encode(survivor);
  if (survivor.leader != MemberId() || survivor.id != request.member ||
      survivor.last_index != request.last_index) {
    return FailedPreconditionError(
        "the member has a leader, or its log has changed");
  }
  ASSIGN_OR_RETURN(ServerOptions options, WithOrder(*deps.options, request));
  deps.logger->Warn(
      "an operator recovers the cluster; restarting this member",
      {{"recover-from", request.from}, {"recovery-id", request.id}});
  deps.restart(std::move(options));
  return Encode(survivor);
}

void ServeWithPassword(const QuorumDeps& deps, const RecoverRequest& request,
                       std::string* verified_user, rpc::Reply reply) {
  node::Auth* const auth = deps.node->auth();
  const auto kept = auth->store().PasswordOf(request.user);
  const node::Caller caller{.user = request.user,
                            .revision = kept.ok() ? kept->revision : 0};
  auth->logins()->Check(
      request.user, request.password, kept.ok() ? kept->hash : "",
      [deps, request, auth, caller, verified_user,
       reply = std::move(reply)](const StatusOr<bool>& right) {
        if (!right.ok()) return reply(right.status());
        if (*right && verified_user != nullptr) *verified_user = request.user;
        if (*right)
          return reply(
              ServeRecover(deps, request, auth->store().AccessOf(caller)));
        deps.logger->Warn("invalid user or password in a request to recover",
                          {{"user", Printable(request.user)}});
        reply(errors::AuthFailed());
      });
}

}  // namespace

void WatchQuorum(const QuorumDeps& deps, Loop* loop) {
  CheckQuorumLater(
      deps, loop,
      loop->Now() + kLostQuorumTimeouts * deps.options->node.election_timeout);
}

rpc::UnaryMethod RecoverMethod(const QuorumDeps& deps) {
  const auto call = [deps](const node::Credentials& credentials,
                           std::string_view bytes, google::protobuf::Arena*,
                           rpc::Reply reply) {
    const auto request = node::rejoin::DecodeRecoverRequest(bytes);
    if (!request.ok()) return reply(request.status());
    const node::Auth* const auth = deps.node->auth();
    if (auth->store().enabled() && !request->user.empty()) {
      return ServeWithPassword(deps, *request, credentials.verified_user,
                               std::move(reply));
    }
    reply(ServeRecover(deps, *request, auth->AccessOf(credentials)));
  };
  return {.path = node::rejoin::kRecoverMethod, .call = call};
}

}  // namespace strata::server
