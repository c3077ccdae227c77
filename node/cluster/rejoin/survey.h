#pragma once

#include <cstddef>
#include <functional>
#include <vector>

#include "base/loop/tasks.h"
#include "base/status.h"
#include "node/cluster/rejoin/context.h"
#include "node/cluster/rejoin/protocol.h"
#include "node/node.h"

// Concurrent queries of several members. Each `done` runs as one of the
// `tasks`.
namespace strata::node::rejoin {

using Answers = std::vector<StatusOr<PeerState>>;

// Asks each of `members` to describe itself. The responses are in the same
// order.
void Survey(Network* network, const Tasks& tasks,
            const std::vector<Urls>& members,
            const std::function<void(const Answers&)>& done);

bool Is(const StatusOr<PeerState>& answer, PeerState::Condition condition);
bool ShareUrl(const Urls& a, const Urls& b);

// The leader that the running members name; Unavailable if there is none, or if
// they belong to different clusters.
struct Leader {
  Urls urls = {};
  std::vector<snapshot::MemberRecord> members = {};
};
StatusOr<Leader> FindLeader(const Answers& answers);

// How this member's keys compare with the others'. The result is meaningful
// while a CORRUPT alarm blocks all writes.
struct HashVote {
  // Whether a quorum of the voters has this member's hash, or one other hash.
  bool in_majority = false;
  bool in_minority = false;
  size_t different = 0;  // members that reported another hash
  size_t silent = 0;
};
void CompareHashes(const OpenNode& open, const Tasks& tasks,
                   const std::function<void(const HashVote&)>& done);

// The members that CORRUPT alarms name; 0 stands for an unknown one.
std::vector<MemberId> CorruptMembers(const Node& node);

}  // namespace strata::node::rejoin
