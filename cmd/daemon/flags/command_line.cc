#include "cmd/daemon/flags/command_line.h"

#include <algorithm>
#include <bit>
#include <memory>
#include <optional>
#include <utility>

#include "base/memory.h"
#include "base/posix/cpu_quota.h"
#include "base/strings.h"
#include "base/text.h"
#include "cmd/daemon/flags/auth_flags.h"
#include "cmd/daemon/flags/config_file.h"
#include "cmd/daemon/flags/feature_gates.h"
#include "cmd/daemon/flags/ignored_flags.h"
#include "cmd/daemon/flags/log_flags.h"
#include "cmd/daemon/flags/sources.h"
#include "cmd/daemon/flags/tls_flags.h"
#include "cmd/daemon/flags/values.h"
#include "strata/version.h"

namespace strata::daemon {
namespace {

constexpr std::string_view kIntroduction =
    R"(Strata: a durable, replicated key-value store, compatible with etcd's v3 API
and data directory.

Usage:

  stratad [flags]
    Run a member that serves the store in --data-dir.

  stratad gateway start [flags], stratad grpc-proxy start [flags]
    Run a TCP or gRPC proxy for a cluster; add --help to list its flags.

  stratad --version
    Show the Strata version and the etcd version that it reports.

  stratad -h | --help
    Show this help.

Flags and their environment variables are etcd's: --data-dir is ETCD_DATA_DIR.
A flag overrides its variable. A size may have a unit: 8GB and 512M are powers
of 1000, 8GiB and 512Mi powers of 1024. To get started:

  stratad --data-dir /tmp/strata
  etcdctl put greeting hello
)";

// Lists the flags in etcd's layout.
std::string HelpText(const line::Flags& flags) {
  std::string text(kIntroduction);
  std::string group;
  for (const line::Flag& flag : flags.all()) {
    if (flag.hidden) continue;
    if (flag.group != group) text += "\n" + flag.group + ":\n";
    group = flag.group;
    text += "  --" + flag.name + " '" + flag.shown_default + "'\n    " +
            flag.help + "\n";
  }
  return text;
}

// The second line is in etcd's format, with a new directory's version.
std::string VersionText() {
  return std::string("strata Version: ") + kVersion +
         "\netcd Version: " + Level::V3_5().ServerVersion() +
         "\netcd Level: 3.5 by default; 3.4, 3.5, 3.6, 3.7\n";
}

constexpr uint64_t kMinPageBytes = 1024;
constexpr uint64_t kMaxPageBytes = 65536;

// Adds the gRPC server's flags.
void AddGrpcFlags(rpc::GrpcServerOptions* grpc, line::Flags* flags) {
  flags->AddSize("max-request-bytes", &grpc->max_request_bytes,
                 "Maximum request size in bytes.");
  flags->Add("max-concurrent-streams", &grpc->max_concurrent_streams,
             "Maximum concurrent streams per connection.");
  flags->Add("grpc-keepalive-min-time", &grpc->keepalive_min_time,
             "Minimum interval between a client's pings; clients that ping "
             "more often are disconnected.");
  flags
      ->Add("grpc-keepalive-interval", &grpc->keepalive_interval,
            "Interval between pings to clients (0: never).")
      ->shown_default = "2h";
  flags->Add("grpc-keepalive-timeout", &grpc->keepalive_timeout,
             "Time to wait for a ping response before disconnecting.");
  flags
      ->AddSize("grpc-memory-bytes", &grpc->memory_bytes,
                "Strata only: memory limit for gRPC and JSON requests and "
                "responses. One response may use three quarters of it, and a "
                "JSON response counts four times its size (0: no limit).")
      ->shown_default = "a quarter of the memory limit";
  flags->Add("grpc-threads", &grpc->threads,
             "Strata only: request threads (default: one per two CPU cores).");
  flags->Add("idle-poll-time", &grpc->idle_poll_time,
             "Strata only: how long two threads busy-poll after a request "
             "before they sleep (0: never). Uses idle CPU time to lower a "
             "single client's latency.");
}

// The name is sent to other members in messages that require UTF-8.
void AddName(StratadOptions* options, line::Flags* flags) {
  std::string* const name = &options->node.name;
  flags->Add("name", name, "Human-readable name of this member.")->set =
      [=](const std::string& value) {
        *name = ToUtf8(value);
        if (*name != value) {
          options->warnings.push_back("--name is not valid UTF-8: " + *name);
        }
        return Status::Ok();
      };
}

// An empty value leaves the default.
void AddUrls(const std::string& name, std::vector<std::string>* target,
             const std::string& help, line::Flags* flags) {
  const auto set = [target](const std::string& value) {
    ASSIGN_OR_RETURN(std::vector<std::string> urls, ParseUrls(value));
    if (!urls.empty()) *target = std::move(urls);
    return Status::Ok();
  };
  flags->AddCustom(name, target->empty() ? "" : target->front(), help, set);
}

void AddMemberFlags(StratadOptions* options, line::Flags* flags) {
  server::NodeOptions* const node = &options->node;
  flags->Group("Member");
  AddName(options, flags);
  flags
      ->Add("data-dir", &node->data_dir,
            "Path of the data directory; created if missing.")
      ->shown_default = "${name}.etcd";
  flags->Add(
      "wal-dir", &node->wal_dir,
      "Path of the write-ahead log (WAL) directory, if not inside --data-dir.");
  flags->Add("snapshot-count", &node->snapshot_count,
             "Log entries between raft snapshots (0: the default).");
  flags->AddSize(
      "snapshot-bytes", &node->snapshot_bytes,
      "Strata only: maximum log bytes between raft snapshots (0: no limit).");
  for (const char* flag :
       {"experimental-snapshot-catch-up-entries",
        "experimental-snapshot-catchup-entries", "snapshot-catchup-entries"}) {
    flags->Add(flag, &node->snapshot_catch_up_entries,
               "Log entries kept after a raft snapshot so that slow followers "
               "can catch up.");
  }
  AddUrls("listen-client-urls", &options->listen_client_urls,
          "Comma-separated URLs to serve clients on: gRPC, and "
          "HTTP unless --listen-client-http-urls is given.",
          flags);
  AddUrls("listen-client-http-urls", &options->listen_client_http_urls,
          "URLs that serve only HTTP; the client URLs then serve only gRPC.",
          flags);
  AddUrls("listen-metrics-urls", &options->listen_metrics_urls,
          "Additional URLs for /metrics and the health checks only.", flags);
  flags->Add("max-snapshots", &node->max_snapshots,
             "Maximum number of snapshot files to keep (0: no limit).");
  flags->Add("max-wals", &node->max_wals,
             "Maximum number of WAL files to keep (0: no limit).");
  flags->Add("max-txn-ops", &options->kv.max_txn_ops,
             "Maximum number of operations in a transaction.");
  for (const char* flag : {"experimental-watch-progress-notify-interval",
                           "watch-progress-notify-interval"}) {
    flags
        ->Add(flag, &node->watch_progress_interval,
              "Interval between watch progress notifications.")
        ->shown_default = "10m";
  }
  flags->Add("socket-reuse-port", &options->reuse_port,
             "Set SO_REUSEPORT, so that other processes can listen on the same "
             "ports.");
  flags->AddCustom(
      "feature-gates", "",
      "Comma-separated NAME=true or NAME=false. InitialCorruptCheck, "
      "CompactHashCheck, LeaseCheckpoint and LeaseCheckpointPersist "
      "take effect; etcd's other gates are ignored.",
      [options](const std::string& value) {
        return TakeFeatureGates(value, options);
      });
  flags->Add("memory-mlock", &node->btree.mlock,
             "Lock the backend's pages in memory.");
  flags->Add("experimental-memory-mlock", &node->btree.mlock,
             "etcd 3.5's name for --memory-mlock.");
}

// Like OneOf, but as in etcd an unknown word selects the default, `usual`.
template <typename Value>
void AddWord(const std::string& name, Value* target, const std::string& usual,
             const std::map<std::string, Value>& choices,
             const std::string& help, std::vector<std::string>* warnings,
             line::Flags* flags) {
  flags->AddCustom(name, usual, help, [=](const std::string& value) {
    const bool known = choices.contains(value);
    *target = choices.at(known ? value : usual);
    if (!known && !value.empty()) {
      warnings->push_back("--" + name + "=" + value +
                          " is not recognized; using " + usual);
    }
    return Status::Ok();
  });
}

// A numeric flag whose value `take` validates and stores in `target`.
template <typename Target>
line::Flag* AddChecked(const std::string& name, Target* target,
                       const std::string& shown, const std::string& help,
                       Status (*take)(uint64_t, Target*), line::Flags* flags) {
  const auto set = [target, take](const std::string& value) {
    ASSIGN_OR_RETURN(const uint64_t number, line::ParseUnsigned(value));
    return take(number, target);
  };
  return flags->AddCustom(name, shown, help, set, line::Kind::kNumber);
}

Status TakeMilliseconds(uint64_t count, Duration* duration) {
  if (count > UINT32_MAX) return InvalidArgumentError("value out of range");
  *duration = std::chrono::milliseconds(count);
  return Status::Ok();
}

Status TakePageSize(uint64_t bytes, BtreeOptions* btree) {
  if (bytes != 0 && (!std::has_single_bit(bytes) || bytes < kMinPageBytes ||
                     bytes > kMaxPageBytes)) {
    return InvalidArgumentError(
        "must be 0 or a power of two from 1024 to 65536");
  }
  btree->page_size = static_cast<uint32_t>(bytes);
  return Status::Ok();
}

Status TakeFillPercent(uint64_t percent, BtreeOptions* btree) {
  if (percent < 10 || percent > 100) {
    return InvalidArgumentError("must be from 10 to 100");
  }
  btree->fill_fraction = static_cast<double>(percent) / 100;
  return Status::Ok();
}

Status TakeShrinkPercent(uint64_t percent, ShrinkOptions* shrink) {
  if (percent > 100) return InvalidArgumentError("must be from 0 to 100");
  shrink->free_fraction = percent == 0 ? 1 : static_cast<double>(percent) / 100;
  return Status::Ok();
}

// Adds the flags for the file of --backend=btree.
void AddBtreeFlags(server::NodeOptions* node, line::Flags* flags) {
  BtreeOptions* const btree = &node->btree;
  flags->Add("backend-freelist-sync", &btree->freelist_sync,
             "Strata only: store the freelist in each commit, so that startup "
             "need not scan for free pages.");
  WithByteUnits(AddChecked("backend-page-size", btree, "0",
                           "Strata only: page size of a new database file in "
                           "bytes (0: the system's).",
                           TakePageSize, flags));
  AddChecked("backend-fill-percent", btree, "100",
             "Strata only: percentage to which pages are filled when they "
             "split, 10 to 100.",
             TakeFillPercent, flags);
  flags->AddSize("backend-initial-mmap-size", &btree->initial_mmap_bytes,
                 "Strata only: address space reserved for the database file to "
                 "grow into; uses no memory.");
  flags->AddCustom(
      "backend-mmap-populate", "off",
      "Strata only: preload the database file at startup: on, off, or auto (if "
      "it fits in half of the available memory).",
      line::Store(&btree->mmap_populate,
                  OneOf<MmapPopulate>({{"off", MmapPopulate::kOff},
                                       {"on", MmapPopulate::kOn},
                                       {"auto", MmapPopulate::kAuto}})));
  ShrinkOptions* const shrink = &node->shrink;
  AddChecked("backend-auto-shrink-percent", shrink, "30",
             "Strata only: shrink the database file when this percentage of it "
             "is free (0: only on Defragment).",
             TakeShrinkPercent, flags);
  flags->AddSize("backend-auto-shrink-bytes", &shrink->free_bytes,
                 "Strata only: minimum free bytes for an automatic shrink.");
}

void AddBackendFlags(StratadOptions* options, line::Flags* flags) {
  server::NodeOptions* const node = &options->node;
  flags->Group("Backend");
  flags->Add("backend-batch-interval", &node->batch_interval,
             "Maximum time before changes are flushed to the backend.");
  line::Flag* const batch_limit =
      flags->Add("backend-batch-limit", &node->batch_changes,
                 "Number of changes that triggers a flush to the backend.");
  // As in etcd, a negative limit writes after every change.
  batch_limit->set = [exact = batch_limit->set](const std::string& value) {
    const auto number = line::ParseSigned(value);
    return exact(number.ok() && *number < 0 ? "1" : value);
  };
  flags->AddSize("quota-backend-bytes", &node->quota_backend_bytes,
                 "Raise the NOSPACE alarm when live data exceeds this size (0: "
                 "2 GiB, negative: no limit).");
  flags->Add(
      "auto-compaction-mode", &options->compaction_mode,
      "How --auto-compaction-retention is interpreted: periodic or revision.");
  flags->Add("auto-compaction-retention", &options->compaction_retention,
             "History that auto-compaction keeps: hours or a duration "
             "(8, 90m), or a number of revisions; 0 keeps all.");
  for (const char* flag : {"experimental-backend-bbolt-freelist-type",
                           "backend-bbolt-freelist-type"}) {
    AddWord(flag, &node->btree.freelist_type, "map",
            {{"map", FreelistType::kMap}, {"array", FreelistType::kArray}},
            "In-memory freelist type: map or array.", &options->warnings,
            flags);
  }
  for (const char* flag : {"experimental-bootstrap-defrag-threshold-megabytes",
                           "bootstrap-defrag-threshold-megabytes"}) {
    flags->Add(flag, &options->defrag_at_start_megabytes,
               "Shrink the database file at startup if at least this many "
               "megabytes are free (0: never).");
  }
  flags->AddSize("scrub-bytes-per-second", &node->scrub.bytes_per_second,
                 "Strata only: rate at which the backend's checksums are "
                 "verified in the background (0: disabled).");
  flags->Add("scrub-pause", &node->scrub.pause,
             "Strata only: pause between background checksum passes.");
  AddBtreeFlags(node, flags);
  flags->AddCustom(
      "backend", "btree",
      "Strata only: storage backend: btree (etcd's file format), leveldb "
      "(which etcd cannot read) or mem (only the WAL is on disk).",
      line::Store(&node->backend,
                  OneOf<BackendKind>({{"btree", BackendKind::kBtree},
                                      {"leveldb", BackendKind::kLevelDb},
                                      {"mem", BackendKind::kMem}})));
}

void AddClusteringFlags(StratadOptions* options, line::Flags* flags) {
  server::NodeOptions* const node = &options->node;
  flags->Group("Clustering");
  AddUrls("initial-advertise-peer-urls", &node->initial_advertise_peer_urls,
          "Peer URLs that a new member advertises; they determine its ID.",
          flags);
  flags->AddCustom(
      "initial-cluster", "",
      "Initial members, as name=url,...; by default only this member.",
      line::Store(&node->initial_cluster, TidyInitialCluster));
  flags->Add("initial-cluster-token", &node->initial_cluster_token,
             "Token that makes a new cluster's cluster and member IDs unique.");
  flags->AddCustom(
      "initial-cluster-state", "new",
      "new, or existing to join a cluster that has added this "
      "member. Ignored once the member has data.",
      line::Store(&options->join_existing,
                  OneOf<bool>({{"new", false}, {"existing", true}})));
  AddBootstrapFlags(&options->bootstrap, flags);
  AddUrls("advertise-client-urls", &node->advertise_client_urls,
          "Client URLs that this member advertises.", flags);
  AddUrls("listen-peer-urls", &options->listen_peer_urls,
          "Comma-separated URLs to listen on for peer traffic. Without this or "
          "--initial-cluster, the member runs as a single node and opens no "
          "peer port.",
          flags);
  AddChecked("heartbeat-interval", &node->heartbeat_interval, "100",
             "Milliseconds between a leader's heartbeats.", TakeMilliseconds,
             flags);
  AddChecked("election-timeout", &node->election_timeout, "1000",
             "Milliseconds without a heartbeat before a follower starts an "
             "election; randomized up to twice this value.",
             TakeMilliseconds, flags);
  flags->Add("initial-election-tick-advance",
             &node->initial_election_tick_advance,
             "Shorten the first election timeout at startup if enough members "
             "are up and there is no leader.");
  flags->Add("pre-vote", &node->pre_vote,
             "Run raft's pre-vote phase, so that a rejoining member does not "
             "disrupt the cluster.");
  flags->Add("strict-reconfig-check", &node->strict_reconfig_check,
             "Reject membership changes that could cause a loss of quorum.");
  flags->Add("max-learners", &node->max_learners,
             "Maximum number of learners; use the same value on all members.");
  for (const char* flag :
       {"experimental-downgrade-check-time", "downgrade-check-time"}) {
    flags->Add(flag, &node->downgrade_check_period,
               "Interval at which the leader checks the members' versions.");
  }
  flags->Add("auto-promote-learners", &node->auto_promote_learners,
             "Strata only: as the leader, promote a learner as soon as it has "
             "caught up.");
  flags->AddCustom(
      "etcd-level", "3.5",
      "Strata only: etcd release to be compatible with: 3.4, 3.5, 3.6 or 3.7. "
      "If unset, an existing directory or restored backup keeps its level, and "
      "a new member uses its cluster's.",
      line::Store(&node->level, Level::Parse));
}

void AddSecurityFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Security");
  AddTlsFlags("", &options->client_tls, flags);
  AddTlsFlags("peer-", &options->peer_tls, flags);
  AddSharedTlsFlags(&options->tls, flags);
  AddAuthFlags(&options->node.auth, &options->warnings, flags);
}

// A comma-separated set; "*" or an empty value allows everything.
std::set<std::string> ParseNames(const std::string& value) {
  const std::vector<std::string> names = text::ParseList(value);
  return {names.begin(), names.end()};
}

// Normalizes origins as browsers do: "HTTP://a/" becomes "http://a".
void TidyOrigins(std::set<std::string>* origins) {
  std::set<std::string> tidy;
  for (const std::string& origin : *origins) {
    tidy.insert(Lower(origin.substr(0, origin.size() - origin.ends_with('/'))));
  }
  *origins = std::move(tidy);
}

void AddHttpFlags(StratadOptions* options, line::Flags* flags) {
  HttpOptions* const http = &options->http;
  flags->Group("HTTP");
  flags->Add("enable-grpc-gateway", &http->gateway,
             "Serve the JSON API and the web console at /console.");
  flags->Add("console-writes", &http->console_writes,
             "Strata only: allow the web console to change keys and leases.");
  flags->AddCustom("cors", "*",
                   "Comma-separated origins allowed by CORS (* or empty: all).",
                   line::Store(&http->access.origins, ParseNames));
  flags->AddCustom("host-whitelist", "*",
                   "Comma-separated host names accepted from clients "
                   "without TLS (* or empty: all).",
                   line::Store(&http->access.hosts, ParseNames));
  flags->Group("Monitoring");
  AddWord("metrics", &options->handling_times, "basic",
          {{"basic", false}, {"extensive", true}},
          "basic, or extensive to add the grpc_server_handling_seconds latency "
          "histograms to /metrics.",
          &options->warnings, flags);
  for (const char* name :
       {"warning-apply-duration", "experimental-warning-apply-duration"}) {
    flags->Add(name, &options->node.warning_apply_duration,
               "Log applies and reads that take longer than this (0: never).");
  }
  for (const char* name : {"warning-unary-request-duration",
                           "experimental-warning-unary-request-duration"}) {
    flags->Add(name, &options->warning_unary_duration,
               "Log unary requests that take longer than this (0: never).");
  }
}

void AddSnapshotSendFlags(server::NodeOptions* node, line::Flags* flags) {
  flags->Group("Snapshot transfer");
  flags->AddSize("snapshot-send-bytes-per-second",
                 &node->snapshot_send.bytes_per_second,
                 "Strata only: rate limit for sending a snapshot to a member "
                 "(0: no limit). Exceeded if the leader would otherwise "
                 "compact the log that follows the snapshot.");
  flags->Add("snapshot-send-compressed", &node->snapshot_send.compress,
             "Strata only: use zstd between Strata members.");
}

void AddCorruptionFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Corruption checks");
  server::CorruptionCheckOptions* const check = &options->node.corruption_check;
  flags->Add("experimental-initial-corrupt-check",
             &options->initial_corrupt_check,
             "Compare the key hash with peers before serving clients, and exit "
             "if it differs.");
  for (const char* name :
       {"corrupt-check-time", "experimental-corrupt-check-time"}) {
    flags->Add(name, &check->period,
               "Interval at which the leader compares the key hashes of all "
               "members (0: never).");
  }
  flags->Add("experimental-compact-hash-check-enabled", &check->compactions,
             "As the leader, compare the key hashes of all members after each "
             "compaction.");
  for (const char* name :
       {"compact-hash-check-time", "experimental-compact-hash-check-time"}) {
    flags->Add(name, &check->compaction_period,
               "Interval between checks for new compactions.");
  }
}

void AddLeaseFlags(StratadOptions* options, line::Flags* flags) {
  flags->Group("Leases");
  flags->Add(
      "experimental-enable-lease-checkpoint", &options->node.lease_checkpoints,
      "As the leader, replicate the remaining TTL of long leases every five "
      "minutes, so that leader changes do not extend them indefinitely.");
  flags->Add("experimental-enable-lease-checkpoint-persist",
             &options->node.persist_lease_checkpoints,
             "Keep lease checkpoints across restarts (always on from level "
             "3.6); requires --experimental-enable-lease-checkpoint.");
}

// As etcd.
constexpr Duration kMinWatchProgressInterval = std::chrono::milliseconds(100);

// As in Go's gRPC server.
constexpr Duration kMinPingInterval = std::chrono::seconds(1);

// As etcd.
constexpr int64_t kElectionTimeoutMaxMs = 50'000;
constexpr int64_t kHeartbeatsPerElection = 5;

Status CheckTimeouts(const server::NodeOptions& node) {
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
        "--election-timeout[" + text(election) +
        "] should be at least as 5 times as --heartbeat-interval[" +
        text(heartbeat) + "]");
  }
  if (election > kElectionTimeoutMaxMs) {
    return InvalidArgumentError(
        "--election-timeout[" + text(election) +
        "] is too long, and should be set less than 50000ms");
  }
  return Status::Ok();
}

bool HasValue(const line::Flags& flags, std::string_view name) {
  return flags.Find(name)->has_value;
}

// Completes and validates the clustering options.
Status CompleteCluster(const line::Flags& flags, StratadOptions* options) {
  server::NodeOptions* const node = &options->node;
  RETURN_IF_ERROR(CheckTimeouts(*node));
  // As in etcd, rounded to whole ticks and then to whole seconds.
  const int64_t ticks = node->election_timeout / node->heartbeat_interval;
  node->min_lease_ttl_seconds = std::chrono::ceil<std::chrono::seconds>(
                                    3 * ticks / 2 * node->heartbeat_interval)
                                    .count();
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
  for (const ListenUrl& url : options->peer_urls) {
    RETURN_IF_ERROR(CheckTlsFor(url, options->peer_tls, &options->warnings));
  }
  return Status::Ok();
}

Status CompleteClientTls(StratadOptions* options) {
  RETURN_IF_ERROR(ChooseCipherSuites(&options->tls, &options->warnings));
  RETURN_IF_ERROR(CompleteTls(options->tls, &options->client_tls));
  for (const auto* urls : {&options->client_urls, &options->client_http_urls}) {
    for (const ListenUrl& url : *urls) {
      RETURN_IF_ERROR(
          CheckTlsFor(url, options->client_tls, &options->warnings));
    }
  }
  const TlsFlags& tls = options->client_tls;
  for (const ListenUrl& url : options->metrics_urls) {
    if (!url.tls || tls.auto_tls || !tls.options.empty()) continue;
    return InvalidArgumentError(
        "client TLS key/cert (--cert-file, --key-file) must be provided for "
        "metrics secure url " +
        url.url);
  }
  return Status::Ok();
}

// Runs after all flags are parsed. As in etcd, 0 means the default or no limit.
void TakeDefaults(StratadOptions* options) {
  server::NodeOptions* const node = &options->node;
  if (node->batch_interval == Duration::zero()) {
    node->batch_interval = server::NodeOptions().batch_interval;
  }
  if (node->batch_changes == 0) {
    node->batch_changes = server::NodeOptions().batch_changes;
  }
  if (options->grpc.max_concurrent_streams == 0) {
    options->grpc.max_concurrent_streams = UINT32_MAX;
  }
  // In a configuration file, a number without a unit means nanoseconds.
  Duration* const ping = &options->grpc.keepalive_interval;
  if (*ping > Duration::zero()) *ping = std::max(*ping, kMinPingInterval);
}

Status Complete(const line::Flags& flags, StratadOptions* options) {
  server::NodeOptions* const node = &options->node;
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
  TidyOrigins(&options->http.access.origins);
  if (node->watch_progress_interval < kMinWatchProgressInterval) {
    node->watch_progress_interval = kMinWatchProgressInterval;
    options->warnings.push_back(
        "adjusting watch progress notify interval to minimum period");
  }
  TakeDefaults(options);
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
  RETURN_IF_ERROR(CompleteClientTls(options));
  RETURN_IF_ERROR(CompleteCluster(flags, options));
  return Status::Ok();
}

CommandLine Print(std::string output) {
  return {.serve = false,
          .options = {},
          .exit_code = 0,
          .output = std::move(output),
          .error = ""};
}

CommandLine Refuse(const FlagError& error) {
  return {.serve = false,
          .options = {},
          .exit_code = error.exit_code,
          .output = "",
          .error = error.text + "\n"};
}

// The options with their defaults, and the flags that set them.
struct Flags {
  explicit Flags(StratadOptions* options);
  line::Flags set;
  bool no_fsync = false;
  std::string config_file;
  bool from_file = false;  // all values come from the configuration file
  std::string log_rotation =
      R"({"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, )"
      R"("compress": false})";
};

Flags::Flags(StratadOptions* options) {
  *options = StratadOptions();
  options->listen_client_urls = {"http://localhost:2379"};
  options->listen_peer_urls = {"http://localhost:2380"};
  options->grpc.threads = std::max(1, UsableCores() / 2);
  const uint64_t memory = AvailableMemoryBytes();
  options->grpc.memory_bytes = memory / 4;
  if (server::NodeOptions& node = options->node; memory > 0) {  // 0: unknown
    node.max_memtable_bytes = std::min(node.max_memtable_bytes, memory / 8);
    // A start holds the log since the last snapshot in memory.
    node.snapshot_bytes = std::min(node.snapshot_bytes, memory / 4);
    node.max_log_bytes = std::min(node.max_log_bytes, memory / 8);
  }
  // At times there are two files, and the database wants memory too.
  options->node.index_file.resident_bytes = memory / 4;
  // A range that waits holds up the other calls of its poller.
  options->node.index_file.rebuild_wait_bytes = 64 << 20;
  options->node.scrub.bytes_per_second = kScrubBytesPerSecond;
  options->node.advertise_client_urls = {"http://localhost:2379"};
  options->node.initial_advertise_peer_urls = {"http://localhost:2380"};
  AddMemberFlags(options, &set);
  AddGrpcFlags(&options->grpc, &set);
  AddBackendFlags(options, &set);
  AddClusteringFlags(options, &set);
  AddSecurityFlags(options, &set);
  AddHttpFlags(options, &set);
  AddLeaseFlags(options, &set);
  AddCorruptionFlags(options, &set);
  AddSnapshotSendFlags(&options->node, &set);
  AddLoggingFlags(&options->log, &log_rotation, &set);
  AddIgnoredFlags(&options->warnings, &set);
  set.Group("Configuration file");
  set.Add("config-file", &config_file,
          "YAML or JSON configuration file with etcd's keys; all other flags "
          "and variables are then ignored.");
  set.Group("Unsafe features");
  set.Add("force-new-cluster", &options->node.force_new_cluster,
          "Form a one-member cluster from this member's data when the other "
          "members are permanently lost. Removes them, and drops log entries "
          "not known to be committed.");
  set.Add("unsafe-no-fsync", &no_fsync,
          "Disable fsync; a power loss can lose data.");
}

// The flags of a configuration file, in place of all others.
FlagError TakeConfigFile(const std::string& path, StratadOptions* options,
                         Flags* flags) {
  const StatusOr<std::vector<ConfigValue>> values =
      ReadConfigFile(path, &options->warnings);
  if (!values.ok()) {
    return {1, "error verifying flags, " + values.status().message() +
                   ". See 'stratad --help'."};
  }
  flags->from_file = true;
  options->warnings.push_back("read the configuration from " + path +
                              (values->empty() ? ", which sets nothing" : "") +
                              "; other flags and variables are ignored");
  FlagError error = SetFromConfig(*values, &flags->set, &options->warnings);
  if (error.exit_code != 0) error.text = path + ": " + error.text;
  return error;
}

Status CompleteAll(const Flags& flags, StratadOptions* options) {
  options->node.fsync = !flags.no_fsync;
  // etcd makes this check for flags and variables, but not for a file.
  if (!flags.from_file && HasValue(flags.set, "listen-client-urls") &&
      !flags.set.Given("advertise-client-urls")) {
    return InvalidArgumentError(
        "--advertise-client-urls is required when --listen-client-urls is set "
        "explicitly. See 'stratad --help'.");
  }
  RETURN_IF_ERROR(CheckLogRotation(options->log));
  if (options->log.rotate) {
    ASSIGN_OR_RETURN(options->log.rotation,
                     ParseLogRotation(flags.log_rotation, &options->warnings));
  }
  return Complete(flags.set, options);
}

// Handles --help and --version, which exit before any flag is parsed.
std::optional<CommandLine> TakeCommand(
    const std::vector<std::string>& arguments) {
  for (const std::string& argument : arguments) {
    if (argument == "-h" || argument == "-help" || argument == "--help") {
      StratadOptions defaults;
      return Print(HelpText(Flags(&defaults).set));
    }
    if (argument == "-version" || argument == "--version") {
      return Print(VersionText());
    }
  }
  return std::nullopt;
}

}  // namespace

CommandLine ParseCommandLine(const std::vector<std::string>& arguments,
                             const std::map<std::string, std::string>& env) {
  if (auto command = TakeCommand(arguments)) return *std::move(command);
  CommandLine result;
  StratadOptions* const options = &result.options;
  auto flags = std::make_unique<Flags>(options);
  FlagError error =
      SetFromArguments(arguments, &flags->set, &options->warnings);
  if (error.exit_code != 0) return Refuse(error);
  std::string file = flags->config_file;
  if (const auto variable = env.find("ETCD_CONFIG_FILE");
      file.empty() && variable != env.end()) {
    file = variable->second;
  }
  if (file.empty()) {
    error = SetFromEnvironment(env, &flags->set, &options->warnings);
  } else {
    flags = std::make_unique<Flags>(options);
    error = TakeConfigFile(file, options, flags.get());
  }
  if (error.exit_code != 0) return Refuse(error);
  options->command_line = arguments;
  if (const auto socket = env.find("NOTIFY_SOCKET"); socket != env.end()) {
    options->notify_socket = socket->second;
  }
  if (const Status status = CompleteAll(*flags, options); !status.ok()) {
    return Refuse({1, status.message()});
  }
  result.serve = true;
  return result;
}

}  // namespace strata::daemon
