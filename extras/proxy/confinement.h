#pragma once

#include <string>
#include <vector>

#include "rpc/api/stream.h"
#include "rpc/channel/channel.h"

namespace strata::proxy {

// Keeps the calls that name no key from reaching outside of --namespace. They
// are refused with PermissionDenied, except for those that a client of the
// namespace needs. Three of those are checked first:
//
// - LeaseRevoke, that the lease has no key outside of `prefix`.
// - Compact, that the namespace's key compact_rev_key holds the revision, as it
//   does when a Kubernetes API server compacts.
// - Alarm, that it only lists the alarms.
//
// `cluster` adds no prefix, and outlives the methods and their calls.
void ConfineMethods(client::Channel* cluster, const std::string& prefix,
                    std::vector<rpc::StreamMethod>* methods);

// A member's metrics without those that name prefixes or callers.
std::string ConfineMetrics(const std::string& text);

}  // namespace strata::proxy
