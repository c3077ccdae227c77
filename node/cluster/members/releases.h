#pragma once

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "node/cluster/members/leader_client.h"
#include "node/cluster/members/member_context.h"

namespace strata::node {

// A release of etcd: its major and minor number.
using Release = std::array<int, 2>;

// Parses "3.4", "3.4.0" or "3.4.0-rc.1"; nullopt for an invalid version.
std::optional<Release> ParseRelease(std::string_view text);
// The first version of the release: "3.4.0".
std::string ToVersion(const Release& release);

// The release of each other member, or the error from asking for it.
using Releases = std::map<MemberId, StatusOr<MemberRelease>>;

// Queries all other members. `done` is called on the member's loop when each
// has responded or failed, or immediately if there are none. Any thread.
void AskReleases(MemberContext* member,
                 const std::function<void(const Releases&)>& done);

}  // namespace strata::node
