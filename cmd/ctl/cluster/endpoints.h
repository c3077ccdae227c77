#ifndef STRATA_CMD_CTL_CLUSTER_ENDPOINTS_H_
#define STRATA_CMD_CTL_CLUSTER_ENDPOINTS_H_

#include <string>
#include <vector>

#include "cmd/ctl/command.h"

// For commands that query each member separately.
namespace strata::ctl {

// --cluster. `all` outlives the flags.
void AddClusterFlag(bool* all, Flags* flags);

// Returns --endpoints or, with `all`, the client URLs of all members.
StatusOr<std::vector<std::string>> Endpoints(Context& context, bool all);

}  // namespace strata::ctl

#endif  // STRATA_CMD_CTL_CLUSTER_ENDPOINTS_H_
