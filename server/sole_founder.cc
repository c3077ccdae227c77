#include "server/sole_founder.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"
#include "node/state/removed.h"
#include "rpc/net/endpoint.h"

namespace strata::server {
namespace {

// Strata dials a silent peer at least twice a second, and etcd more often.
constexpr Duration kRedialTime = std::chrono::milliseconds(750);
// After this time, only a call for the member's own ID stops it, so that a
// mistyped `member add` in another cluster cannot.
constexpr Duration kFounderProbation = std::chrono::minutes(1);

std::string DisputePath(const node::NodeOptions& node) {
  return node::layout::InMember(node.data_dir, node::layout::kDisputed);
}

std::string HeaderOrEmpty(const rpc::HttpRequest& request, const char* name) {
  const std::string* const value = request.Find(name);
  return value == nullptr ? "" : *value;
}

// A member that was added to its cluster had another ID than it gets as a
// founder, so any ID counts, unless a token says that this cluster is new.
bool CallsFounder(const rpc::HttpRequest& request, MemberId self,
                  bool any_id_counts) {
  const std::string to = HeaderOrEmpty(request, "X-Raft-To");
  return to == HexId(self.value()) || (any_id_counts && !to.empty());
}

bool HasDefaultToken(const node::NodeOptions& node) {
  return node.initial_cluster_token ==
         node::NodeOptions().initial_cluster_token;
}

Status SecondClusterError(const rpc::HttpRequest& call,
                          const std::string& state) {
  const std::string to = Printable(HeaderOrEmpty(call, "X-Raft-To"));
  return node::ForeignHistoryError(Format(
      "a peer at {} calls this address as member {} of its cluster, but {}. If "
      "the member has lost its disk, check the path and the mount, or replace "
      "it: run `stratactl member remove {}` and `member add`, and start it on "
      "an empty directory with the flags that this prints. For a separate "
      "cluster, remove that member too, or found it with a new "
      "--initial-cluster-token (in a program: cluster_token)",
      call.peer, to, state, to));
}

// False if the URL is one of this machine's, at a port that is not served.
bool MayLeadHere(const std::string& url, const std::vector<ListenUrl>& served) {
  const StatusOr<rpc::Endpoint> endpoint = rpc::ParseEndpoint(url, false);
  if (!endpoint.ok() ||
      (endpoint->host != "localhost" && endpoint->host != "127.0.0.1")) {
    return true;
  }
  const std::string port = ":" + std::to_string(endpoint->port);
  return std::ranges::any_of(served, [&](const ListenUrl& each) {
    return each.address.ends_with(port);
  });
}

// With --auto-rejoin, the applicant listens for callers itself.
bool FoundsAlone(const ServerOptions& options, const node::NodeOptions& node) {
  const node::DataPaths paths(node);
  if (node.join || node.auto_rejoin || Wal::Exists(options.env, paths.wal) ||
      options.env->Exists(paths.database)) {
    return false;
  }
  const auto listed = node::ParseInitialCluster(node.initial_cluster,
                                                node.initial_cluster_token);
  return (!listed.ok() || listed->size() < 2) &&
         std::ranges::any_of(node.initial_advertise_peer_urls,
                             [&](const std::string& url) {
                               return MayLeadHere(url, options.peer_urls);
                             });
}

// While a member replays its log, or applies the entries that found a cluster
// of several, its list may name only itself. The list is complete once the
// member has led, and has applied the log that it had then. `led_at` remembers
// the end of that log, and is 0 before.
bool HasNeverHadPeers(node::Node* node, std::atomic<LogIndex>* led_at) {
  if (led_at->load() == LogIndex()) {
    const node::ReplicatorStatus status = node->replication();
    if (status.leader != node->member_id()) return false;
    *led_at = status.last_index;
  }
  if (node->store()->applied() < led_at->load() ||
      node->history().lineage.origin != node::Origin::kFounded) {
    return false;
  }
  const snapshot::Membership membership = node->membership();
  return membership.members.size() == 1 && membership.removed.empty() &&
         membership.members.contains(node->member_id());
}

Status SecondClusterFoundedError(const rpc::HttpRequest& call,
                                 const std::string& data_dir) {
  return SecondClusterError(
      call, Format("{} has a second cluster, which was founded empty. Keep "
                   "that directory if clients have written to it",
                   data_dir));
}

}  // namespace

Status ListenForOldPeers(const ServerOptions& options,
                         const node::NodeOptions& node, PeerPort* port) {
  const bool disputed = options.env->Exists(DisputePath(node));
  if (!disputed && !FoundsAlone(options, node)) return Status::Ok();
  struct Verdict {
    std::atomic<bool> given = false;
    std::promise<Status> refusal;
  };
  const auto verdict = std::make_shared<Verdict>();
  std::future<Status> refusal = verdict->refusal.get_future();
  std::vector<std::string> urls = node.initial_advertise_peer_urls;
  std::ranges::sort(urls);
  const auto serve = [verdict, disputed, data_dir = node.data_dir,
                      self =
                          node::MakeMemberId(urls, node.initial_cluster_token),
                      any_id_counts = disputed || HasDefaultToken(node)](
                         const rpc::HttpRequest& call, const std::string&,
                         const rpc::HttpReply& reply) {
    reply({.status = 503, .body = "not ready\n"});
    if (!CallsFounder(call, self, any_id_counts) ||
        verdict->given.exchange(true)) {
      return;
    }
    verdict->refusal.set_value(
        disputed ? SecondClusterFoundedError(call, data_dir)
                 : SecondClusterError(call, Format("{} is empty", data_dir)));
  };
  RETURN_IF_ERROR(port->Listen(
      options.peer_urls, {rpc::WholeBodyRoute(PeerPort::kStreams, 0, serve)}));
  const bool called =
      refusal.wait_for(kRedialTime) == std::future_status::ready;
  port->Shutdown();
  if (called) return refusal.get();
  return disputed ? options.env->Remove(DisputePath(node)) : Status::Ok();
}

std::function<void(const rpc::HttpRequest&)> WatchForOldPeers(
    const ServerOptions* options, node::Node* node, const Loop* clock,
    std::function<void(const Status&)> on_fatal) {
  const bool is_new = node->store()->revision() == Revision(1) &&
                      HasDefaultToken(options->node);
  return [options, node, clock, on_fatal = std::move(on_fatal),
          led_at = std::make_shared<std::atomic<LogIndex>>(),
          probation_end = is_new ? clock->Now() + kFounderProbation : Time(),
          failed = std::make_shared<std::atomic<bool>>()](
             const rpc::HttpRequest& call) {
    if (!CallsFounder(call, node->member_id(), clock->Now() < probation_end) ||
        !HasNeverHadPeers(node, led_at.get()) || failed->exchange(true)) {
      return;
    }
    // Without the file, each restart would serve until the next call.
    WriteFileAtomically(options->env, DisputePath(options->node), "")
        .IgnoreError();
    on_fatal(SecondClusterFoundedError(call, options->node.data_dir));
  };
}

}  // namespace strata::server
