#include "library/member/member_options.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/utf8.h"
#include "library/embedded/db_options.h"
#include "rpc/callers/audit_log.h"

namespace strata::server {
namespace {

constexpr Duration kElectionTimeoutMax = std::chrono::seconds(50);  // as etcd
constexpr int kHeartbeatsPerElection = 5;

Status Require(bool holds, const std::string& field, const std::string& what) {
  if (holds) return Status::Ok();
  return InvalidArgumentError(
      Format("MemberOptions::{} must be {}", field, what));
}

bool IsName(const std::string& name) {
  return !name.empty() && IsUtf8(name) &&
         name.find_first_of(",=") == std::string::npos;
}

Status CheckStorage(const DbOptions& db) {
  RETURN_IF_ERROR(
      Require(db.backend == BackendKind::kBtree, "db.backend", "kBtree"));
  RETURN_IF_ERROR(Require(db.durability.mode == DurabilityMode::kEachWrite,
                          "db.durability.mode", "kEachWrite"));
  RETURN_IF_ERROR(Require(!db.shared, "db.shared",
                          "false; other processes can connect to client_url"));
  RETURN_IF_ERROR(Require(!db.read_only, "db.read_only",
                          "false; use Db::Open to read the directory"));
  RETURN_IF_ERROR(Require(!db.in_memory, "db.in_memory", "false"));
  return Require(db.replication == nullptr, "db.replication",
                 "null; use Db::Open with a replication plug-in");
}

Status CheckCluster(const MemberOptions& options) {
  RETURN_IF_ERROR(Require(IsName(options.name), "name",
                          "non-empty UTF-8 without ',' or '='"));
  RETURN_IF_ERROR(Require(
      options.peers.empty() || options.peers.contains(options.name), "peers",
      Format("empty or include this member's name, {}", Quoted(options.name))));
  RETURN_IF_ERROR(Require(!options.join || options.peers.size() > 1, "peers",
                          "the list of all members if `join` is set"));
  RETURN_IF_ERROR(Require(!options.auto_rejoin || !options.peers.empty(),
                          "peers", "set if `auto_rejoin` is"));
  RETURN_IF_ERROR(
      Require(options.listen_peer_url.empty() || !options.peers.empty(),
              "peers", "set if `listen_peer_url` is"));
  RETURN_IF_ERROR(
      Require(options.listen_client_url.empty() || !options.client_url.empty(),
              "client_url", "set if `listen_client_url` is"));
  RETURN_IF_ERROR(
      Require(options.heartbeat_interval >= std::chrono::milliseconds(1),
              "heartbeat_interval", "at least 1 ms"));
  return Require(options.election_timeout <= kElectionTimeoutMax &&
                     options.election_timeout / kHeartbeatsPerElection >=
                         options.heartbeat_interval,
                 "election_timeout",
                 "from five heartbeat intervals to 50 seconds");
}

StatusOr<std::string> UrlOption(const std::string& field,
                                const std::string& url) {
  StatusOr<std::string> parsed = ParseMemberUrl(url);
  if (parsed.ok()) return parsed;
  return parsed.status().WithContext("MemberOptions::" + field);
}

// One port's options, and their names for errors.
struct PortOptions {
  std::string url_field;
  std::string url;
  std::string listen_field = {};
  std::string listen_url = {};  // empty: `url`
  std::string tls_field;
  const MemberTlsOptions* tls = nullptr;
};

// Returns no URL if the port is not wanted.
StatusOr<std::vector<ListenUrl>> ListenUrlsOf(const PortOptions& port) {
  if (port.url.empty()) return std::vector<ListenUrl>();
  const bool separate = !port.listen_url.empty();
  const std::string& field = separate ? port.listen_field : port.url_field;
  ASSIGN_OR_RETURN(const std::string url,
                   UrlOption(field, separate ? port.listen_url : port.url));
  const StatusOr<ListenUrl> listen = ParseListenUrl(url);
  if (!listen.ok()) {
    const bool has_remedy = !separate && !port.listen_field.empty();
    return InvalidArgumentError(Format(
        "MemberOptions::{}: cannot listen at {}, because its host is not an IP "
        "address{}",
        field, url, has_remedy ? Format("; set {}", port.listen_field) : ""));
  }
  RETURN_IF_ERROR(Require(
      !listen->tls ||
          (!port.tls->cert_file.empty() && !port.tls->key_file.empty()),
      port.tls_field, Format("a certificate and its key, for {}", url)));
  return std::vector<ListenUrl>{*listen};
}

// Certificates for a port without TLS would leave it open, unnoticed.
StatusOr<PortTls> TlsOf(const std::string& field, const MemberTlsOptions& files,
                        const std::vector<ListenUrl>& urls) {
  const bool given = !files.cert_file.empty() || !files.key_file.empty() ||
                     !files.ca_file.empty();
  RETURN_IF_ERROR(Require(!given || std::ranges::any_of(urls, &ListenUrl::tls),
                          field, "empty unless its URL is https"));
  PortTls tls;
  // The files are read again later, when they are renewed.
  for (const auto& [to, from] :
       {std::pair(&tls.options.cert_file, &files.cert_file),
        std::pair(&tls.options.key_file, &files.key_file),
        std::pair(&tls.options.trusted_ca_file, &files.ca_file)}) {
    if (from->empty()) continue;
    ASSIGN_OR_RETURN(*to, AbsolutePath(Env::Posix(), *from));
  }
  tls.options.client_cert_auth = !files.ca_file.empty();
  return tls;
}

Status SetPeers(const MemberOptions& options, ServerOptions* server) {
  std::vector<std::string> pairs;
  std::string own_url;
  for (const auto& [name, given] : options.peers) {
    RETURN_IF_ERROR(Require(IsName(name), "peers",
                            "keyed by names in UTF-8 without ',' or '='"));
    ASSIGN_OR_RETURN(const std::string url, UrlOption("peers", given));
    pairs.push_back(name + "=" + url);
    if (name == options.name) own_url = url;
  }
  ASSIGN_OR_RETURN(server->peer_urls,
                   ListenUrlsOf({.url_field = "peers",
                                 .url = own_url,
                                 .listen_field = "listen_peer_url",
                                 .listen_url = options.listen_peer_url,
                                 .tls_field = "peer_tls",
                                 .tls = &options.peer_tls}));
  ASSIGN_OR_RETURN(server->peer_tls,
                   TlsOf("peer_tls", options.peer_tls, server->peer_urls));
  if (pairs.empty()) return Status::Ok();
  server->serve_peers = true;
  server->join_existing = options.join;
  server->node.initial_cluster = Join(pairs, ",");
  server->node.initial_advertise_peer_urls = {own_url};
  return Status::Ok();
}

Status SetClients(const MemberOptions& options, ServerOptions* server) {
  std::string advertised = kNoClientUrl;
  if (!options.client_url.empty()) {
    ASSIGN_OR_RETURN(advertised, UrlOption("client_url", options.client_url));
  }
  server->node.advertise_client_urls = {advertised};
  ASSIGN_OR_RETURN(server->client_urls,
                   ListenUrlsOf({.url_field = "client_url",
                                 .url = options.client_url,
                                 .listen_field = "listen_client_url",
                                 .listen_url = options.listen_client_url,
                                 .tls_field = "client_tls",
                                 .tls = &options.client_tls}));
  ASSIGN_OR_RETURN(server->metrics_urls,
                   ListenUrlsOf({.url_field = "metrics_url",
                                 .url = options.metrics_url,
                                 .tls_field = "client_tls",
                                 .tls = &options.client_tls}));
  RETURN_IF_ERROR(
      Require(options.client_tls.ca_file.empty() ||
                  std::ranges::all_of(server->client_urls, &ListenUrl::tls),
              "client_url", "https if clients must present a certificate"));
  std::vector<ListenUrl> all = server->client_urls;
  all.insert(all.end(), server->metrics_urls.begin(),
             server->metrics_urls.end());
  ASSIGN_OR_RETURN(server->client_tls,
                   TlsOf("client_tls", options.client_tls, all));
  server->grpc.certificates_name_users =
      server->client_tls.options.client_cert_auth;
  server->grpc.max_request_bytes = options.db.max_request_bytes;
  server->kv.max_txn_ops = static_cast<uint32_t>(
      std::min<uint64_t>(options.db.max_txn_ops, UINT32_MAX));
  return Status::Ok();
}

void SetRaft(const MemberOptions& options, node::NodeOptions* node) {
  node->initial_cluster_token = options.cluster_token;
  node->heartbeat_interval = options.heartbeat_interval;
  node->election_timeout = options.election_timeout;
  node->min_lease_ttl_seconds =
      std::max(node->min_lease_ttl_seconds, MinLeaseTtlSeconds(*node));
  if (options.snapshot_count > 0) {
    node->snapshot_count = options.snapshot_count;
    node->snapshot_catch_up_entries =
        std::min(node->snapshot_catch_up_entries, options.snapshot_count);
  }
  node->avoid_leadership = options.avoid_leadership;
  node->auto_rejoin = options.auto_rejoin;
  node->force_new_cluster = options.force_new_cluster;
}

// Clients and other members write too, past the Db's own checks, so the node
// needs limits of its own.
void SetLimits(const DbOptions& db, ServerOptions* server) {
  node::NodeOptions* const node = &server->node;
  node->quota_backend_bytes = db.quota_bytes;
  node->max_memtable_bytes = limits::kMemtableBytesMax;
  FitToMachine(server);
  // The Db must block its callers before the node refuses them.
  node->max_memtable_bytes =
      std::max(node->max_memtable_bytes,
               2 * std::min<uint64_t>(db.max_tail_bytes, UINT64_MAX / 2));
}

}  // namespace

StatusOr<std::string> ParseMemberUrl(const std::string& url) {
  if (!IsUtf8(url) || url.contains(',')) {
    return InvalidArgumentError(
        Format("expected one URL in UTF-8: {}", Quoted(url)));
  }
  return ParseUrl(url);
}

StatusOr<ServerOptions> ToServerOptions(const std::string& directory,
                                        const MemberOptions& options) {
  RETURN_IF_ERROR(CheckStorage(options.db));
  RETURN_IF_ERROR(CheckCluster(options));
  DbOptions db = options.db;
  db.name = options.name;
  db.initial_advertise_peer_url = DbOptions().initial_advertise_peer_url;
  db.advertise_client_url.clear();
  ServerOptions server;
  ASSIGN_OR_RETURN(server.node, embed::ToNodeOptions(directory, db));
  server.env = db.env;
  RETURN_IF_ERROR(SetPeers(options, &server));
  RETURN_IF_ERROR(SetClients(options, &server));
  SetRaft(options, &server.node);
  SetLimits(db, &server);
  server.archive = db.archive;
  server.audit = options.audit;
  if (!options.audit.path.empty()) {
    // The file is opened again later.
    RETURN_IF_ERROR(rpc::AuditLog::CheckOptions(options.audit));
    ASSIGN_OR_RETURN(server.audit.path,
                     AbsolutePath(Env::Posix(), options.audit.path));
  }
  server.recover_from = options.recover_from;
  server.recovery_id = options.recovery_id;
  server.recovery_discard_later_commits =
      options.recovery_discard_later_commits;
  server.restore.keep_revision = options.keep_revision;
  if (options.restore_from_archive) {
    RETURN_IF_ERROR(Require(!options.ignore_archived_data,
                            "ignore_archived_data",
                            "false if `restore_from_archive` is set"));
    server.archive_bootstrap = ArchiveBootstrap::kRestore;
  } else if (options.ignore_archived_data) {
    server.archive_bootstrap = ArchiveBootstrap::kIgnore;
  }
  return server;
}

}  // namespace strata::server
