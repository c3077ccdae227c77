#pragma once

#include <vector>

#include "base/loop.h"
#include "base/loop/stall_watch.h"
#include "node/node.h"
#include "rpc/api/stream.h"
#include "rpc/api/unary.h"

// What clients get from a member that is stuck, as when its disk hangs.
//
// If the member has peers, it makes its clients switch to them. Like a member
// without a leader, it refuses writes and linearizable reads, which would only
// time out. It also ends its watches, which would deliver no events. It still
// renews leases and serves serializable reads, because those may need no disk.
//
// A single member lets its calls wait, because they have nowhere else to go.
//
// The node and `stalls` outlive the methods and `timer`.
namespace strata::server {

// Wraps `methods` so that they refuse calls as described above, and adds the
// stall to the errors that Maintenance.Status reports.
void RefuseCallsWhileStuck(const StallWatch* stalls, const node::Node* node,
                           std::vector<rpc::UnaryMethod>* methods);

void EndWatchesWhileStuck(const StallWatch* stalls, const node::Node* node,
                          Loop* timer, std::vector<rpc::StreamMethod>* streams);

}  // namespace strata::server
