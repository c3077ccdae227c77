#pragma once

#include <functional>
#include <vector>

#include "base/types.h"
#include "engine/store/store.h"
#include "node/cluster/members/member_context.h"

namespace strata::node {

// Which other members have the same data as this one. Those that could not be
// compared are in neither list.
struct Agreement {
  std::vector<MemberId> equal = {};
  std::vector<MemberId> different = {};
  bool failed = false;  // a peer did not respond, so another attempt may help
};

// Compares the hash of the keys at `revision` with that of each of `peers`,
// which makes all of them read their whole database in the background. Call it
// on the member's loop; `done` runs there later, unless the member stops.
// REQUIRES: `peers` is not empty
void CompareKeys(MemberContext* member, const engine::Store* store,
                 const std::vector<MemberId>& peers, Revision revision,
                 std::function<void(const Agreement&)> done);

}  // namespace strata::node
