#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/logger.h"
#include "base/loop.h"
#include "base/types.h"
#include "raft/options.h"
#include "raft/shell/counters.h"
#include "raft/shell/incoming_snapshot.h"
#include "raft/shell/space_policy.h"
#include "raft/shell/transport.h"
#include "raft/types.h"

namespace strata::raft {

class MessageGuard;  // raft/shell/message_guard.h

// Options for constructing a Replica.
struct ReplicaOptions {
  MemberId self = {};
  RaftStart start = {};
  // The log as it was read: the entries after the one at `log_before`.
  LogIndex log_before = {};
  Term log_before_term = {};
  std::vector<Entry> entries = {};
  // How much of the log stays in memory for members that are behind. While
  // committed entries wait to be applied, the log may grow to twice this size.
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
  bool avoid_leadership = false;  // see leadership/preference.h
  IncomingOptions incoming = {};
  // This many proposals start their round trip without waiting for the batch in
  // flight, so that the members work on several batches concurrently.
  size_t full_batch = SIZE_MAX;
  // How long a request may wait. Unset: five seconds and two election timeouts,
  // as in etcd.
  std::optional<Duration> request_timeout = std::nullopt;
  // If false, a request that was committed before its deadline does not time
  // out while it waits for a slow machine to apply it.
  bool times_out_behind_machine = true;
  // If true, the commit index is synced within two ticks of the last write. A
  // machine that is rebuilt from the log needs that: after a crash, a member
  // without a quorum applies only the entries that this index covers.
  bool syncs_idle_commit = false;

  // The election timeout in ticks, of which there is one per heartbeat.
  uint32_t election_ticks() const {
    const Duration tick =
        std::max(heartbeat_interval, Duration(std::chrono::milliseconds(1)));
    return static_cast<uint32_t>(std::max<int64_t>(2, election_timeout / tick));
  }
};

// A copy of raft's state. A value.
struct ReplicaStatus {
  Term term;
  MemberId leader;
  LogIndex last_index;  // in the log
  LogIndex committed;
  uint64_t pending = 0;  // accepted proposals without a reply
  Term last_term = {};   // of the last entry; set only while there is no leader
};

// The dependencies of a Replica. All of them outlive it.
struct ReplicaDeps {
  Env* env = nullptr;
  Loop* loop = nullptr;  // the node's
  Loop* log = nullptr;   // on which the log is written
  Transport* transport = nullptr;
  Logger* logger = nullptr;
  ShellCounters* counters = nullptr;
  SpacePolicy* space = nullptr;   // null: disk space is not watched
  Loop* heartbeats = nullptr;     // see heartbeat_keeper.h
  MessageGuard* guard = nullptr;  // null: every message passes
};

}  // namespace strata::raft
