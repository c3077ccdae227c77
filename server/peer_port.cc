#include "server/peer_port.h"

#include <algorithm>
#include <future>
#include <utility>

#include "base/env.h"
#include "node/cluster/members/entry_form.h"
#include "node/cluster/rejoin/recovery.h"
#include "node/common/layout.h"
#include "node/directory/data_dir.h"
#include "node/directory/identity.h"
#include "rpc/http/access.h"
#include "rpc/members/join.h"
#include "rpc/members/leader_client.h"
#include "rpc/members/member_routes.h"
#include "wal/reader.h"
#include "wal/wal.h"

namespace strata::server {
namespace {

// A member that reads nothing for this long is disconnected, and dials again.
constexpr Duration kWriteTimeout = std::chrono::seconds(5);
constexpr Duration kPeerGrace = std::chrono::seconds(1);
// A snapshot's sender may spend a long time reading between two chunks.
constexpr Duration kBodyTimeout = std::chrono::seconds(60);

// Whether the member has joined a cluster but received nothing yet, so that its
// log has neither the peers' URLs nor the level. Read errors are left for the
// node to report.
bool KnowsNothing(Env* env, const std::string& directory) {
  const auto names = wal::ListSegments(env, directory);
  if (!names.ok() || names->size() != 1) return false;
  wal::WalReader reader({env, directory, *names});
  while (reader.Next()) {
    if (reader.record().type == wal::RecordType::kEntry) return false;
  }
  const auto snapshots = Wal::ReadSnapshots(env, directory);
  return snapshots.ok() && std::ranges::none_of(*snapshots, [](const auto& s) {
           return s.index > LogIndex();
         });
}

// Advertises the URLs that --initial-cluster gives this member, if they lead to
// the same addresses. A joining member uses the URLs that it was added with,
// whatever --initial-advertise-peer-urls says.
Status UseListedUrls(const discovery::Pause& pause, bool join_existing,
                     node::NodeOptions* options) {
  ASSIGN_OR_RETURN(const auto members,
                   node::ParseInitialCluster(options->initial_cluster,
                                             options->initial_cluster_token));
  rpc::peer::Names names(pause);
  std::vector<std::string>* const advertised =
      &options->initial_advertise_peer_urls;
  const auto self =
      std::ranges::find(members, options->name, &snapshot::MemberRecord::name);
  if (self != members.end() &&
      (join_existing || names.AreSame(self->peer_urls, *advertised))) {
    *advertised = self->peer_urls;
  }
  return Status::Ok();
}

// Fills in the cluster's membership, for a member that has no directory yet.
Status JoinOrFound(rpc::HttpClient* client, const discovery::Pause& pause,
                   bool join_existing, node::NodeOptions* options,
                   Logger* logger) {
  if (options->initial_cluster.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(auto members,
                   node::ParseInitialCluster(options->initial_cluster,
                                             options->initial_cluster_token));
  rpc::peer::Names names(pause);
  RETURN_IF_ERROR(node::FindLocalMember(members, options->name,
                                        options->initial_advertise_peer_urls)
                      .status());
  const rpc::peer::JoinRequest request = {.name = options->name,
                                          .initial_cluster = std::move(members),
                                          .level = options->level};
  if (!join_existing) {
    options->level = rpc::peer::FoundingLevel(client, request, logger);
    return rpc::peer::CheckNotStartedBefore(client, request);
  }
  ASSIGN_OR_RETURN(const rpc::peer::JoinedCluster joined,
                   rpc::peer::JoinCluster(client, &names, request, logger));
  options->join = joined.cluster;
  options->level = joined.level;
  return Status::Ok();
}

}  // namespace

PeerPort::PeerPort(std::unique_ptr<rpc::TlsContext> tls,
                   CombiningLoop* node_loop, Logger* logger,
                   const node::SnapshotSendOptions& snapshots)
    : tls_(std::move(tls)),
      logger_(logger),
      transport_(rpc::peer::PeerTransport::New(
          logger, tls_.get(), snapshots, {.node = node_loop, .log = &log_},
          node::NewEntryAdapter)),
      leader_client_(rpc::peer::NewLeaderClient(transport_.get())) {}

PeerPort::~PeerPort() { Shutdown(); }

Status PeerPort::CheckFree(const ServerOptions& options) {
  std::vector<std::string> addresses;
  addresses.reserve(options.peer_urls.size());
  for (const ListenUrl& url : options.peer_urls) {
    addresses.push_back(url.address);
  }
  return rpc::OpenListeners(
             addresses, {.env = Env::Posix(), .reuse_port = options.reuse_port})
      .status();
}

StatusOr<std::unique_ptr<PeerPort>> PeerPort::Prepare(
    const ServerOptions& options, const discovery::Pause& pause,
    CombiningLoop* node_loop, node::NodeOptions* node, Logger* logger,
    const std::function<Status(PeerPort*)>& rejoin) {
  PortTls flags = options.peer_tls;
  const auto open_tls = [&] {
    return OpenPeerTls(flags, options.tls, options.peer_urls,
                       node::layout::FixturesOf(options.node.data_dir, "peer"),
                       Env::Posix(), node_loop->WallNow(), logger);
  };
  // Load TLS first, so that a member with unusable files is never announced.
  ASSIGN_OR_RETURN(std::unique_ptr<rpc::TlsContext> tls, open_tls());
  const node::DataPaths paths(*node);
  const std::string& log = paths.wal;
  // A log directory that exists does not prove an earlier start, because
  // --wal-dir may be an empty directory, such as a new volume.
  bool is_new = !options.env->Exists(log) ||
                (!Wal::Exists(options.env, log) &&
                 !options.env->Exists(paths.database)) ||
                (options.join_existing && KnowsNothing(options.env, log));
  if (is_new) {
    RETURN_IF_ERROR(FindCluster(options.bootstrap, pause, node, logger));
    flags.options.server_name =
        PeerServerName(options.bootstrap, node->initial_cluster, flags.options);
    if (!flags.options.server_name.empty()) {
      ASSIGN_OR_RETURN(tls, open_tls());
    }
  } else if (options.bootstrap.any()) {
    logger->Info("data directory exists; skipping cluster discovery");
  }
  std::unique_ptr<PeerPort> port(
      new PeerPort(std::move(tls), node_loop, logger, node->snapshot_send));
  port->reuse_port_ = options.reuse_port;
  port->check_addresses_ = !flags.skip_client_san_verification;
  if (is_new) {
    RETURN_IF_ERROR(UseListedUrls(pause, options.join_existing, node));
  }
  if (rejoin != nullptr) {
    RETURN_IF_ERROR(rejoin(port.get()));
    is_new =
        options.join_existing && !node->join && KnowsNothing(options.env, log);
  }
  if (is_new) {
    RETURN_IF_ERROR(JoinOrFound(port->transport_->client(), pause,
                                options.join_existing, node, logger));
  }
  port->initial_urls_ = node->initial_advertise_peer_urls;
  return port;
}

void PeerPort::AddTo(node::NodeDeps* world) {
  world->transport = transport_.get();
  world->leader_client = leader_client_.get();
  world->log = &log_;
  world->heartbeats = heartbeats_.get();
}

bool PeerPort::ListedPeerRuns(const node::NodeOptions& node) {
  const auto peers = node::rejoin::ListedPeers(node);
  return peers.ok() && std::ranges::any_of(*peers, [&](const auto& peer) {
           const auto runs = std::make_shared<std::promise<bool>>();
           std::future<bool> result = runs->get_future();
           rpc::FetchFromAny(
               transport_->client(), peer.peer_urls,
               {.path = "/version", .idle_timeout = kWriteTimeout},
               [runs](const StatusOr<rpc::HttpResponse>& response) {
                 runs->set_value(response.ok() && response->status == 200);
               });
           return result.get();
         });
}

Status PeerPort::CheckHashes(node::Node* node) {
  return rpc::peer::CheckInitialHashes(node, transport_->client(), logger_);
}

Status PeerPort::Serve(
    const std::vector<ListenUrl>& urls, node::Node* node, Loop* worker,
    std::vector<rpc::HttpRoute> routes,
    const std::function<void(const rpc::HttpRequest&)>& on_stream) {
  std::vector<std::string> advertised = initial_urls_;
  const snapshot::Membership membership = node->membership();
  if (const auto self = membership.members.find(node->member_id());
      self != membership.members.end()) {
    advertised = self->second.peer_urls;
  }
  transport_->Identify({.member = node->member_id(),
                        .cluster = node->cluster_id(),
                        .version = node->level().ServerVersion(),
                        .peer_urls = std::move(advertised)});
  for (rpc::HttpRoute& route : transport_->Routes()) {
    if (route.path == kStreams) {
      route.open = [on_stream, serve = std::move(route.open)](
                       rpc::HttpRequest request,
                       std::shared_ptr<rpc::HttpSink> sink) {
        on_stream(request);
        return serve(std::move(request), std::move(sink));
      };
    }
    routes.push_back(std::move(route));
  }
  for (rpc::HttpRoute& route : rpc::peer::MemberRoutes(node, worker)) {
    routes.push_back(std::move(route));
  }
  return Listen(urls, std::move(routes));
}

Status PeerPort::Listen(const std::vector<ListenUrl>& urls,
                        std::vector<rpc::HttpRoute> routes) {
  server_ = rpc::HttpServer::New(
      &thread_, rpc::WithoutPages(std::move(routes)),
      {.body_timeout = kBodyTimeout, .write_timeout = kWriteTimeout});
  std::vector<rpc::PortMuxAddress> addresses;
  for (const ListenUrl& url : urls) {
    addresses.push_back({.address = url.address,
                         .http = server_.get(),
                         .plain = !url.tls,
                         .tls = url.tls ? tls_.get() : nullptr});
    logger_->Info("serving peer traffic", {{"url", url.url}});
  }
  ASSIGN_OR_RETURN(
      mux_, rpc::PortMux::Start(&thread_,
                                {.listen = {.env = Env::Posix(),
                                            .logger = logger_,
                                            .reuse_port = reuse_port_},
                                 .endpoint = "peer",
                                 .check_client_address = check_addresses_},
                                addresses));
  return Status::Ok();
}

void PeerPort::Shutdown() {
  if (mux_ != nullptr) mux_->Shutdown();
  if (server_ != nullptr) server_->Shutdown(kPeerGrace);
  mux_ = nullptr;
  server_ = nullptr;
}

}  // namespace strata::server
