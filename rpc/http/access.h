#ifndef STRATA_RPC_HTTP_ACCESS_H_
#define STRATA_RPC_HTTP_ACCESS_H_

#include <set>
#include <string>
#include <vector>

#include "rpc/http/handler.h"

namespace strata::rpc {

// Who may ask from a browser. Empty, or with "*" in it: all.
struct HttpAccess {
  // --cors: origins that are told that they may.
  std::set<std::string> origins = {};
  // --host-whitelist: the names that a client without TLS may know us by. A
  // page that has its own name lead here is refused by it.
  std::set<std::string> hosts = {};
};

// The routes of a listener, each behind the rules above: their responses carry
// the headers of CORS, OPTIONS is answered, a request for another host is
// refused with 421, and what no route has with 404. A path such as "//health"
// is sent to the one that it means. Responses for `no_cors_path` and the paths
// below it carry no CORS headers, whatever --cors says.
std::vector<HttpRoute> WithAccess(HttpAccess access,
                                  std::vector<HttpRoute> routes,
                                  const std::string& no_cors_path = "");

}  // namespace strata::rpc

#endif  // STRATA_RPC_HTTP_ACCESS_H_
