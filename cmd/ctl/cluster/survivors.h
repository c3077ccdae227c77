#pragma once

#include <string>
#include <vector>

#include "cmd/ctl/command.h"
#include "node/cluster/rejoin/recovery_call.h"

// Queries members that may have no quorum, and therefore allow no login.
namespace strata::ctl {

struct Survivor : node::rejoin::Survivor {
  std::string endpoint = {};
};

// Adds the user and password to `request`.
StatusOr<Survivor> CallRecover(Context& context, const std::string& endpoint,
                               node::rejoin::RecoverRequest request = {});

// The members that respond at --endpoints or at the client URLs that those
// know, the most complete log first. Warns of the others. Fails if there is
// none, or if they belong to different clusters.
StatusOr<std::vector<Survivor>> FindSurvivors(Context& context);

// Prints recovery instructions if one of `endpoints` has lost its quorum.
void ReportLostQuorum(Context& context,
                      const std::vector<std::string>& endpoints);

}  // namespace strata::ctl
