#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <variant>
#include <vector>

#include "base/types.h"
#include "raft/progress.h"
#include "raft/read_index.h"

// The state that exists in only one role (paper 5.1, figure 4). A role change
// replaces the variant, so no state outlives its role. Owned by a Raft.
namespace strata::raft {

struct Follower {
  MemberId leader = {};    // 0: unknown
  LogIndex accepted = {};  // in the last response to an append of that leader
};

struct Candidate {
  bool pre = false;  // in the pre-vote phase; the term is unchanged
  std::vector<std::pair<MemberId, bool>> votes = {};  // voter, granted
};

// Counts the bytes of a leader's uncommitted entries.
class Uncommitted {
 public:
  void Add(LogIndex last, uint64_t bytes) {
    batches_.emplace_back(last, bytes);
    bytes_ += bytes;
  }
  void CommittedTo(LogIndex index) {
    while (!batches_.empty() && batches_.front().first <= index) {
      bytes_ -= batches_.front().second;
      batches_.pop_front();
    }
  }
  uint64_t bytes() const { return bytes_; }

 private:
  std::deque<std::pair<LogIndex, uint64_t>> batches_;
  uint64_t bytes_ = 0;
};

struct Peer {
  MemberId id = {};
  Progress progress;
};

struct Leader {
  // All members but this one, by id.
  std::vector<Peer> peers = {};
  // No configuration change may be appended before this one is applied.
  LogIndex pending_conf_index = {};
  MemberId transferee = {};  // 0: none
  // A leader that is no longer a voter steps down once this index is committed
  // (thesis 4.2.2). 0 while it is a voter.
  LogIndex retire_at = {};
  uint32_t heartbeat_elapsed = 0;
  uint64_t proposed_bytes = 0;  // appended since the last output
  Uncommitted uncommitted = {};
  ReadRounds reads = {};

  Peer* Find(MemberId id) {
    auto at = std::lower_bound(
        peers.begin(), peers.end(), id,
        [](const Peer& peer, MemberId wanted) { return peer.id < wanted; });
    return at != peers.end() && at->id == id ? &*at : nullptr;
  }
  const Peer* Find(MemberId id) const {
    return const_cast<Leader*>(this)->Find(id);
  }
};

using Role = std::variant<Follower, Candidate, Leader>;

}  // namespace strata::raft
