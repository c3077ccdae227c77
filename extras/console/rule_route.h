#pragma once

#include "base/loop.h"
#include "node/node.h"
#include "rpc/http/handler.h"

namespace strata::console {

// GET /console/rules, for root: each KeptPrefix of this member. It needs no
// quorum.
//
//   {"compacted":"90","rules":[{"prefix":"L2Ev","age":86400.0,
//       "max_bytes":1073741824,"bytes":512,"versions":7,"oldest_revision":"4",
//       "cut_short":false,"lost":false,"counted":true,
//       "oldest_time":1772370000000}]}
//
// The age is in seconds, and null if it has no limit. The time is in
// milliseconds, and missing if it is unknown.
//
// `node` and `worker` outlive the route.
rpc::HttpRoute RuleRoute(node::Node* node, Loop* worker);

}  // namespace strata::console
