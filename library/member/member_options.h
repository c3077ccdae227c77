#pragma once

#include <string>

#include "base/status.h"
#include "server/options.h"
#include "strata/member.h"

namespace strata::server {

// The URL that a member without a client port advertises. A cluster recognizes
// a member that has started before by its client URLs, and refuses its empty
// directory.
inline constexpr char kNoClientUrl[] = "unix://no-client-port:0";

// Returns InvalidArgument, naming the field, for a value with which the member
// could not work.
StatusOr<ServerOptions> ToServerOptions(const std::string& directory,
                                        const MemberOptions& options);

// ParseUrl, for a URL that is also valid in a list of members.
StatusOr<std::string> ParseMemberUrl(const std::string& url);

}  // namespace strata::server
