#ifndef STRATA_SERVER_REPLICATION_RAFT_REPLICATOR_OPTIONS_H_
#define STRATA_SERVER_REPLICATION_RAFT_REPLICATOR_OPTIONS_H_

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/types.h"
#include "raft/options.h"
#include "raft/types.h"
#include "server/replication/transport.h"
#include "server/stats/node_stats.h"
#include "strata/storage_options.h"

namespace strata::server {

class DiskSpace;     // server/space/disk_space.h
class MessageGuard;  // server/replication/message_guard.h

// Options for constructing a RaftReplicator.
struct RaftReplicatorOptions {
  MemberId self = {};
  raft::RaftStart start = {};
  // The log as it was read: the entries after the one at `log_before`.
  LogIndex log_before = {};
  Term log_before_term = {};
  std::vector<raft::Entry> entries = {};
  // How much of the log stays in memory for members that are behind. As much
  // again may wait to be applied.
  uint64_t max_log_bytes = uint64_t{256} << 20;

  Duration heartbeat_interval = std::chrono::milliseconds(100);
  Duration election_timeout = std::chrono::seconds(1);
  bool pre_vote = true;
  // Whether to speed up the first election (leadership/first_election.h).
  bool election_tick_advance = true;
  // Must differ between members and between restarts.
  uint64_t random_seed = 0;
  uint64_t max_wals = 5;
  std::string snap_directory = {};
  bool conf_state_in_log = true;
  bool avoid_leadership = false;                 // see leadership/preference.h
  Compression compression = Compression::kNone;  // of a received database

  // The election timeout in ticks, of which there is one per heartbeat.
  uint32_t election_ticks() const {
    const Duration tick =
        std::max(heartbeat_interval, Duration(std::chrono::milliseconds(1)));
    return static_cast<uint32_t>(std::max<int64_t>(2, election_timeout / tick));
  }
};

// The dependencies of a RaftReplicator. All of them outlive it.
struct RaftReplicatorDeps {
  Env* env = nullptr;
  Loop* loop = nullptr;  // the node's
  Loop* log = nullptr;   // on which the log is written
  Transport* transport = nullptr;
  Logger* logger = nullptr;
  NodeCounters* counters = nullptr;
  DiskSpace* space = nullptr;     // null: disk space is not watched
  Loop* heartbeats = nullptr;     // see heartbeat_keeper.h
  MessageGuard* guard = nullptr;  // null: histories are not compared
};

}  // namespace strata::server

#endif  // STRATA_SERVER_REPLICATION_RAFT_REPLICATOR_OPTIONS_H_
