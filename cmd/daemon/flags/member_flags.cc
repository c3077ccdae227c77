#include <cstdint>
#include <string>

#include "base/format.h"
#include "base/text.h"
#include "cmd/daemon/flags/feature_gates.h"
#include "cmd/daemon/flags/flag_groups.h"
#include "cmd/daemon/flags/values.h"

namespace strata::daemon {
namespace {

// The name is sent to other members in messages that require UTF-8.
void AddName(StratadOptions* options, line::Flags* flags) {
  std::string* const name = &options->node.name;
  flags->Add("name", name, "Human-readable name of this member.")->set =
      [=](const std::string& value) {
        *name = ToUtf8(value);
        if (*name != value) {
          options->warnings.push_back(
              Format("--name is not valid UTF-8: {}", *name));
        }
        return Status::Ok();
      };
}

void AddCatchUpFlags(uint64_t* entries, line::Flags* flags) {
  flags->Add("snapshot-catchup-entries", entries,
             "Log entries kept after a raft snapshot so that slow followers "
             "can catch up.");
  for (const char* flag : {"experimental-snapshot-catchup-entries",
                           "experimental-snapshot-catch-up-entries"}) {
    flags->Add(flag, entries, "Older name for --snapshot-catchup-entries.");
  }
}

}  // namespace

void AddMemberFlags(StratadOptions* options, line::Flags* flags) {
  node::NodeOptions* const node = &options->node;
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
             "Log entries between raft snapshots (0: the default). With "
             "--replication-url, between snapshots in the database; the "
             "default is then 200000.");
  flags->AddSize(
      "snapshot-bytes", &node->snapshot_bytes,
      "Strata only: maximum log bytes between raft snapshots (0: no limit).");
  AddCatchUpFlags(&node->snapshot_catch_up_entries, flags);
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
  flags->Add("max-txn-compare-keys", &options->kv.max_txn_compare_keys,
             "Maximum number of keys in the ranges that a writing transaction "
             "compares (0: no limit).");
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

}  // namespace strata::daemon
