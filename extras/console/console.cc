#include "extras/console/console.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "extras/console/answer.h"
#include "extras/console/cluster_routes.h"
#include "extras/console/key_routes.h"
#include "extras/console/page.h"
#include "extras/console/prefix_route.h"
#include "extras/console/report_routes.h"
#include "extras/console/rule_route.h"
#include "node/auth/auth.h"
#include "rpc/http/access.h"
#include "rpc/http/text.h"

namespace strata::console {
namespace {

// The other routes that the page reads from.
constexpr std::string_view kReads[] = {"/metrics", "/v3/kv/range", "/v3/watch",
                                       "/v3/lease/timetolive",
                                       "/v3/auth/authenticate"};
// The routes that the page writes to. Each write states its precondition.
constexpr std::string_view kWrites[] = {"/v3/kv/txn", "/v3/lease/revoke"};

rpc::HttpRoute Refusal(std::string path, uint64_t max_body_bytes,
                       std::string_view why) {
  return rpc::WholeBodyRoute(
      std::move(path), max_body_bytes,
      [why](const rpc::HttpRequest&, const std::string&,
            const rpc::HttpReply& reply) { reply(rpc::TextError(403, why)); });
}

rpc::HttpRoute ForOwnPage(rpc::HttpRoute route) {
  const auto refusal = std::make_shared<const rpc::HttpRoute>(
      Refusal(route.path, route.max_body_bytes,
              "only the console's own page may send requests here; behind a "
              "proxy, forward Host or set X-Forwarded-Host, with the port "
              "that the browser uses"));
  route.open = [served = std::move(route.open), refusal](
                   rpc::HttpRequest request,
                   std::shared_ptr<rpc::HttpSink> sink) {
    return rpc::IsFromOtherSite(request)
               ? refusal->open(std::move(request), std::move(sink))
               : served(std::move(request), std::move(sink));
  };
  return route;
}

// The data that the page needs before any other request. Open to anyone.
rpc::HttpResponse AnswerSession(
    const ConsoleOptions& options,
    const StatusOr<node::KeptCredentials>& credentials) {
  const node::Auth* const auth = options.node->auth();
  std::string user;
  if (credentials.ok()) {
    const StatusOr<node::Caller> caller = auth->Identify(credentials->view());
    if (caller.ok()) user = caller->user;
  }
  return JsonAnswer({{"auth", auth->store().enabled()},
                     {"user", user},
                     {"writes", options.writes}});
}

// Java's HttpURLConnection also asks for HTML by default.
bool IsBrowser(const rpc::HttpRequest& request) {
  const std::string* const accepted = request.Find("Accept");
  const std::string* const agent = request.Find("User-Agent");
  return request.method == "GET" && accepted != nullptr &&
         accepted->contains("text/html") &&
         (agent == nullptr || !agent->starts_with("Java/"));
}

}  // namespace

std::vector<rpc::HttpRoute> ConsoleRoutes(
    const ConsoleOptions& options, const std::vector<rpc::HttpRoute>& served) {
  std::vector<rpc::HttpRoute> routes;
  const auto add = [&](std::string_view path, bool allowed) {
    const rpc::HttpRoute* const route = rpc::FindRoute(served, path);
    if (route == nullptr || route->path != path) return;
    rpc::HttpRoute below = *route;
    below.path = kConsolePath + std::string(path);
    if (!allowed) {
      below = Refusal(below.path, below.max_body_bytes,
                      "the console is read-only; start stratad with "
                      "--console-writes to allow changes");
    }
    routes.push_back(std::move(below));
  };
  for (const std::string_view path : kReads) add(path, true);
  for (const std::string_view path : kWrites) add(path, options.writes);
  const size_t forwarded = routes.size();  // their methods are metered
  routes.push_back(rpc::GetRoute(
      "/console/session",
      [options](const rpc::HttpRequest& request, const rpc::HttpReply& reply) {
        AwaitCredentials(
            options.node, request,
            [options,
             reply](const StatusOr<node::KeptCredentials>& credentials) {
              reply(AnswerSession(options, credentials));
            });
      }));
  std::ranges::move(KeyRoutes(options.node, options.worker),
                    std::back_inserter(routes));
  std::ranges::move(ClusterRoutes(options.node, options.worker, options.peers),
                    std::back_inserter(routes));
  std::ranges::move(
      ReportRoutes(options.node, options.recorder, options.peer_client),
      std::back_inserter(routes));
  routes.push_back(PrefixRoute(options.node));
  routes.push_back(RuleRoute(options.node, options.worker));
  for (size_t i = forwarded; options.meter && i < routes.size(); ++i) {
    routes[i] = options.meter(std::move(routes[i]));
  }
  for (rpc::HttpRoute& route : routes) route = ForOwnPage(std::move(route));
  std::ranges::move(PageRoutes(), std::back_inserter(routes));
  return routes;
}

rpc::HttpRoute RootRoute() {
  return rpc::WholeBodyRoute(
      "/", /*max_body_bytes=*/1 << 20,
      [](const rpc::HttpRequest& request, const std::string&,
         const rpc::HttpReply& reply) {
        const bool is_root = request.path == "/";
        if (!IsBrowser(request) || (!is_root && request.path != "/console/")) {
          return reply(rpc::PageNotFound());
        }
        // Relative, so that it works behind a proxy that adds a prefix.
        reply({.status = 302,
               .headers = {{"Location", is_root ? "console" : "../console"}}});
      });
}

}  // namespace strata::console
