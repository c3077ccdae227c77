#pragma once

#include <string>

#include "base/types.h"
#include "node/cluster/members/member_context.h"
#include "raft/types.h"

// Logs changes of the cluster with etcd's messages and field names. Scripts
// wait for these lines, so their wording is an interface. Any thread.
namespace strata::node {

// `before` and `now` are leaders, or 0 for none. Logs nothing if they are
// equal.
void LogLeaderChange(const MemberContext& member, MemberId before, MemberId now,
                     Term term);
// Logs nothing if the cluster's version is still `before`.
void LogVersionChange(const MemberContext& member, const std::string& before);
// REQUIRES: `change` has just been applied.
void LogMemberChange(const MemberContext& member,
                     const raft::ConfChange& change);

}  // namespace strata::node
