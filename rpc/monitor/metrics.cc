#include "rpc/monitor/metrics.h"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/format.h"
#include "base/posix/process_stats.h"
#include "base/status.h"
#include "engine/history/state/kept_state.h"
#include "engine/store/pinned_reader.h"
#include "node/proto/rpc.pb.h"
#include "node/quota_room.h"
#include "node/stats/request_times.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/monitor/metric_families.h"
#include "rpc/monitor/peer_metrics.h"

namespace strata::rpc {
namespace {

using Labels = Families::Labels;

void AddMember(node::Node* node, Families* out) {
  const node::ReplicatorStatus raft = node->replication();
  const snapshot::Membership membership = node->membership();
  const auto self = membership.members.find(node->member_id());
  const std::string& version = membership.cluster_version;
  out->Fact("etcd_cluster_version",
            "Always 1; the label is the cluster's major and minor version.",
            "cluster_version", version.substr(0, version.rfind('.')));
  out->Fact("etcd_server_version", "Always 1; the label is the server version.",
            "server_version", node->level().ServerVersion());
  out->Fact("etcd_server_id",
            "Always 1; the label is the member ID in hexadecimal.", "server_id",
            HexId(node->member_id().value()));
  const bool led = raft.leader != MemberId(0);
  out->Gauge("etcd_server_has_leader",
             "1 if this member has a leader, otherwise 0.", led);
  out->Gauge("etcd_server_is_leader",
             "1 if this member is the leader, otherwise 0.",
             raft.leader == node->member_id());
  out->Gauge("etcd_server_is_learner",
             "1 if this member is a learner, otherwise 0.",
             self != membership.members.end() && self->second.is_learner);
  out->Counter("etcd_server_leader_changes_seen_total",
               "Number of leader changes seen by this member.",
               node->stats().leader_changes);
  out->Gauge("etcd_server_proposals_committed_total",
             "Index of the last committed log entry.", raft.committed.value());
  out->Gauge("etcd_server_proposals_applied_total",
             "Index of the last applied log entry.",
             node->store()->applied().value());
  out->Gauge(
      "etcd_debugging_auth_revision",
      "Revision of the auth store; it increases when users or roles change.",
      node->auth()->store().revision());
  out->Family("etcd_debugging_server_alarms", "1 for each active alarm.",
              MetricType::kGauge);
  for (const node::AlarmRecord& alarm : node->alarms()) {
    const auto type = static_cast<etcdserverpb::AlarmType>(alarm.type);
    out->Sample(1, {{"alarm_type", etcdserverpb::AlarmType_Name(type)},
                    {"server_id", HexId(alarm.member.value())}});
  }
}

// Metrics that stay 0 unless the cluster has several members.
void AddCluster(const node::NodeStats& stats, Families* out) {
  out->Gauge("strata_clock_skew_seconds",
             "How far this member's clock is ahead of the majority's or "
             "PostgreSQL's; negative if behind.",
             std::chrono::duration<double>(stats.clock_skew).count());
  out->Counter("etcd_server_heartbeat_send_failures_total",
               "Number of heartbeats that this member sent late as the leader.",
               stats.late_heartbeats);
  out->Counter("etcd_server_read_indexes_failed_total",
               "Number of linearizable reads that were rejected.",
               stats.reads_refused);
  out->Counter(
      "etcd_server_slow_read_indexes_total",
      "Number of linearizable reads that timed out waiting for a read index.",
      stats.reads_timed_out);
  out->Gauge(
      "etcd_server_snapshot_apply_in_progress_total",
      "1 while this member applies a snapshot from the leader, otherwise 0.",
      stats.installing);
  out->Counter("etcd_server_learner_promote_successes",
               "Number of learners that this member promoted as the leader.",
               stats.promotions);
  out->Family("etcd_server_learner_promote_failures",
              "Number of failed learner promotions, by reason.",
              MetricType::kCounter);
  for (const auto& [reason, count] : stats.promotions_refused) {
    out->Sample(static_cast<double>(count), {{"Reason", reason}});
  }
  out->Histogram(
      "etcd_snap_db_save_total_duration_seconds",
      "Time to receive and save a database snapshot from the leader.",
      stats.received_save);
  out->Histogram("etcd_snap_db_fsync_duration_seconds",
                 "Latency of fsync while saving a received database snapshot.",
                 stats.received_sync);
}

void AddRequests(const node::NodeStats& stats, Families* out) {
  out->Gauge("etcd_server_proposals_pending", "Number of proposals in flight.",
             stats.proposals_pending);
  out->Counter("etcd_server_proposals_failed_total",
               "Number of failed proposals.", stats.proposals_failed);
  out->Counter(
      "etcd_server_slow_apply_total",
      "Number of requests that took longer than --warning-apply-duration.",
      stats.slow_applies);
  out->Gauge("etcd_server_quota_backend_bytes",
             "Backend quota in bytes (--quota-backend-bytes).",
             stats.quota_bytes);
  out->Counter("etcd_debugging_lease_granted_total",
               "Number of leases granted.", stats.leases_granted);
  out->Counter("etcd_debugging_lease_revoked_total",
               "Number of leases revoked.", stats.leases_revoked);
  out->Counter("etcd_debugging_lease_renewed_total",
               "Number of lease renewals.", stats.leases_renewed);
  out->Counter("etcd_debugging_server_lease_expired_total",
               "Number of leases that expired.", stats.leases_expired);
  out->Histogram("etcd_debugging_lease_ttl_total",
                 "TTLs of granted leases, in seconds.", stats.lease_ttl);
}

void AddTimes(const node::RequestTimes& times, Families* out) {
  const auto truth = [](bool ok) { return ok ? "true" : "false"; };
  out->Family("etcd_server_apply_duration_seconds",
              "Latency of applying a committed request to the store.",
              MetricType::kHistogram);
  for (const node::RequestTimes::Value& value : times.Applied()) {
    out->AddHistogram(value.took, {{"op", std::string(value.kind)},
                                   {"success", truth(value.ok)},
                                   {"version", "v3"}});
  }
  out->Family("etcd_server_range_duration_seconds",
              "Latency of reading a range from the store.",
              MetricType::kHistogram);
  for (const bool ok : {false, true}) {
    out->AddHistogram(times.Ranges(ok), {{"success", truth(ok)}});
  }
}

// Durations as clients see them. Reads bypass the log and are timed separately.
void AddDurations(const node::RequestTimes& times, const CallObserver* calls,
                  Families* out) {
  out->Family("etcd_server_request_duration_seconds",
              "Request latency in the server, by request type.",
              MetricType::kHistogram);
  const auto add = [out](std::string_view type, bool ok,
                         const HistogramValue& took) {
    out->AddHistogram(took, {{"success", ok ? "true" : "false"},
                             {"type", std::string(type)}});
  };
  for (const node::RequestTimes::Value& value : times.Proposed()) {
    add(value.kind, value.ok, value.took);
  }
  for (const bool ok : {false, true}) {
    add("ReadonlyTxn", ok, times.ReadTxns(ok));
    const CallStats* const ranges =
        calls == nullptr ? nullptr : calls->Find("etcdserverpb.KV", "Range");
    if (ranges != nullptr) add("Range", ok, ranges->took(ok));
  }
}

void AddKeys(const engine::StoreStats& store, node::Node* node, Families* out) {
  const std::pair<const char*, uint64_t> counts[] = {{"range", store.ranges},
                                                     {"put", store.puts},
                                                     {"delete", store.deletes},
                                                     {"txn", store.txns}};
  for (const auto& [name, value] : counts) {
    for (const std::string prefix : {"etcd_mvcc_", "etcd_debugging_mvcc_"}) {
      out->Counter((prefix + name + "_total").c_str(),
                   (Format("Number of {} requests. Only a request with several "
                           "operations counts as a txn.",
                           name))
                       .c_str(),
                   value);
    }
  }
  out->Gauge("etcd_debugging_mvcc_total_put_size_in_bytes",
             "Total size in bytes of the keys and values put.",
             store.put_bytes);
  out->Gauge("etcd_debugging_mvcc_keys_total", "Number of keys.", store.keys);
  out->Gauge("etcd_debugging_mvcc_current_revision",
             "Current revision of the store.",
             node->store()->revision().value());
  out->Gauge("etcd_debugging_mvcc_compact_revision",
             "Revision of the last compaction.",
             node->store()->compact_revision().value());
  out->Counter("etcd_debugging_mvcc_db_compaction_keys_total",
               "Number of key versions removed by compaction.",
               store.removed_changes);
  out->Gauge("etcd_debugging_mvcc_db_compaction_last",
             "Unix time at which the last compaction finished.",
             store.last_compaction_wall / 1'000'000'000);
  out->Histogram(
      "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
      "Total duration of a compaction.", store.compaction_ms);
  out->Histogram(
      "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
      "Duration of one compaction step in the backend.",
      store.compaction_pause_ms);
  out->Histogram(
      "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
      "Duration of one compaction step in the key index.",
      store.compaction_index_pause_ms);
  out->Histogram("etcd_mvcc_hash_duration_seconds",
                 "Latency of Maintenance.Hash.", store.hash);
  out->Histogram("etcd_mvcc_hash_rev_duration_seconds",
                 "Latency of Maintenance.HashKV.", store.hash_revision);
}

void AddDisk(const node::NodeStats& stats, node::Node* node, Families* out) {
  const engine::BackendSizes sizes = node->store()->Sizes();
  out->Histogram("etcd_disk_wal_fsync_duration_seconds",
                 "Latency of writing and syncing a batch of WAL entries.",
                 stats.log_sync);
  out->Gauge("etcd_disk_wal_write_bytes_total",
             "Number of bytes written to the WAL.", stats.log_bytes);
  out->Histogram("etcd_disk_backend_commit_duration_seconds",
                 "Latency of a backend commit, including fsync.",
                 stats.store.commit);
  out->Histogram("etcd_debugging_disk_backend_commit_write_duration_seconds",
                 "Latency of a backend commit, excluding fsync.",
                 stats.store.commit_write);
  out->Histogram("etcd_disk_backend_snapshot_duration_seconds",
                 "Time to send a backend snapshot to a client or a file.",
                 stats.store.snapshot);
  out->Histogram(
      "etcd_disk_backend_defrag_duration_seconds",
      "Duration of a defragmentation, which does not block requests.",
      stats.store.shrink);
  out->Gauge("etcd_disk_defrag_inflight",
             "1 while a defragmentation is in progress, otherwise 0.",
             stats.store.shrinking);
  out->Histogram("etcd_debugging_snap_save_total_duration_seconds",
                 "Time to encode, write and sync a .snap file.",
                 stats.snap_save);
  out->Histogram("etcd_debugging_snap_save_marshalling_duration_seconds",
                 "Time to encode a .snap file.", stats.snap_encode);
  out->Histogram("etcd_snap_fsync_duration_seconds",
                 "Time to write and sync a .snap file.", stats.snap_write);
  for (const char* name : {"etcd_mvcc_db_total_size_in_bytes",
                           "etcd_debugging_mvcc_db_total_size_in_bytes"}) {
    out->Gauge(name, "Size of the database file in bytes.", sizes.file_bytes);
  }
  out->Gauge("etcd_mvcc_db_total_size_in_use_in_bytes",
             "Number of bytes in use in the database file.",
             sizes.in_use_bytes);
  out->Gauge("etcd_mvcc_db_open_read_transactions",
             "Number of open readers of older database states.",
             stats.store.readers);
}

void AddWatches(const engine::WatchCounters& watches, Families* out) {
  out->Gauge("etcd_debugging_mvcc_watch_stream_total",
             "Number of open watch streams.", watches.watch_stream_total);
  out->Gauge("etcd_debugging_mvcc_watcher_total", "Number of watchers.",
             watches.watcher_total);
  out->Gauge("etcd_debugging_mvcc_slow_watcher_total",
             "Number of slow watchers, which are behind the current revision.",
             watches.slow_watcher_total);
  out->Gauge("etcd_debugging_mvcc_pending_events_total",
             "Number of events waiting to be sent.",
             watches.pending_events_total);
  out->Counter("etcd_debugging_mvcc_events_total",
               "Number of events sent to watchers.", watches.events_total);
}

Labels LabelsOf(const CallStats& call) {
  return {{"grpc_method", call.method},
          {"grpc_service", call.service},
          {"grpc_type", call.type}};
}

template <typename Count>
void AddPerMethod(const CallObserver& calls, const char* name, const char* help,
                  const Count& count, Families* out) {
  out->Family(name, help, MetricType::kCounter);
  for (const auto& call : calls.stats()) {
    out->Sample(static_cast<double>(count(*call)), LabelsOf(*call));
  }
}

void AddHandlingTimes(const CallObserver& calls, Families* out) {
  out->Family("grpc_server_handling_seconds",
              "RPC latency by method; for a stream, its lifetime.",
              MetricType::kHistogram);
  for (const auto& call : calls.stats()) {
    out->AddHistogram(call->handling(), LabelsOf(*call));
  }
}

// Counts streams that ended on a malformed request. A failed send means that
// the client has gone, which etcd does not count either.
void AddStreamFailures(const CallObserver& calls, Families* out) {
  out->Family("etcd_network_server_stream_failures_total",
              "Number of streams that failed on an invalid client message.",
              MetricType::kCounter);
  for (const auto& [service, method, api] :
       {std::tuple{"etcdserverpb.Watch", "Watch", "watch"},
        {"etcdserverpb.Lease", "LeaseKeepAlive", "lease-keepalive"}}) {
    const CallStats* const call = calls.Find(service, method);
    if (call == nullptr) continue;
    const uint64_t failed = call->handled[static_cast<size_t>(Code::kInternal)];
    out->Sample(static_cast<double>(failed),
                {{"API", api}, {"Type", "receive"}});
  }
}

// Calls by the client's reported version; zero counts are omitted.
void AddClients(const ClientRequests& requests, Families* out) {
  out->Family("etcd_server_client_requests_total",
              "Number of client requests, by client API version.",
              MetricType::kCounter);
  for (const ClientRequests::Count& count : requests.Read()) {
    for (const auto& [type, calls] :
         {std::pair{"unary", count.unary}, {"stream", count.streams}}) {
      if (calls == 0) continue;
      out->Sample(static_cast<double>(calls),
                  {{"client_api_version", count.version}, {"type", type}});
    }
  }
}

void AddHealth(const HealthCounts& health, Families* out) {
  out->Counter("etcd_server_health_success",
               "Number of successful /health checks.", health.succeeded);
  out->Counter("etcd_server_health_failures",
               "Number of failed /health checks.", health.failed);
  if (health.checks.empty()) return;
  out->Family("etcd_server_healthcheck",
              "Result of the last run of each health check: 1 for success.",
              MetricType::kGauge);
  for (const auto& [key, check] : health.checks) {
    out->Sample(check.ok, {{"name", key.second}, {"type", key.first}});
  }
  out->Family("etcd_server_healthchecks_total",
              "Number of health checks, by result.", MetricType::kCounter);
  for (const auto& [key, check] : health.checks) {
    for (const auto& [status, count] :
         {std::pair{"success", check.succeeded}, {"error", check.failed}}) {
      out->Sample(
          static_cast<double>(count),
          {{"name", key.second}, {"status", status}, {"type", key.first}});
    }
  }
}

void AddFeatures(const std::vector<FeatureGate>& features, Families* out) {
  if (features.empty()) return;
  out->Family("etcd_server_feature_enabled",
              "1 if the feature gate is enabled, otherwise 0.",
              MetricType::kGauge);
  for (const FeatureGate& feature : features) {
    out->Sample(feature.on, {{"name", feature.name}, {"stage", feature.stage}});
  }
}

void AddStorageSettings(const node::StorageSettings& settings, Families* out) {
  out->Family("strata_storage_settings",
              "Always 1; the labels are the storage options in force.",
              MetricType::kGauge);
  out->Sample(1, {{"backend", settings.backend},
                  {"compression", settings.compression},
                  {"index_value_bytes", settings.index_value_bytes},
                  {"page_size", settings.page_size},
                  {"freelist_type", settings.freelist_type},
                  {"freelist_sync", settings.freelist_sync},
                  {"mmap_populate", settings.mmap_populate},
                  {"mlock", settings.mlock}});
}

void AddOurOwn(const node::NodeStats& stats, node::Node* node, Families* out) {
  AddStorageSettings(node->storage_settings(), out);
  const engine::ScrubStats scrub = node->store()->scrub_stats();
  out->Gauge("strata_tail_bytes",
             "Size in bytes of the changes not yet flushed to the backend.",
             node->store()->memtable_bytes());
  out->Gauge("strata_flushed_index",
             "Index of the last log entry flushed to the backend.",
             node->store()->flushed().value());
  out->Counter("strata_scrub_passes_total",
               "Number of completed background checksum passes (scrubs).",
               scrub.passes);
  out->Counter("strata_scrub_bytes_total",
               "Number of bytes verified by scrubs.", scrub.bytes);
  out->Counter(
      "strata_checksum_failures_total",
      "Number of checksum failures; lasting damage counts again in each scrub.",
      scrub.faults);
  out->Counter("strata_index_rebuilds_total",
               "Number of times the key index was rebuilt after damage.",
               stats.store.index_rebuilds);
  out->Counter("strata_shrink_written_bytes_total",
               "Number of bytes moved to shrink the database file.",
               stats.store.shrink_written_bytes);
  out->Gauge("strata_backend_pending_bytes",
             "Free space in bytes that readers of older states still pin.",
             node->store()->Sizes().pending_bytes);
  out->Gauge("strata_quota_used_bytes", "Bytes that count toward the quota.",
             node::QuotaRoom::Used(*node->store()));
  out->Gauge("strata_backend_compression_saved_bytes",
             "Bytes that compression saves; they count toward the quota.",
             node->store()->Sizes().saved_bytes);
  const auto reader = node->store()->Pin();
  const engine::KeptState kept(*reader->keyspace());
  const std::vector<KeptPrefix> rules = kept.ListRules();
  out->Gauge(
      "strata_kept_history_bytes",
      "Compressed size in bytes of the history that is kept past compactions.",
      kept.progress().Total().bytes);
  out->Gauge("strata_kept_rules_cut_short",
             "Number of rules that keep less than their age, because of their "
             "budget or a full disk.",
             std::ranges::count(rules, true, &KeptPrefix::cut_short));
  out->Gauge("strata_kept_rules_with_gap",
             "Number of rules whose history has lost versions on this member.",
             std::ranges::count(rules, true, &KeptPrefix::lost));
}

void AddCertificates(const CertificateMonitor& certificates, Families* out) {
  const std::set<x509::Expiry> expiries = certificates.Expiries();
  if (expiries.empty()) return;
  out->Family("strata_certificate_expiry_timestamp_seconds",
              "Unix time at which a certificate or trusted CA expires.",
              MetricType::kGauge);
  for (const x509::Expiry& each : expiries) {
    out->Sample(static_cast<double>(each.seconds), {{"file", each.file},
                                                    {"serial", each.serial},
                                                    {"subject", each.subject}});
  }
}

}  // namespace

void AddCalls(const CallObserver& calls, Families* out) {
  AddPerMethod(
      calls, "grpc_server_started_total", "Number of RPCs started.",
      [](const CallStats& call) { return call.started.load(); }, out);
  AddPerMethod(calls, "grpc_server_msg_received_total",
               "Number of gRPC messages received.",
               std::mem_fn(&CallStats::received), out);
  AddPerMethod(calls, "grpc_server_msg_sent_total",
               "Number of gRPC messages sent.", std::mem_fn(&CallStats::sent),
               out);
  out->Family("grpc_server_handled_total",
              "Number of RPCs completed, by status code.",
              MetricType::kCounter);
  for (const auto& call : calls.stats()) {
    for (size_t code = 0; code < CallStats::kCodes; ++code) {
      Labels labels = LabelsOf(*call);
      labels.insert(
          labels.begin(),
          {"grpc_code", std::string(CodeName(static_cast<Code>(code)))});
      out->Sample(static_cast<double>(call->handled[code]), labels);
    }
  }
  uint64_t received = 0;
  uint64_t sent = 0;
  for (const auto& call : calls.stats()) {
    received += call->received_bytes;
    sent += call->sent_bytes;
  }
  out->Counter("etcd_network_client_grpc_received_bytes_total",
               "Number of bytes received from gRPC clients.", received);
  out->Counter("etcd_network_client_grpc_sent_bytes_total",
               "Number of bytes sent to gRPC clients.", sent);
}

void AddProcess(Families* out) {
  const ProcessStats process = ReadProcessStats();
  out->Gauge("os_fd_limit", "Limit on open file descriptors.",
             process.max_open_files);
  out->Gauge("os_fd_used", "Number of open file descriptors.",
             process.open_files);
  out->Gauge("process_max_fds", "Limit on open file descriptors.",
             process.max_open_files);
  out->Gauge("process_open_fds", "Number of open file descriptors.",
             process.open_files);
  out->Counter("process_cpu_seconds_total",
               "User and system CPU time in seconds.", process.cpu_seconds);
  out->Gauge("process_start_time_seconds",
             "Unix time at which the process started.", process.start_seconds);
  out->Gauge("process_resident_memory_bytes", "Resident memory in bytes.",
             process.resident_bytes);
  out->Gauge("process_virtual_memory_bytes", "Virtual memory in bytes.",
             process.virtual_bytes);
  out->Gauge("process_virtual_memory_max_bytes",
             "Limit on virtual memory in bytes.", process.max_virtual_bytes);
  out->Counter("process_network_receive_bytes_total",
               "Number of bytes received in the process's network namespace.",
               process.received_bytes);
  out->Counter("process_network_transmit_bytes_total",
               "Number of bytes sent in the process's network namespace.",
               process.sent_bytes);
}

std::string MetricsText(const MetricsSources& sources) {
  Families families;
  const node::NodeStats stats = sources.node->stats();
  AddMember(sources.node, &families);
  AddCluster(stats, &families);
  AddRequests(stats, &families);
  AddTimes(*sources.node->request_times(), &families);
  AddDurations(*sources.node->request_times(), sources.calls, &families);
  AddKeys(stats.store, sources.node, &families);
  AddDisk(stats, sources.node, &families);
  AddWatches(sources.node->watch_hub()->counters(), &families);
  if (sources.calls != nullptr) {
    AddCalls(*sources.calls, &families);
    AddStreamFailures(*sources.calls, &families);
    if (sources.handling_times) AddHandlingTimes(*sources.calls, &families);
  }
  if (sources.client_requests != nullptr) {
    AddClients(*sources.client_requests, &families);
  }
  if (sources.health != nullptr) AddHealth(sources.health(), &families);
  if (sources.peers != nullptr) {
    AddPeers(sources.peers(), sources.node->member_id(), &families);
  }
  AddFeatures(sources.features, &families);
  AddProcess(&families);
  AddOurOwn(stats, sources.node, &families);
  if (sources.certificates != nullptr) {
    AddCertificates(*sources.certificates, &families);
  }
  return families.Text();
}

}  // namespace strata::rpc
