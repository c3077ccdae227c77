#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/limits.h"
#include "base/logger.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "node/common/options.h"
#include "node/directory/staging.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// The arguments of `etcdutl snapshot restore`.
struct RestoreOptions {
  std::string snapshot = {};  // from `snapshot save`, or a db file
  std::string name = "default";
  std::string data_dir = {};  // empty: NAME.etcd
  std::string wal_dir = {};   // empty: data_dir/member/wal
  std::string initial_cluster = {};
  std::string initial_cluster_token = "etcd-cluster";
  std::vector<std::string> initial_advertise_peer_urls = {};
  // Accept a file without a trailing SHA-256, and do not verify one that is
  // present.
  bool skip_hash_check = false;
  // Advance the revision by this amount and mark earlier revisions compacted,
  // so that clients ahead of the snapshot notice the restore. Set both or
  // neither.
  uint64_t bump_revision = 0;
  bool mark_compacted = false;

  // The rest are not etcdutl's.

  // Renames the db file instead of copying it, so it is gone even after most
  // errors. It must have no SHA-256, and be on the same file system.
  bool move_snapshot = false;
  // If false, the revision moves to RevisionBeyond the snapshot's, unless
  // bump_revision or new_revision is set. Commands pass false by default.
  bool keep_revision = true;
  // As bump_revision and mark_compacted, but to this revision; 0: none.
  Revision new_revision = {};
  // If not 0, it goes into the cluster id. Members that were restored with
  // different values then refuse each other.
  uint64_t cluster_salt = 0;
  uint64_t wal_segment_bytes = limits::kLogSegmentBytes;
  // The directory is that of a starting member. It has no log and no database,
  // but may have other entries, such as its certificates.
  bool in_place = false;
  // Adds durable files to the staged data directory, before it is installed.
  std::function<Status(const std::string& data_dir)> add_files = nullptr;
  // With kZstd, a plain snapshot is compressed while it is copied, so the disk
  // never holds its plain size. A moved file stays as it is.
  Compression compression = Compression::kNone;
};

struct RestoredMember {
  std::string data_dir = {};
  MemberId member = {};
  ClusterId cluster = {};
  Revision revision = {};                        // the newest in its key table
  std::vector<std::string> cleared_alarms = {};  // see ClearAlarms
};

// Makes the data directory of one member of a new cluster, whose store is that
// of a snapshot: the db with the new members in place of the old, and a
// matching raft snapshot and log. Each member of the new cluster is restored
// from the same file. Errors use etcd's wording.
//
// Every page of the snapshot is checked. A directory that is not empty is left
// alone. The result appears whole or not at all (staging.h).
StatusOr<RestoredMember> RestoreSnapshot(Env* env,
                                         const RestoreOptions& options,
                                         Logger* logger);

// The first steps of RestoreSnapshot, for a caller that makes the database in
// the staging's scratch directory. It then calls Staging::Install.
StatusOr<std::unique_ptr<Staging>> BeginRestore(Env* env,
                                                const RestoreOptions& options);
StatusOr<RestoredMember> StageSnapshot(Env* env, const RestoreOptions& options,
                                       const Staging& staging, Logger* logger);

// The checks of RestoreSnapshot that do not need the snapshot. Changes nothing,
// and leaves the result's revision at 0. A jump may change its cluster id.
StatusOr<RestoredMember> CheckRestoreOptions(Env* env,
                                             const RestoreOptions& options);

// `salt` is RestoreOptions::cluster_salt.
ClusterId RestoredClusterId(const std::vector<snapshot::MemberRecord>& members,
                            uint64_t salt);

// The newest revision of the key table; 0 if there is none. The store's own is
// higher if its last changes were compacted away.
StatusOr<Revision> NewestRevision(const engine::View& view);

// The revision for a new cluster: a round number, at least a billion above
// `highest`.
Revision RevisionBeyond(Revision highest);

// Adds the changes that clear all alarms, which were about the old members and
// their disks. Returns them, each like "NOSPACE of member 8e9e05c52164694d".
StatusOr<std::vector<std::string>> ClearAlarms(const engine::View& view,
                                               engine::Batch* batch);
// The line with which a command reports them; empty if there are none.
std::string ClearedAlarmsNote(const std::vector<std::string>& alarms);

// Adds the changes that move a database to `revision`, which must be above its
// own. etcd's calls then find all earlier revisions compacted, which ends old
// watches. Strata's own calls keep the history.
Status BumpRevision(engine::Backend* database, Revision revision,
                    engine::Batch* batch);

// Does that to the directory of a cluster of one, which keeps its identity.
// `membership` is that of its node, which must have stopped cleanly. After a
// crash the revision is the old or the new one.
Status SkipRevisions(const NodeOptions& options, const NodeDeps& world,
                     const snapshot::Membership& membership, Revision revision);

}  // namespace strata::node
