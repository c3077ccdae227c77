#include "cmd/daemon/flags/complete.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/daemon/flags/flag_groups.h"
#include "cmd/daemon/flags/tls_flags.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

// As etcd.
constexpr Duration kMinWatchProgressInterval = std::chrono::milliseconds(100);

// As in Go's gRPC server.
constexpr Duration kMinPingInterval = std::chrono::seconds(1);

// As etcd.
constexpr int64_t kElectionTimeoutMaxMs = 50'000;
constexpr int64_t kHeartbeatsPerElection = 5;

Status CheckTimeouts(const node::NodeOptions& node) {
  using std::chrono::milliseconds;
  const auto in_ms = [](Duration duration) {
    return std::chrono::duration_cast<milliseconds>(duration).count();
  };
  const int64_t heartbeat = in_ms(node.heartbeat_interval);
  const int64_t election = in_ms(node.election_timeout);
  const auto text = [](int64_t ms) { return std::to_string(ms) + "ms"; };
  if (heartbeat == 0) {
    return InvalidArgumentError("--heartbeat-interval must be >0 (set to 0ms)");
  }
  if (election == 0) {
    return InvalidArgumentError("--election-timeout must be >0 (set to 0ms)");
  }
  if (kHeartbeatsPerElection * heartbeat > election) {
    return InvalidArgumentError(
        Format("--election-timeout[{}] should be at least as 5 times as "
               "--heartbeat-interval[{}]",
               text(election), text(heartbeat)));
  }
  if (election > kElectionTimeoutMaxMs) {
    return InvalidArgumentError(
        Format("--election-timeout[{}] is too long, and should be set less "
               "than 50000ms",
               text(election)));
  }
  return Status::Ok();
}

// Completes and validates the clustering options.
Status CompleteCluster(const line::Flags& flags, StratadOptions* options) {
  node::NodeOptions* const node = &options->node;
  RETURN_IF_ERROR(CheckTimeouts(*node));
  node->min_lease_ttl_seconds = server::MinLeaseTtlSeconds(*node);
  options->serve_peers = HasValue(flags, "listen-peer-urls") ||
                         !node->initial_cluster.empty() ||
                         options->bootstrap.any() || options->join_existing;
  RETURN_IF_ERROR(
      CheckBootstrap(options->bootstrap, !node->initial_cluster.empty()));
  if (HasValue(flags, "listen-peer-urls") &&
      !HasValue(flags, "initial-advertise-peer-urls") &&
      node->initial_cluster.empty()) {
    node->initial_advertise_peer_urls = options->listen_peer_urls;
  }
  ASSIGN_OR_RETURN(options->peer_urls,
                   ParseListenUrls(options->listen_peer_urls));
  RETURN_IF_ERROR(CompleteTls(options->tls, &options->peer_tls));
  if (!options->serve_peers) return Status::Ok();
  return CheckTlsFor("peer-", options->peer_tls, options->peer_urls, {},
                     &options->warnings);
}

// As etcd does. To map a file again stops all flushes, and with --memory-mlock
// that lasts until the whole file has been read.
void MapWholeQuota(node::NodeOptions* node) {
  constexpr int64_t kMostBytes = int64_t{1} << 40;
  const auto quota = static_cast<uint64_t>(
      std::clamp<int64_t>(node->quota_backend_bytes, 0, kMostBytes));
  node->btree.initial_mmap_bytes =
      std::max(node->btree.initial_mmap_bytes, quota + quota / 10);
}

Status CompleteClientTls(StratadOptions* options) {
  RETURN_IF_ERROR(ChooseCipherSuites(&options->tls, &options->warnings));
  RETURN_IF_ERROR(CompleteTls(options->tls, &options->client_tls));
  const TlsFlags& tls = options->client_tls;
  std::vector<ListenUrl> urls = options->client_urls;
  urls.insert(urls.end(), options->client_http_urls.begin(),
              options->client_http_urls.end());
  RETURN_IF_ERROR(
      CheckTlsFor("", tls, urls, options->metrics_urls, &options->warnings));
  for (const ListenUrl& url : options->metrics_urls) {
    if (!url.tls || tls.auto_tls || !tls.options.empty()) continue;
    return InvalidArgumentError(
        Format("client TLS key/cert (--cert-file, --key-file) must be provided "
               "for metrics secure url {}",
               url.url));
  }
  return Status::Ok();
}

// Runs after all flags are parsed. As in etcd, 0 means the default or no limit.
void TakeDefaults(StratadOptions* options) {
  node::NodeOptions* const node = &options->node;
  if (node->batch_interval == Duration::zero()) {
    node->batch_interval = node::NodeOptions().batch_interval;
  }
  if (node->batch_changes == 0) {
    node->batch_changes = node::NodeOptions().batch_changes;
  }
  if (options->grpc.max_concurrent_streams == 0) {
    options->grpc.max_concurrent_streams = UINT32_MAX;
  }
  // In a configuration file, a number without a unit means nanoseconds.
  Duration* const ping = &options->grpc.keepalive_interval;
  if (*ping > Duration::zero()) *ping = std::max(*ping, kMinPingInterval);
}

// Normalizes origins as browsers do: "HTTP://a/" becomes "http://a".
void TidyOrigins(std::set<std::string>* origins) {
  std::set<std::string> tidy;
  for (const std::string& origin : *origins) {
    tidy.insert(Lower(origin.substr(0, origin.size() - origin.ends_with('/'))));
  }
  *origins = std::move(tidy);
}

}  // namespace

bool HasValue(const line::Flags& flags, std::string_view name) {
  return flags.Find(name)->has_value;
}

Status CompleteOptions(const line::Flags& flags, StratadOptions* options) {
  node::NodeOptions* const node = &options->node;
  if (options->grpc.threads < 1) {
    return InvalidArgumentError("--grpc-threads must be at least 1");
  }
  if (node->data_dir.empty()) node->data_dir = node->name + ".etcd";
  node->max_request_bytes = options->grpc.max_request_bytes;
  options->grpc.certificates_name_users =
      options->client_tls.options.client_cert_auth;
  if (node->downgrade_check_period <= Duration::zero()) {
    return InvalidArgumentError("--downgrade-check-time must be >0");
  }
  if (node->persist_lease_checkpoints && !node->lease_checkpoints) {
    return InvalidArgumentError(
        "setting experimental-enable-lease-checkpoint-persist requires "
        "experimental-enable-lease-checkpoint");
  }
  if (node->compression != Compression::kNone &&
      node->backend != BackendKind::kBtree) {
    return InvalidArgumentError(
        "--backend-compression requires --backend=btree");
  }
  TidyOrigins(&options->http.access.origins);
  if (node->watch_progress_interval < kMinWatchProgressInterval) {
    node->watch_progress_interval = kMinWatchProgressInterval;
    options->warnings.push_back(
        "adjusting watch progress notify interval to minimum period");
  }
  TakeDefaults(options);
  if (node->backend == BackendKind::kBtree &&
      !flags.Given("backend-initial-mmap-size")) {
    MapWholeQuota(node);
  }
  ASSIGN_OR_RETURN(node->auto_compaction,
                   ParseCompaction(Trimmed(options->compaction_mode),
                                   Trimmed(options->compaction_retention),
                                   &options->warnings));
  ASSIGN_OR_RETURN(options->client_urls,
                   ParseListenUrls(options->listen_client_urls));
  ASSIGN_OR_RETURN(options->client_http_urls,
                   ParseListenUrls(options->listen_client_http_urls));
  ASSIGN_OR_RETURN(options->metrics_urls,
                   ParseListenUrls(options->listen_metrics_urls));
  if (options->standby.url.empty() && !options->standby.timeline.empty()) {
    return InvalidArgumentError("--standby-timeline requires --standby-of");
  }
  RETURN_IF_ERROR(CompleteReplication(flags, options));
  RETURN_IF_ERROR(CompleteClientTls(options));
  RETURN_IF_ERROR(CompleteCluster(flags, options));
  return Status::Ok();
}

}  // namespace strata::daemon
