#pragma once

#include <string>
#include <vector>

#include "cmd/ctl/command.h"

namespace strata::ctl {

// Checks all endpoints concurrently, with requests that need a quorum: a read
// and then, like etcdctl 3.5 and later, the alarm list. Waits at most the
// command's timeout. The results are in the order of `endpoints`.
StatusOr<std::vector<EndpointHealth>> CheckHealth(
    Context& context, const std::vector<std::string>& endpoints);

}  // namespace strata::ctl
