#ifndef STRATA_MEMBER_CONSOLE_PREFIX_ROUTE_H_
#define STRATA_MEMBER_CONSOLE_PREFIX_ROUTE_H_

#include "base/loop.h"
#include "rpc/http/handler.h"
#include "server/node/node.h"

namespace strata::console {

// GET /console/prefixes, for root: the result of a PrefixScan.
//
//   {"prefixes":[{"prefix":"L2Ev","keys":3,"bytes":120,"estimated":false}]}
//
// Concurrent requests share one scan, which runs in slices on `worker`. `node`
// and `worker` outlive the route.
rpc::HttpRoute PrefixRoute(server::Node* node, Loop* worker);

}  // namespace strata::console

#endif  // STRATA_MEMBER_CONSOLE_PREFIX_ROUTE_H_
