#pragma once

#include "base/logger.h"
#include "base/status.h"
#include "node/cluster/rejoin/recovery_call.h"
#include "server/options.h"

// Makes --force-new-cluster and --recover-from act once, although they may stay
// in a configuration. A crash before NoteOrders repeats the forcing, which is
// harmless, because no other member can have joined by then.
namespace strata::server {

// Checks the options for recovery and for the first data of a cluster.
Status CheckRecoveryOptions(const ServerOptions& options);

// The orders in the options that the data directory has not seen before.
struct NewOrders {
  bool force = false;
  bool recover = false;
};
StatusOr<NewOrders> FindNewOrders(const ServerOptions& options, Logger* logger);

// Marks the orders as used. Call it when the node has been opened with
// `opened`, and before it serves.
Status NoteOrders(const ServerOptions& options,
                  const node::NodeOptions& opened);

// Whether the member was recovered or restored as a single member, for its
// peers to join.
bool AwaitsPeers(const ServerOptions& options);

// The options with which a member restarts for `stratactl cluster recover`.
StatusOr<ServerOptions> WithOrder(ServerOptions options,
                                  const node::rejoin::RecoverRequest& order);

}  // namespace strata::server
