#pragma once

#include <set>
#include <string>
#include <vector>

#include "rpc/http/handler.h"

namespace strata::rpc {

// Restricts requests from browsers. A set with "*" allows all.
struct HttpAccess {
  // --cors: the other sites whose pages may send requests.
  std::set<std::string> origins = {};
  // --host-whitelist: the host names that a client without TLS may use. This
  // defeats DNS rebinding. If it is empty, the only clients that are refused
  // are browsers on this machine that use a name which any site could own.
  std::set<std::string> hosts = {};
};

// Whether a browser has sent the request for a page of another site.
bool IsFromOtherSite(const HttpRequest& request);

// Wraps a listener's routes in the rules above. A page of an allowed origin
// gets CORS headers, and one of another site 403. OPTIONS is handled, a request
// for another host gets 421, and an unknown path 404. A path such as "//health"
// is redirected to its clean form. `no_cors_path` and the paths below it get no
// CORS headers, regardless of --cors, and must refuse other sites themselves.
std::vector<HttpRoute> WithAccess(HttpAccess access,
                                  std::vector<HttpRoute> routes,
                                  const std::string& no_cors_path = "");

// For a port that serves no page: a request with an Origin header gets 403.
std::vector<HttpRoute> WithoutPages(std::vector<HttpRoute> routes);

}  // namespace strata::rpc
