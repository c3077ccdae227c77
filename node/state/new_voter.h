#pragma once

#include <string>

#include "raft/types.h"
#include "snapshot/snap_file.h"

// New voters join as learners.
//
// A new voter counts for the quorum even if it is unreachable, so a second
// member with a wrong address would halt the cluster. If all members run
// strata, a new voter is therefore added as a learner with a mark
// (MemberRecord::becomes_voter), and the leader promotes it as soon as it has
// caught up. Clients are shown the voter that they asked for.
//
// The log entry selects the rule, so that all members decide alike: the context
// of a change that adds a learner has the field "becomesVoter", true or false,
// if the proposer knew that all members ran strata. Marked learners then do not
// count as learners. etcd ignores the field; a change without it follows etcd's
// rule. An etcd member that joins later must not read a change from the log
// that goes beyond its own rule: it gets a raft snapshot instead
// (Cluster::snapshots_wanted).
namespace strata::node {

// The context of a change that adds a member.
std::string EncodeNewMember(const snapshot::MemberRecord& member,
                            bool among_ours);
// Whether the proposer of the change knew that all members ran strata.
bool IsAmongOurs(const raft::ConfChange& change);

}  // namespace strata::node
