#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// Computes IDs as etcd does for a cluster that is started from its flags, so
// that the same flags give the same IDs. Pure functions.

// The first 8 bytes, big-endian, of SHA-1 over the sorted peer URLs and the
// cluster token.
MemberId MakeMemberId(std::vector<std::string> peer_urls,
                      std::string_view cluster_token);

// Like MakeMemberId, but over the sorted member ids, 8 bytes big-endian each.
ClusterId MakeClusterId(std::vector<MemberId> members);

// Reads --initial-cluster ("a=http://h:2380,b=http://i:2380"; a name may appear
// more than once, with one URL each) into members with their ids, sorted by
// name. InvalidArgument says what is wrong with it.
StatusOr<std::vector<snapshot::MemberRecord>> ParseInitialCluster(
    std::string_view text, std::string_view cluster_token);

// Finds the member called `name` and checks that its URLs are those it
// advertises. Errors use etcd's wording.
StatusOr<snapshot::MemberRecord> FindLocalMember(
    const std::vector<snapshot::MemberRecord>& members, std::string_view name,
    std::vector<std::string> advertise_peer_urls);

}  // namespace strata::node
