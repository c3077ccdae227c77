#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "node/common/options.h"
#include "rpc/discovery/discovery.h"
#include "rpc/grpc/grpc_server.h"
#include "rpc/http/access.h"
#include "rpc/monitor/metrics.h"
#include "rpc/services.h"
#include "server/tls.h"
#include "server/urls.h"
#include "strata/archive_options.h"
#include "strata/audit_options.h"

namespace strata::server {

struct HttpOptions {
  bool gateway = true;  // the JSON API and the console
  bool console_writes = false;
  rpc::HttpAccess access = {};
};

// How a new member finds its cluster, other than by a list of members.
struct BootstrapOptions {
  std::string srv_domain = {};  // --discovery-srv; empty: not by DNS
  std::string srv_name = {};
  std::string dns_servers = {};  // empty: the system's
  discovery::DiscoveryOptions discovery = {};

  bool by_discovery() const { return !discovery.endpoints.empty(); }
  bool any() const { return !srv_domain.empty() || by_discovery(); }
};

// For server/standby.h. A standby reaches the archive with the S3
// options and the key file of ServerOptions::archive.
struct StandbyOptions {
  std::string url = {};       // of the archive; empty: not a standby
  std::string timeline = {};  // empty: the archive's current one
  Duration max_lag = std::chrono::seconds(30);  // for /readyz
  Duration max_poll_interval = std::chrono::seconds(15);
};

// What a new cluster does if its own archive already has data.
enum class ArchiveBootstrap { kRefuse, kRestore, kIgnore };

// The first data of a new cluster: the --restore-* flags.
struct RestoreSource {
  std::string snapshot = {};
  bool skip_hash_check = false;
  std::string archive = {};  // a URL; accessed like ServerOptions::archive
  std::string timeline = {};
  std::optional<int64_t> to_revision = {};
  std::optional<int64_t> to_time =
      {};  // nanoseconds since 1970; if not positive, relative to the restore
  bool time_is_relative = false;  // as in PointInTime
  bool time_is_local = false;
  std::optional<int64_t> to_index = {};
  std::optional<int64_t> new_revision = {};
  bool keep_revision = false;  // also in a recovery

  bool any() const { return !snapshot.empty() || !archive.empty(); }
  bool has_point() const {
    return to_revision || to_time || to_index || !timeline.empty();
  }
};

// The configuration of a Server, from stratad's flags or from MemberOptions.
struct ServerOptions {
  node::NodeOptions node;
  Env* env = Env::Posix();  // of the data directory
  rpc::KvOptions kv;
  rpc::GrpcServerOptions grpc;
  HttpOptions http;
  std::vector<std::string> command_line = {};   // for /debug/vars
  std::vector<rpc::FeatureGate> features = {};  // for /metrics
  Duration warning_unary_duration = std::chrono::milliseconds(300);
  std::vector<ListenUrl> client_urls = {};
  // If set, client_urls serve only gRPC.
  std::vector<ListenUrl> client_http_urls = {};
  std::vector<ListenUrl> metrics_urls = {};
  bool handling_times = false;  // in /metrics: --metrics=extensive
  PortTls client_tls = {};
  SharedTls tls = {};
  // Compare hashes with the other members before serving.
  bool initial_corrupt_check = false;
  bool serve_peers = false;  // listen for other members, at peer_urls
  std::vector<ListenUrl> peer_urls = {};
  PortTls peer_tls = {};
  bool reuse_port = false;  // --socket-reuse-port
  // Shrink the file at startup if that frees this many megabytes; 0: never.
  uint64_t defrag_at_start_megabytes = 0;
  bool join_existing = false;  // --initial-cluster-state=existing
  BootstrapOptions bootstrap = {};
  ArchiveOptions archive = {};
  AuditOptions audit = {};
  StandbyOptions standby = {};
  ArchiveBootstrap archive_bootstrap = ArchiveBootstrap::kRefuse;
  RestoreSource restore = {};
  // The member that becomes a cluster of one, once for each id.
  std::string recover_from = {};
  std::string recovery_id = {};
  bool recovery_discard_later_commits = false;  // of the other members
  // Off: snapshots are sent at node.snapshot_send.bytes_per_second.
  bool adapt_snapshot_rate = true;
  // If set, the server is an instance of a shared log, and has no peers. Each
  // call returns a new plug-in object for that log.
  std::function<std::shared_ptr<Replication>()> replication = nullptr;
};

// The URLs for gRPC, HTTP and metrics.
std::vector<ListenUrl> AllClientUrls(const ServerOptions& options);

// Sets the thread counts and memory limits for this machine or container.
void FitToMachine(ServerOptions* options);

// One and a half election timeouts. As in etcd, rounded to whole ticks and then
// to whole seconds.
int64_t MinLeaseTtlSeconds(const node::NodeOptions& node);

}  // namespace strata::server
