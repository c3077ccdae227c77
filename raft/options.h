#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/limits.h"
#include "base/types.h"
#include "raft/message.h"
#include "raft/read_index.h"
#include "raft/types.h"

// The core's options, initial state and output. The shell chooses the length of
// a tick.
namespace strata::raft {

struct RaftOptions {
  MemberId id = {};
  // The election timeout is randomized between this many ticks and twice as
  // many (paper 5.2). As in etcd, the default is 10 ticks of 100 ms.
  uint32_t election_ticks = 10;
  uint32_t heartbeat_ticks = 1;  // between a leader's heartbeats
  // Seeds election timeouts and read contexts. Must differ between members and
  // between restarts, or an old response could be matched to a new read.
  uint64_t random_seed = 0;
  // Check that an election can be won before incrementing the term, so that a
  // partitioned member does not depose the leader on its return (thesis 9.6).
  bool pre_vote = true;
  // A leader that has not heard from a quorum for election_ticks steps down,
  // and a member that hears from a leader ignores candidates
  // (thesis 4.2.3, 6.2).
  bool check_quorum = true;
  // Proposals of a follower are refused instead of sent to the leader.
  bool disable_proposal_forwarding = false;
  // Output committed entries before they are durable locally. The shell must
  // then keep the stored state from getting ahead of the stored log.
  bool apply_unpersisted = false;
  // Limits, in EntryBytes() (log_storage.h). A single entry may exceed them.
  uint64_t max_append_bytes = limits::kMaxAppendBytes;  // of one message
  // Sent to a lagging follower per output, in addition to new proposals.
  uint64_t catch_up_bytes = 128 << 10;
  // The pipelining window of each follower (thesis 10.2.2).
  uint64_t max_inflight_appends = limits::kMaxInflightAppends;
  uint64_t max_inflight_bytes = limits::kMaxInflightAppendBytes;
  // Beyond this, proposals fail with ResourceExhausted.
  uint64_t max_uncommitted_bytes = limits::kMaxUncommittedBytes;
  // Committed entries that were output and are not yet Applied().
  uint64_t max_applying_bytes = limits::kMaxApplyingBytes;
  // Durable entries that stay in memory for up-to-date followers.
  uint64_t cache_bytes = limits::kRaftCacheBytes;
  // Wait this much longer before each campaign, so that others win first.
  uint32_t campaign_delay_ticks = 0;
  // Returns the data of the entry with which this member begins its term as
  // the leader; null: the entry is empty. Must not call raft.
  std::function<std::string(Term, LogIndex)> first_entry = nullptr;
};

// The state recovered at a restart; all zero for a new member.
struct RaftStart {
  HardState hard_state = {};
  // The last index that the state machine has applied.
  LogIndex applied = {};
  // The configuration at that index.
  ConfState conf_state = {};
  // A torn end was cut off the log, so it may lack acknowledged entries. The
  // member then restricts its votes: see doubt.h.
  bool had_torn_end = false;
};

enum class RoleName { kFollower, kPreCandidate, kCandidate, kLeader };
std::string_view ToString(RoleName role);

// State that is not persisted (paper, figure 2: "volatile state").
struct SoftState {
  RoleName role = RoleName::kFollower;
  MemberId leader = {};  // 0: unknown
  Term term = {};

  friend bool operator==(const SoftState&, const SoftState&) = default;
};

// Outputs are numbered from 1 after each start.
using OutputSequence = TaggedInt<struct OutputSequenceTag, uint64_t>;

// The actions for the shell to perform. See Raft::TakeOutput.
struct Output {
  // Counts the outputs that have something to persist; 0 if this has nothing.
  OutputSequence sequence = {};
  // 1. To persist, in this order, before anything of a later output. If
  // `must_sync`, durable before Persisted(sequence); else it may be written
  // without a sync of its own (only the commit index has changed).
  bool must_sync = false;
  std::optional<Snapshot> snapshot = {};  // replaces log and state
  std::optional<HardState> hard_state = {};
  // These replace the log's entries from the first one's index on.
  std::vector<Entry> entries = {};
  // 2. To send now; they may be reordered or lost. A kSnapshot message has only
  // metadata: see Raft::ReportSnapshot.
  std::vector<Message> messages = {};
  // The next output has more entries for a lagging follower. There may be many
  // such outputs, so the shell should do other work between them.
  bool more_appends = false;
  // 3. To apply, after `snapshot` and the entries of earlier outputs.
  std::vector<Entry> committed = {};
  // 4. Reads to serve once their index is applied, and reads that timed out.
  std::vector<SafeRead> reads = {};
  std::vector<ReadId> lost_reads = {};
  std::optional<SoftState> soft_state = {};  // if it has changed
  // To log: the member has begun to withhold its vote, because of had_torn_end.
  bool withholds_vote = false;

  bool empty() const;
  // Keeps the memory of the vectors.
  void Clear();
};

}  // namespace strata::raft
