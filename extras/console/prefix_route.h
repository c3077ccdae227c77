#pragma once

#include "node/node.h"
#include "rpc/http/handler.h"

namespace strata::console {

// GET /console/prefixes, for root: the result of Tenants::Measure.
//
//   {"prefixes":[{"prefix":"L2Ev","keys":3,"bytes":120,"history_bytes":40,
//                 "used_bytes":352,"estimated":false}],
//    "limited":[{the same, "max_bytes":1000,"max_keys":0,"report_only":false,
//                "exceeded":0}],
//    "caller_limits":[{"caller":"user:a","requests_per_second":10,
//                      "written_bytes_per_second":0,"watchers":0,"leases":0,
//                      "read_bytes_per_second":0,
//                      "report_only":false}]}
//
// Each of "prefixes" also has "kept_bytes", without those of longer rules.
//
// `node` outlives the route.
rpc::HttpRoute PrefixRoute(node::Node* node);

}  // namespace strata::console
