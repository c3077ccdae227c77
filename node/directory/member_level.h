#pragma once

#include <optional>

#include "base/format.h"
#include "base/status.h"
#include "strata/level.h"

namespace strata::node {

// The level of a member that restarts in, joins or rejoins a cluster of the
// version `cluster`. `wanted` is its --etcd-level.
//
// A single member may skip releases. A member with peers may be only one above
// them, or they would get entries that they cannot read.
inline StatusOr<Level> MemberLevel(Level cluster, std::optional<Level> wanted,
                                   bool alone) {
  const Level level = wanted.value_or(cluster);
  if (level < cluster) {
    return FailedPreconditionError(
        Format("cluster cannot be downgraded: --etcd-level {} is lower than "
               "its cluster version {}",
               level.ToString(), cluster.ClusterVersion()));
  }
  if (!alone && level > cluster.Next()) {
    return FailedPreconditionError(Format(
        "--etcd-level {} is more than one release above the cluster version "
        "{}: upgrade all members to {} first",
        level.ToString(), cluster.ClusterVersion(), cluster.Next().ToString()));
  }
  return level;
}

}  // namespace strata::node
