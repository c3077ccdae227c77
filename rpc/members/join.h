#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "node/node.h"
#include "rpc/http/client.h"
#include "rpc/members/names.h"
#include "strata/level.h"

// How a new member finds its cluster, and how a cluster probes a new member.
// The errors are etcd's.
namespace strata::rpc::peer {

struct JoinRequest {
  std::string name = {};  // of this member
  std::vector<snapshot::MemberRecord> initial_cluster =
      {};                           // includes this member
  std::optional<Level> level = {};  // the required level, if any
};

struct JoinedCluster {
  node::ExistingCluster cluster = {};
  Level level = Level::V3_5();  // of the new member
};

// Blocks. Fetches the members of an existing cluster. They must match those of
// `request` by URL and already include this member. At least one must report a
// supported version, and `request` must not ask for another: the cluster cannot
// read what a later release writes.
StatusOr<JoinedCluster> JoinCluster(HttpClient* client, Names* names,
                                    const JoinRequest& request, Logger* logger);

// Blocks. For a new cluster: fails if another member reports that this member
// has started before, and so has lost its directory, or that it was removed or
// added since the cluster was founded. Members that do not respond are skipped.
Status CheckNotStartedBefore(HttpClient* client, const JoinRequest& request);
// The error of CheckNotStartedBefore for a member that was removed. Unlike
// node::MemberRemovedError, it counts as a failed start, because the operator
// expects this member to run.
Status FounderWasRemovedError();

// Blocks. The level for a member of a new cluster: the one that `request` asks
// for, or else the lowest of the other members that respond, if that is above
// the default. Nullopt: the default applies.
std::optional<Level> FoundingLevel(HttpClient* client,
                                   const JoinRequest& request, Logger* logger);

// Calls `done` on the client's thread with whether an HTTP server responds at
// one of `urls`; does not block.
void Probe(HttpClient* client, std::vector<std::string> urls,
           std::function<void(const Status&)> done);

}  // namespace strata::rpc::peer
