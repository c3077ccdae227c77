#pragma once

#include <string>
#include <string_view>

#include "cmd/ctl/output/output.h"

namespace strata::ctl {

// "[a, c)"; "[a, <open ended>" up to the last key. REQUIRES: `range_end` is
// that of a range, not empty.
std::string RangeText(std::string_view key, std::string_view range_end);

// Describes a role's read and write permissions, in several lines.
std::string PermissionsText(std::string_view role,
                            const etcdserverpb::AuthRoleGetResponse& answer,
                            Release release);

}  // namespace strata::ctl
