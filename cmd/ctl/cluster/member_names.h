#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cmd/ctl/command.h"

// Arguments that denote a member, by its name or its hexadecimal ID.
namespace strata::ctl {

using Members = std::vector<etcdserverpb::Member>;

// The name, or the ID of a member that has not started and so has no name.
std::string LabelOf(const etcdserverpb::Member& member);

// The ID of the member that has `word` as its ID or else as its name. NotFound
// if there is none, and InvalidArgument if several have that name.
StatusOr<uint64_t> FindMember(const Members& members, const std::string& word);

// Like FindMember, with the cluster's current members. A hexadecimal number
// that is no member's name is used as an ID, which the server validates.
line::Outcome ResolveMember(Context& context, const std::string& word,
                            uint64_t* id);

}  // namespace strata::ctl
