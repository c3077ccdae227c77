#ifndef STRATA_RPC_HTTP_ACCESS_H_
#define STRATA_RPC_HTTP_ACCESS_H_

#include <set>
#include <string>
#include <vector>

#include "rpc/http/handler.h"

namespace strata::rpc {

// Restricts requests from browsers. An empty set, or one with "*", allows all.
struct HttpAccess {
  // --cors: the allowed origins.
  std::set<std::string> origins = {};
  // --host-whitelist: the host names that a client without TLS may use. This
  // defeats DNS rebinding.
  std::set<std::string> hosts = {};
};

// Wraps a listener's routes in the rules above. Responses get CORS headers,
// OPTIONS is handled, a request for another host gets 421, and an unknown path
// 404. A path such as "//health" is redirected to its clean form. Responses for
// `no_cors_path` and the paths below it have no CORS headers, regardless of
// --cors.
std::vector<HttpRoute> WithAccess(HttpAccess access,
                                  std::vector<HttpRoute> routes,
                                  const std::string& no_cors_path = "");

}  // namespace strata::rpc

#endif  // STRATA_RPC_HTTP_ACCESS_H_
