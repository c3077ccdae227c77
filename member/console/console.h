#ifndef STRATA_MEMBER_CONSOLE_CONSOLE_H_
#define STRATA_MEMBER_CONSOLE_CONSOLE_H_

#include <functional>
#include <vector>

#include "base/loop.h"
#include "member/console/recorder.h"
#include "rpc/http/client.h"
#include "rpc/http/handler.h"
#include "rpc/peer/stats.h"
#include "server/node/node.h"

namespace strata::console {

inline constexpr char kConsolePath[] = "/console";

struct ConsoleOptions {
  // All outlive the routes.
  server::Node* node = nullptr;
  Loop* worker = nullptr;  // reads keys
  Recorder* recorder = nullptr;
  // For the other members; null: there are none.
  rpc::HttpClient* peer_client = nullptr;
  std::function<std::vector<rpc::peer::PeerStats>()> peers = nullptr;
  // The page may change keys and leases too: --console-writes.
  bool writes = false;
};

// The console: a page at /console, and below it all that the page asks. So a
// proxy that lets nothing but /console through lets nobody do more than the
// page can. `served` are the routes of the JSON gateway and /metrics, some of
// which are served below /console too, as they are.
//
// Requests that a page of another origin makes are refused. Pass kConsolePath
// to WithAccess, so that --cors does not apply here.
std::vector<rpc::HttpRoute> ConsoleRoutes(
    const ConsoleOptions& options, const std::vector<rpc::HttpRoute>& served);

// The route for "/", which also gets every path that has no route. It redirects
// a browser from "/" and "/console/" to the console; all else is 404.
rpc::HttpRoute RootRoute();

}  // namespace strata::console

#endif  // STRATA_MEMBER_CONSOLE_CONSOLE_H_
