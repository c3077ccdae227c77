#pragma once

#include <vector>

#include "base/loop.h"
#include "node/node.h"
#include "rpc/http/handler.h"

namespace strata::console {

// Queries for the page that would need a full scan through the API. Each is a
// POST of a JSON object and costs this member a bounded amount of work, on
// `worker`. Bytes are base64, revisions decimal text, as in the JSON gateway;
// so are errors. Callers see only keys that they may read.
//
//   /console/keys     one level of the tree (key_level.h)
//       {"prefix":"L2Ev","from":"","revision":"0"}
//    -> {"revision":"7","next":"","entries":[{"key":"L2EvMQ=="},
//        {"key":"L2EvYi8=","folder":true,"keys":3}]}
//   /console/search   a step of a search (key_search.h)
//       {"prefix":"","text":"MQ==","from":"","revision":"0"}
//    -> {"revision":"7","next":"","looked_at":4,"keys":["L2EvMQ=="]}
//   /console/value    a key's value at a revision, as text (decoder.h)
//   /console/patch    how that revision changed it
//       {"key":"L2EvMQ==","revision":"5","secrets":"on","managed_fields":""}
//   /console/changes  a step through a range's changes (change_list.h)
//       {"prefix":"","namespace":"shop","object":"","status":"",
//        "since":"1h","until":"","now":"2026-03-01T13:00:00Z"}
//   /console/history  the last changes of a key up to a revision, the newest
//                     first; version 0: deleted
//       {"key":"L2EvMQ==","revision":"0"}
//    -> {"compacted":"1","changes":[{"revision":"5","created":"5","version":1},
//        {"revision":"4","created":"0","version":0}],"more":false}
//
// With "classify":"on", a patch and each change of a range have the fields of
// ChangedValues::Classify, and a key's history has "status_only". A range then
// folds what controllers did, unless "status" is set. The namespace "*", or an
// object without one, then selects in the whole cluster. "skip_churn" leaves
// Nodes, Pods and the like unread.
//
// `node` and `worker` outlive the routes.
std::vector<rpc::HttpRoute> KeyRoutes(node::Node* node, Loop* worker);

}  // namespace strata::console
