#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/limits.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backends/backend_dir.h"
#include "engine/store/store.h"
#include "raft/shell/snapshot_send_options.h"
#include "snapshot/snap_file.h"
#include "strata/level.h"
#include "strata/storage_options.h"

namespace strata {
class Replication;  // strata/replication.h
}

namespace strata::raft {
class Transport;  // raft/shell/transport.h
}

namespace strata::node {

class ApplyHook;      // node/state/apply_hook.h
class EntryObserver;  // node/state/entry_observer.h
class EntrySource;    // node/replication/entry_source.h
class LeaderClient;   // node/cluster/members/leader_client.h

// How much history automatic compaction keeps: the revisions of the last
// `period`, or the last `revisions`. If both are zero, everything is kept.
struct AutoCompaction {
  Duration period = Duration::zero();
  int64_t revisions = 0;

  bool enabled() const { return period > Duration::zero() || revisions > 0; }
};

// How members compare their keys, while this one leads.
struct CorruptionCheckOptions {
  // Between checks by the leader; 0: none (--corrupt-check-time).
  Duration period = {};
  // Whether the leader checks new compactions, and how often
  // (--compact-hash-check-time).
  bool compactions = false;
  Duration compaction_period = std::chrono::minutes(1);
  // --divergence-check; see node/cluster/members/divergence_check.h.
  bool divergence = true;
};

using SnapshotSendOptions = raft::SnapshotSendOptions;

// --auth-token=jwt,...
struct JwtOptions {
  std::string method = {};  // "RS256"
  std::string public_key_file = {};
  std::string private_key_file = {};
  Duration ttl = std::chrono::minutes(5);
};

// How users log in, once authentication is enabled.
struct AuthOptions {
  std::optional<JwtOptions> jwt = std::nullopt;  // unset: simple tokens
  // A simple token expires after being unused for this long.
  Duration token_ttl = std::chrono::minutes(5);
  int bcrypt_cost = 10;  // each increment doubles the time
  bool allow_anonymous_member_list = false;
};

// The running cluster that a new member joins, as its members describe it.
struct ExistingCluster {
  ClusterId id = {};
  MemberId self = {};  // the id under which this member was added
  std::vector<snapshot::MemberRecord> members = {};
};

struct NodeOptions {
  std::string name = "default";
  std::string data_dir;
  std::string wal_dir = {};  // empty: data_dir/member/wal
  // Unset: the level of the directory, and 3.5 for a new one.
  std::optional<Level> level;
  // These configure a new member. An existing directory keeps its own values,
  // except for the client URLs.
  std::vector<std::string> initial_advertise_peer_urls;
  std::string initial_cluster =
      {};  // "name=url,name=url"; empty: this member alone
  std::string initial_cluster_token = "etcd-cluster";
  // Set: a new member does not make the cluster above but joins this one.
  std::optional<ExistingCluster> join = std::nullopt;
  // The member of a cluster that lost its quorum continues as a single node:
  // entries not known to be committed are cut off its log, and the others are
  // removed.
  bool force_new_cluster = false;
  // With force_new_cluster: the directory is a copy, and the members of the
  // original cluster must not take it for their successor.
  bool clone = false;
  // With force_new_cluster: keeps the whole log, whose end may have been
  // acknowledged, and moves the member to initial_advertise_peer_urls.
  bool recovering = false;
  std::vector<std::string> advertise_client_urls;

  BackendKind backend = BackendKind::kBtree;
  BtreeOptions btree;
  LeveldbOptions leveldb;
  Compression compression = Compression::kNone;  // requires kBtree
  Duration batch_interval = std::chrono::milliseconds(100);
  uint64_t batch_changes = limits::kMemtableChanges;
  ScrubOptions scrub = {};
  ShrinkOptions shrink = {};
  // DataPaths decides where the index files are. With changes = 0 there are no
  // such files, and each start rebuilds the index.
  engine::IndexFileOptions index_file = {};
  // See DbOptions::index_value_bytes. Overrides index_file.value_bytes.
  std::optional<uint16_t> index_value_bytes = std::nullopt;
  engine::CacheBudget* cache_budget = nullptr;       // see StoreOptions
  uint64_t cache_bytes = 0;                          // see StoreOptions
  uint64_t snapshot_count = limits::kSnapshotCount;  // 0: the default
  uint64_t snapshot_bytes = uint64_t{512} << 20;     // log bytes; 0: no limit
  // 0: the default.
  uint64_t snapshot_catch_up_entries = limits::kSnapshotCatchUpEntries;
  // How many files to keep when obsolete ones are removed; 0: keep all.
  uint64_t max_wals = limits::kMaxWals;
  uint64_t max_snapshots = limits::kMaxSnapshots;
  uint64_t wal_segment_bytes = limits::kLogSegmentBytes;
  uint64_t max_request_bytes = limits::kMaxRequestBytes;
  // Between progress notices to watchers that ask for them.
  Duration watch_progress_interval = std::chrono::minutes(10);
  // Which failures a change survives once it is acknowledged.
  Durability durability = {};
  // Off: nothing is ever synced, and after a power loss the directory may not
  // open any more (--unsafe-no-fsync).
  bool fsync = true;
  // More live data than this raises the NOSPACE alarm; 0: kDefaultQuotaBytes,
  // negative: no limit.
  int64_t quota_backend_bytes = 0;
  AutoCompaction auto_compaction = {};
  CorruptionCheckOptions corruption_check = {};
  AuthOptions auth = {};
  // An apply or read that takes longer than this is logged; 0: none is.
  Duration warning_apply_duration = std::chrono::milliseconds(100);
  // The minimum TTL of a lease: as in etcd, one and a half election timeouts.
  int64_t min_lease_ttl_seconds = limits::kMinLeaseTtlSeconds;
  // Periodically logs the remaining time of long leases
  // (node/state/lessor.h). That time survives restarts with the second
  // option, or from level 3.6 on.
  bool lease_checkpoints = false;
  bool persist_lease_checkpoints = false;

  // Proposals are refused while the memtable is larger than this; large ones
  // from three quarters of it on.
  uint64_t max_memtable_bytes = limits::kMemtableBytesMax;

  // Options for a member that uses raft.
  SnapshotSendOptions snapshot_send = {};
  // See raft::ReplicaOptions::max_log_bytes.
  uint64_t max_log_bytes = uint64_t{256} << 20;
  // Requests are refused while more entries are committed but not applied here.
  uint64_t max_applied_gap = 5000;  // as etcd's
  Duration heartbeat_interval = std::chrono::milliseconds(100);
  Duration election_timeout = std::chrono::seconds(1);
  bool pre_vote = true;
  // A change of members that could cost the quorum is refused.
  bool strict_reconfig_check = true;
  // A member that starts without a leader does not wait for the whole election
  // timeout, once enough other members are up.
  bool initial_election_tick_advance = true;
  // How often the leader looks at all members' versions.
  Duration downgrade_check_period = std::chrono::seconds(5);
  size_t max_learners = 1;
  // The leader promotes learners as soon as they are ready.
  bool auto_promote_learners = false;

  // Stop takes a raft snapshot if the log is long, so that the next start reads
  // almost none of it. For a single member.
  bool checkpoint_on_stop = false;
  // Off: entries are not written to the log, and the directory cannot be opened
  // again. For a single member whose Env does not outlive it.
  bool keep_log = true;
  // The disk reserve is sized for the largest request so far, and not for
  // max_request_bytes. For a limit that is far above the usual requests.
  bool reserve_follows_requests = false;

  // This member hands the leadership to another voter whenever it can.
  bool avoid_leadership = false;
  // This member replaces itself if it loses its data, and as the leader it lets
  // others do so.
  bool auto_rejoin = false;

  // How long a request waits for NodeDeps::replication.
  Duration replication_timeout = std::chrono::seconds(5);
  // With NodeDeps::replication: this instance serves remote clients, so it
  // announces its name and client URLs, and lists the others that do.
  bool announce = false;

  // Off: the limits that the data has are kept, but not enforced.
  bool enforce_limits = true;
};

// The world a node lives in; all outlive it.
struct NodeDeps {
  Env* env = nullptr;
  Loop* loop = nullptr;        // consensus and apply
  Loop* flusher = nullptr;     // backend writes, compaction, scrub
  Loop* background = nullptr;  // log segments written ahead
  Loop* compactor = nullptr;   // LevelDB's tables; null: the flusher
  // A thread that has nothing to do while the node is opened and shares that
  // work; null: there is none.
  Loop* helper = nullptr;
  Loop* watch_feeder = nullptr;  // feeds watchers; null: `background` does
  // Loops that check passwords; if empty, `background` does.
  std::vector<Loop*> logins = {};
  // Fills the span with unpredictable bytes, for tokens and salts; null: the
  // system's random source is used.
  std::function<void(std::span<char>)> secrets = nullptr;
  // Connects to the other members. Null: this stays a cluster of one.
  raft::Transport* transport = nullptr;
  Loop* log = nullptr;  // writes the raft log; set with `transport`
  // Sends heartbeats while `loop` applies a slow request; null: they wait.
  Loop* heartbeats = nullptr;
  LeaderClient* leader_client = nullptr;  // null: followers refuse
  // Mixed into the random seeds of raft and of the history.
  uint64_t random_seed = 0;
  Logger* logger = nullptr;
  // For the warnings that a program must see even if it logs nothing, such as
  // that kept history is discarded early. Null: `logger`.
  Logger* discard_logger = nullptr;
  // Passed on to StoreOptions, for code that blocks callers while the memtable
  // is full.
  std::function<void(const Status&)> after_flush = nullptr;
  // The node cannot continue (a failed sync): stop the process, exit code 1.
  std::function<void(const Status&)> on_fatal;
  // A shared log that orders the changes, in place of raft and the local log.
  Replication* replication = nullptr;
  // Is notified of every entry that is applied.
  EntryObserver* observer = nullptr;
  // If set, the node is read-only, and applies the entries of this source.
  EntrySource* source = nullptr;
  ApplyHook* apply_hook = nullptr;
};

}  // namespace strata::node
