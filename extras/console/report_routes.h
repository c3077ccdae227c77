#pragma once

#include <vector>

#include "extras/console/recorder.h"
#include "node/node.h"
#include "rpc/http/client.h"
#include "rpc/http/handler.h"

// The reports of any member's Recorder, through any member:
//
//   GET /console/status?member=8e9e05c52164694d
//   GET /console/plots?member=8e9e05c52164694d&from=17
//   GET /console/timeline?member=8e9e05c52164694d
//   GET /console/clients?member=8e9e05c52164694d
//
// The default is the member that receives the request. A request for another
// member is forwarded to its peer port, and fails with 502 if it does not
// respond within about two seconds. etcd and older versions of Strata have no
// reports: their status is {"version":"3.5.33","etcd":true}, and the rest fails
// with 501.
//
// With auth on, the clients need root, which both members check; the other
// reports need a user. All arguments outlive the routes.
namespace strata::console {

// For the client ports. `peer_client` is null if there are no other members.
std::vector<rpc::HttpRoute> ReportRoutes(node::Node* node, Recorder* recorder,
                                         rpc::HttpClient* peer_client);

// For the peer port: the same paths below /strata.
std::vector<rpc::HttpRoute> PeerReportRoutes(node::Node* node,
                                             Recorder* recorder);

}  // namespace strata::console
