#include "rpc/http/access.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "extras/console/answer.h"
#include "extras/console/console.h"
#include "extras/console/report_routes.h"
#include "rpc/gateway/gateway.h"
#include "rpc/testing/member_testing.h"

// Tests which roles and origins may use each route of the console.
namespace strata::console {
namespace {

using Headers = std::vector<rpc::HttpRequest::Header>;

// A request to the console, and the call of the API that returns the same data.
struct RouteCase {
  std::string path;  // below /console
  Json body;         // null: GET
  std::string rpc;   // empty: the route is open to all
  Json rpc_body;
};

std::vector<RouteCase> RouteCases() {
  const Json none = Json::object();
  const Json key = {{"key", EncodeBase64("a1")}};
  const Json prefix = {{"prefix", EncodeBase64("a")}};
  const Json range = {{"key", EncodeBase64("a")},
                      {"range_end", EncodeBase64("b")}};
  const Json all = {{"key", "AA=="}, {"range_end", "AA=="}};
  const Json watch = {{"create_request", key}};
  const Json lease = {{"ID", "7"}, {"keys", true}};
  const Json no_lease = {{"ID", "404"}};
  const Json txn = {
      {"success",
       Json::array({{{"request_put", {{"key", EncodeBase64("a2")}}}}})}};
  const auto changes = [](Json query) {
    query["now"] = "2026-03-01T13:00:00Z";
    return query;
  };
  return {{"/keys", prefix, "/v3/kv/range", range},
          {"/keys", none, "/v3/kv/range", all},
          {"/search", prefix, "/v3/kv/range", range},
          {"/search", none, "/v3/kv/range", all},
          {"/history", key, "/v3/kv/range", key},
          {"/value", key, "/v3/kv/range", key},
          {"/patch", key, "/v3/kv/range", key},
          {"/changes", changes(prefix), "/v3/kv/range", range},
          {"/changes", changes(none), "/v3/kv/range", all},
          {"/changes", changes({{"namespace", "a"}}), "/v3/kv/range", all},
          {"/changes", changes({{"namespace", "*"}, {"classify", "on"}}),
           "/v3/kv/range", all},
          {"/members", nullptr, "/v3/cluster/member/list", none},
          {"/members", nullptr, "/v3/maintenance/status", none},
          {"/members", nullptr, "/v3/maintenance/alarm", none},
          {"/status", nullptr, "/v3/maintenance/status", none},
          {"/plots", nullptr, "/v3/maintenance/status", none},
          {"/timeline", nullptr, "/v3/cluster/member/list", none},
          // Like the list of users, these are for root.
          {"/prefixes", nullptr, "/v3/auth/user/list", none},
          {"/rules", nullptr, "/v3/auth/user/list", none},
          {"/clients", nullptr, "/v3/auth/user/list", none},
          {"/leases", nullptr, "/v3/lease/leases", none},
          {"/v3/kv/range", key, "/v3/kv/range", key},
          {"/v3/kv/txn", txn, "/v3/kv/txn", txn},
          {"/v3/watch", watch, "/v3/watch", watch},
          {"/v3/lease/timetolive", lease, "/v3/lease/timetolive", lease},
          {"/v3/lease/revoke", no_lease, "/v3/lease/revoke", no_lease},
          {"/v3/auth/authenticate",
           {{"name", "ann"}, {"password", "pw"}},
           "",
           nullptr},
          {"/session", nullptr, "", nullptr}};
}

class ConsoleAccessTest : public testing::Test {
 protected:
  ConsoleAccessTest() {
    std::vector<rpc::HttpRoute> routes = rpc::GatewayRoutes(
        {.loop = member_.worker()}, member_.services()->Methods(),
        member_.services()->Streams());
    console_ = ConsoleRoutes({.node = member_.node(),
                              .worker = member_.worker(),
                              .recorder = &recorder_,
                              .writes = true},
                             routes);
    std::ranges::copy(console_, std::back_inserter(routes));
    routes_ =
        rpc::WithAccess({.origins = {"*"}}, std::move(routes), kConsolePath);
  }

  // Returns as soon as a stream has its first message.
  rpc::TestAnswer Send(const std::string& path, const Json& body,
                       Headers headers = {},
                       const std::string& certificate = "") {
    rpc::HttpRequest request;
    request.method = body.is_null() ? "GET" : "POST";
    request.path = path;
    request.headers = std::move(headers);
    request.certificate_name = certificate;
    rpc::TestExchange exchange(routes_, std::move(request));
    if (!body.is_null()) exchange.Send(body.dump());
    exchange.EndBody();
    return exchange.Wait(/*lines=*/1);
  }

  Json Must(const std::string& path, const Json& body) {
    const rpc::TestAnswer answer = Send("/v3/" + path, body);
    EXPECT_EQ(answer.status, 200) << path << answer.body;
    return Json::parse(answer.body);
  }

  // ann may read the keys that begin with "a", one of which has a lease; bob
  // may read nothing. Returns everyone's token.
  std::map<std::string, std::string> EnableAuth() {
    Must("lease/grant", {{"ID", "7"}, {"TTL", "3600"}});
    Must("kv/put", {{"key", EncodeBase64("a1")}, {"lease", "7"}});
    std::map<std::string, std::string> tokens = {
        {"root", ""}, {"ann", ""}, {"bob", ""}};
    for (const auto& [name, token] : tokens) {
      Must("auth/user/add", {{"name", name}, {"password", "pw"}});
      Must("auth/role/add", {{"name", name}});
      Must("auth/user/grant", {{"user", name}, {"role", name}});
    }
    Must("auth/role/grant",
         {{"name", "ann"},
          {"perm",
           {{"key", EncodeBase64("a")}, {"range_end", EncodeBase64("b")}}}});
    Must("auth/enable", Json::object());
    for (auto& [name, token] : tokens) {
      token = Must("auth/authenticate", {{"name", name}, {"password", "pw"}})
                  .value("token", "");
    }
    return tokens;
  }

  static std::string Verdict(const rpc::TestAnswer& answer) {
    for (const char* const refusal :
         {"user name is empty", "invalid auth token", "permission denied"}) {
      if (answer.body.find(refusal) != std::string::npos) return refusal;
    }
    return "allowed";
  }

  rpc::TestMember member_{Level::V3_5()};
  Recorder recorder_{{.node = member_.node(), .loop = member_.worker()}};
  std::vector<rpc::HttpRoute> console_;
  std::vector<rpc::HttpRoute> routes_;
};

TEST_F(ConsoleAccessTest, EveryRouteHasACaseOrIsAFileOfThePage) {
  const std::vector<RouteCase> cases = RouteCases();
  for (const rpc::HttpRoute& route : console_) {
    const std::string path =
        route.path.substr(std::string(kConsolePath).size());
    const bool is_file = path.empty() || path.find('.') != std::string::npos;
    EXPECT_TRUE(is_file ||
                std::ranges::count(cases, path, &RouteCase::path) > 0)
        << route.path;
  }
}

TEST_F(ConsoleAccessTest, EveryRouteChecksWhatItsCallChecks) {
  std::map<std::string, std::string> tokens = EnableAuth();
  tokens["nobody"] = "";
  tokens["a forger"] = "forged.999999";
  for (const RouteCase& each : RouteCases()) {
    for (const auto& [who, token] : tokens) {
      SCOPED_TRACE(each.path + " " + each.body.dump() + " as " + who);
      const Headers headers = {{"Authorization", token}};
      const std::string expected =
          each.rpc.empty() ? "allowed"
                           : Verdict(Send(each.rpc, each.rpc_body, headers));
      // A certificate may be a proxy's, so it adds no rights over HTTP.
      for (const char* const certificate : {"", "root"}) {
        EXPECT_EQ(Verdict(Send(kConsolePath + each.path, each.body, headers,
                               certificate)),
                  expected);
      }
      if (who == "root") {
        EXPECT_EQ(expected, "allowed");
      } else if (token.empty() && !each.rpc.empty()) {
        EXPECT_NE(expected, "allowed");
      }
    }
  }
}

TEST_F(ConsoleAccessTest, ThePeerPortShowsClientsOnlyToRoot) {
  std::map<std::string, std::string> tokens = EnableAuth();
  tokens["nobody"] = "";
  const auto routes = PeerReportRoutes(member_.node(), &recorder_);
  for (const auto& [who, token] : tokens) {
    const rpc::TestAnswer answer =
        rpc::Ask(routes, "GET", "/strata/console/clients", "",
                 {{"Authorization", token}});
    EXPECT_EQ(answer.status == 200, who == "root") << who;
  }
}

TEST_F(ConsoleAccessTest, EveryRouteRefusesOtherOrigins) {
  const std::pair<Headers, bool> sites[] = {
      {{}, true},
      {{{"Origin", "http://member:2379"}}, true},
      {{{"Origin", "https://MEMBER:2379"}}, true},
      {{{"Origin", "http://proxy"}, {"X-Forwarded-Host", "proxy"}}, true},
      {{{"Origin", "http://proxy"}, {"X-Forwarded-Host", "proxy:80"}}, true},
      {{{"Origin", "http://proxy"}, {"X-Forwarded-Host", "proxy, b:1"}}, true},
      {{{"Origin", "http://proxy"}, {"X-Forwarded-Host", "proxy:443"}}, false},
      {{{"Origin", "http://proxy:81"}, {"X-Forwarded-Host", "proxy"}}, false},
      {{{"Origin", "https://proxy"}, {"Sec-Fetch-Site", "same-origin"}}, true},
      {{{"Origin", "http://member:2379"}, {"Sec-Fetch-Site", "cross-site"}},
       false},
      {{{"Origin", "http://other"}}, false},
      {{{"Origin", "http://member"}}, false},
      {{{"Origin", "http://member:23790"}}, false},
      {{{"Origin", "http://x.member:2379"}}, false},
      {{{"Origin", "member:2379"}}, false},
      {{{"Origin", "null"}}, false},
      {{{"Origin", ""}}, false}};
  for (const RouteCase& each : RouteCases()) {
    for (const auto& [site, allowed] : sites) {
      Headers headers = site;
      headers.emplace_back("Host", "member:2379");
      const rpc::TestAnswer answer =
          Send(kConsolePath + each.path, each.body, headers);
      EXPECT_EQ(answer.status != 403, allowed)
          << each.path << " " << headers.front().second;
    }
  }
}

TEST_F(ConsoleAccessTest, CorsStopsAtTheConsole) {
  const auto allowed_origin = [&](const char* method, const std::string& path) {
    return rpc::Ask(routes_, method, path, "", {{"Origin", "http://other"}})
        .Header("Access-Control-Allow-Origin");
  };
  for (const char* const method : {"GET", "OPTIONS"}) {
    for (const rpc::HttpRoute& route : console_) {
      EXPECT_EQ(allowed_origin(method, route.path), "") << route.path;
    }
    EXPECT_EQ(allowed_origin(method, "/console/unknown"), "");
    EXPECT_EQ(allowed_origin(method, "/consoles"), "*");
    EXPECT_EQ(allowed_origin(method, "/v3/kv/range"), "*");
  }
}

}  // namespace
}  // namespace strata::console
