#ifndef STRATA_RPC_NET_RESOLVER_H_
#define STRATA_RPC_NET_RESOLVER_H_

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "rpc/net/address.h"
#include "rpc/net/io_thread.h"

namespace strata {

using Resolved = std::function<void(StatusOr<std::vector<SocketAddress>>)>;

// Resolve() without blocking `thread`, on which it must be called. `done` runs
// there later, unless the thread has stopped.
//
// Each name is looked up on a thread of its own, so an unanswered name delays
// no other. Callers share a lookup that is in flight: a retry then gets the
// result of a lookup that takes longer than one dial may.
void ResolveLater(IoThread* thread, const std::string& host,
                  const std::string& port, Resolved done);

}  // namespace strata

#endif  // STRATA_RPC_NET_RESOLVER_H_
