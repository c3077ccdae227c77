#pragma once

#include <functional>
#include <vector>

#include "base/loop.h"
#include "extras/console/recorder.h"
#include "node/node.h"
#include "rpc/http/client.h"
#include "rpc/http/handler.h"
#include "rpc/peer/stats.h"

namespace strata::console {

inline constexpr char kConsolePath[] = "/console";

struct ConsoleOptions {
  // All outlive the routes.
  node::Node* node = nullptr;
  Loop* worker = nullptr;  // reads keys
  Recorder* recorder = nullptr;
  // For the other members; null: there are none.
  rpc::HttpClient* peer_client = nullptr;
  std::function<std::vector<rpc::peer::PeerStats>()> peers = nullptr;
  // The page may change keys and leases too: --console-writes.
  bool writes = false;
  // Wraps each of the console's own routes, to charge it to its caller.
  std::function<rpc::HttpRoute(rpc::HttpRoute)> meter = nullptr;
};

// The console: a page at /console, and all routes that it uses below that path.
// So a proxy that forwards only /console allows no more than the page can do.
// `served` are the routes of the JSON gateway and /metrics; some of them are
// also served, unchanged, below /console.
//
// Cross-origin requests are rejected. Pass kConsolePath to WithAccess, so that
// --cors does not apply here.
std::vector<rpc::HttpRoute> ConsoleRoutes(
    const ConsoleOptions& options, const std::vector<rpc::HttpRoute>& served);

// The route for "/", which also gets every path that has no route. It redirects
// a browser from "/" and "/console/" to the console; all else is 404.
rpc::HttpRoute RootRoute();

}  // namespace strata::console
