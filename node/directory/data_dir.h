#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "node/common/options.h"
#include "snapshot/snap_file.h"
#include "wal/wal.h"

namespace strata::node {

// Where things are in a data directory, as etcd lays it out.
struct DataPaths {
  explicit DataPaths(const NodeOptions& options);

  std::string member;    // data_dir/member
  std::string wal;       // data_dir/member/wal
  std::string snap;      // data_dir/member/snap
  std::string database;  // data_dir/member/snap/db, or .../leveldb
  std::string index;     // data_dir/member/index; Strata only
  // data_dir/member/shared-log; exists if the directory copies a plug-in's log
  std::string shared;
};

// A data directory, opened and understood but not yet replayed into a store.
struct DataDir {
  MemberId member;
  ClusterId cluster;
  Level level = Level::V3_5();
  std::unique_ptr<engine::Backend> backend;
  std::unique_ptr<Wal> wal;
  LogIndex applied;                                  // the backend's index
  std::optional<raft::ConfState> stored_conf_state;  // as stored in the backend
  raft::HardState hard_state;
  LogIndex last_index;  // of the log, durable
  Term last_term;
  bool had_torn_end = false;  // see WalContent::ends_at_cut
  // Those after the newest raft snapshot. There may be gaps before `applied`:
  // see StartFilter in check_log.h.
  std::vector<raft::Entry> entries;
  LogIndex snapshot_index;  // of that snapshot; 0 if there is none
  Term snapshot_term;
  snapshot::Membership snapshot_membership;  // as of that snapshot
  raft::ConfState snapshot_conf_state;
  // A cluster of one: every entry in its log is committed.
  bool alone = true;
  bool moved = false;  // NodeOptions::recovering has changed its peer URLs
  std::unique_ptr<File> shared_lock;  // of DataPaths::shared, if that exists
};

// The folder in which a member with --standby-of keeps its files.
std::string StandbyPath(const NodeOptions& options);
// Fails if the directory belongs to a RaftGroup, and not to a key-value store.
Status CheckNotGroup(Env* env, const std::string& directory);
// Like CheckNotGroup, but also fails if the directory belongs to a standby that
// has not been promoted.
Status CheckDirectoryKind(Env* env, const NodeOptions& options);

// Opens the tables in the directory, creating them if there are none.
StatusOr<std::unique_ptr<engine::Backend>> OpenTables(
    const NodeOptions& options, const NodeDeps& world, const DataPaths& paths);

// Opens or creates the directory and takes the locks. Anything this version
// does not support (other members without a transport, entries it cannot apply,
// a higher level) is found before anything in the directory is changed.
//
// A new cluster's log begins, on every member, with the same entries that add
// them all, as etcd writes it. A joining member's log is empty: the leader
// fills it. A member that is forced into a new cluster keeps the entries known
// to be committed, and its log records the removal of the others. A snapshot
// that was fully received but not yet installed when the process exited is
// installed now. If the newest raft snapshot has no `.snap` file (etcd 3.8
// writes none), one is made from the members in the database.
StatusOr<DataDir> OpenDataDir(const NodeOptions& options,
                              const NodeDeps& world);

}  // namespace strata::node
