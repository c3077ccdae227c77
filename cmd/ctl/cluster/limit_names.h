#pragma once

#include <string>
#include <string_view>

#include "cmd/ctl/command.h"

// Why a limit with a valid name probably has no effect; empty if it may have
// one, or the cluster cannot be asked. Such a limit is still set, because its
// user may be added later.
namespace strata::ctl {

std::string DoubtAboutPrefix(std::string_view prefix);
std::string DoubtAboutCaller(Context& context, std::string_view caller);

}  // namespace strata::ctl
