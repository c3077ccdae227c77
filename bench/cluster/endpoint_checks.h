#pragma once

#include <string>
#include <vector>

#include "base/status.h"
#include "rpc/channel/channel.h"

namespace strata::bench {

// Fails, with the endpoint and the cause, if attempts to connect fail for a
// second. An endpoint that is only slow passes.
Status CheckConnects(client::Channel* channel, const std::string& endpoint);

// Fails unless all endpoints belong to one cluster. Two clusters with default
// flags have equal IDs, so if the IDs agree, it writes `key` through the first
// endpoint, reads it through the others, and deletes it.
Status CheckOneCluster(client::Channel* channel,
                       const std::vector<std::string>& endpoints,
                       const std::string& key);

}  // namespace strata::bench
