#pragma once

#include <memory>
#include <string>

#include "server/options.h"
#include "strata/member.h"

namespace strata::server {

using LaunchMember = StatusOr<std::unique_ptr<Db>> (*)(MemberOptions options,
                                                       ServerOptions server);

// Member::Start: puts the Member that `launch` returns behind an api::Guard.
StatusOr<std::unique_ptr<Member>> StartGuarded(std::string directory,
                                               MemberOptions options,
                                               LaunchMember launch);

}  // namespace strata::server
