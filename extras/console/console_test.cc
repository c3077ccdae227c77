#include "extras/console/console.h"

#include <gtest/gtest.h>

#include <future>
#include <string>
#include <vector>

#include "base/base64.h"
#include "extras/console/answer.h"
#include "extras/console/key_level.h"
#include "extras/console/key_search.h"
#include "extras/console/report_routes.h"
#include "node/limits/load/budget.h"
#include "rpc/gateway/gateway.h"
#include "rpc/testing/member_testing.h"

namespace strata::console {
namespace {

class ConsoleTest : public testing::Test {
 protected:
  void Open(bool writes) {
    gateway_ = rpc::GatewayRoutes({.loop = member_.worker()},
                                  member_.services()->Methods(),
                                  member_.services()->Streams());
    routes_ = ConsoleRoutes({.node = member_.node(),
                             .worker = member_.worker(),
                             .recorder = &recorder_,
                             .writes = writes},
                            gateway_);
  }

  // Through the member's own API.
  rpc::TestAnswer Call(const std::string& path, const Json& body) {
    return rpc::Ask(gateway_, "POST", path, body.dump());
  }
  void Put(const std::string& key, const std::string& value = "") {
    const rpc::TestAnswer done =
        Call("/v3/kv/put",
             {{"key", EncodeBase64(key)}, {"value", EncodeBase64(value)}});
    ASSERT_EQ(done.status, 200) << done.body;
  }
  void Delete(const std::string& key) {
    ASSERT_EQ(Call("/v3/kv/deleterange", {{"key", EncodeBase64(key)}}).status,
              200);
  }

  Json Post(const std::string& path, const Json& body) {
    const rpc::TestAnswer answer = rpc::Ask(routes_, "POST", path, body.dump());
    EXPECT_EQ(answer.status, 200) << answer.body;
    return Json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  }

  const engine::Store& store() { return *member_.node()->store(); }

  // "a/(2) b >c" of a level whose next page begins at "c".
  std::string Level(const KeyLevelRequest& request) {
    const StatusOr<KeyLevel> level = ReadKeyLevel(store(), request);
    if (!level.ok()) return level.status().ToString();
    std::string text;
    for (const KeyLevel::Entry& entry : level->entries) {
      text += entry.key;
      if (entry.is_folder) text += "(" + std::to_string(entry.keys_now) + ")";
      text += " ";
    }
    return text + ">" + level->next;
  }

  rpc::TestMember member_{Level::V3_5()};
  Recorder recorder_{{.node = member_.node(), .loop = member_.worker()}};
  std::vector<rpc::HttpRoute> gateway_;
  std::vector<rpc::HttpRoute> routes_;
};

TEST_F(ConsoleTest, LevelsAreCutAtSlashes) {
  Open(false);
  EXPECT_EQ(Level({}), ">");
  for (const char* key : {"/r/a/1", "/r/a/2", "/r/b", "/r/c/", "x", "x/", "x/y",
                          "x//z", "x0", "\xff\xff/1"}) {
    Put(key);
  }
  EXPECT_EQ(Level({}), "/r/(4) x x/(3) x0 \xff\xff/(1) >");
  EXPECT_EQ(Level({.prefix = "/r/"}), "/r/a/(2) /r/b /r/c/(1) >");
  EXPECT_EQ(Level({.prefix = "x/"}), "x/ x//z x/y >");
  EXPECT_EQ(Level({.prefix = "\xff"}), "\xff\xff/(1) >");
}

TEST_F(ConsoleTest, LevelsComeInPagesOfOneRevision) {
  Open(false);
  for (int i = 100; i < 400; ++i) {
    Put("a/" + std::to_string(i));
    if (i % 100 == 0) Put("k" + std::to_string(i) + "/x");
  }
  const Revision then = member_.node()->store()->revision();
  Put("a/0");
  Delete("k200/x");
  KeyLevelRequest request = {.revision = then, .max_entries = 2};
  // The counts are those of the current revision.
  EXPECT_EQ(Level(request), "a/(301) k100/(1) >k200/x");
  request.from = "k200/x";
  EXPECT_EQ(Level(request), "k200/(0) k300/(1) >");
  request = {.prefix = "a/", .revision = then, .max_entries = 1000};
  EXPECT_EQ(ReadKeyLevel(store(), request)->entries.size(), 300u);
  request.revision = then + 100;
  EXPECT_NE(Level(request).find("future revision"), std::string::npos);
}

TEST_F(ConsoleTest, ASearchGoesOnWhereItStopped) {
  Open(false);
  for (int i = 100; i < 200; ++i) Put("k" + std::to_string(i));
  KeySearchRequest request = {
      .prefix = "k", .text = "5", .max_found = 3, .max_looked_at = 30};
  std::vector<std::string> found;
  std::vector<uint64_t> steps;
  do {
    const StatusOr<KeySearch> step = SearchKeys(store(), request);
    ASSERT_TRUE(step.ok());
    found.insert(found.end(), step->found.begin(), step->found.end());
    steps.push_back(step->looked_at);
    request.from = step->next;
  } while (!request.from.empty());
  EXPECT_EQ(found.size(), 19u);
  EXPECT_EQ(found.front(), "k105");
  EXPECT_EQ(steps.front(), 26u);  // the third is k125
  for (const uint64_t step : steps) EXPECT_LE(step, 30u);
  // The prefix itself is not searched.
  request = {.prefix = "k1", .text = "k"};
  EXPECT_TRUE(SearchKeys(store(), request)->found.empty());
}

TEST_F(ConsoleTest, HistoryHasDeletions) {
  Open(false);
  Put("k", "1");
  Put("k", "2");
  Delete("k");
  Put("k", "3");
  const Json asked = {{"key", EncodeBase64("k")}, {"revision", "0"}};
  Json history = Post("/console/history", asked);
  for (Json& change : history["changes"]) EXPECT_EQ(change.erase("time"), 1u);
  EXPECT_EQ(history["changes"].dump(),
            R"([{"revision":"5","created":"5","version":1},)"
            R"({"revision":"4","created":"0","version":0},)"
            R"({"revision":"3","created":"2","version":2},)"
            R"({"revision":"2","created":"2","version":1}])");
  EXPECT_EQ(history["more"], false);
  ASSERT_EQ(Call("/v3/kv/compaction", {{"revision", "3"}}).status, 200);
  EXPECT_EQ(Post("/console/history", asked)["compacted"], "3");
  for (int i = 0; i < 60; ++i) Put("k");
  const Json many = Post("/console/history", asked);
  EXPECT_EQ(many["changes"].size(), 50u);
  EXPECT_EQ(many["more"], true);
}

TEST_F(ConsoleTest, ADeeplyNestedRequestDoesNotOverflowTheStack) {
  Open(false);
  const std::string nested =
      std::string(500'000, '[') + std::string(500'000, ']');
  const std::string body = R"({"a":)" + nested + R"(,"b":1,"c":2})";
  EXPECT_EQ(rpc::Ask(routes_, "POST", "/console/keys", body).status, 200);
}

TEST_F(ConsoleTest, OddQuestionsAreRefused) {
  Open(false);
  for (const char* path :
       {"/console/keys", "/console/search", "/console/history"}) {
    for (const char* body : {"", "[]", "{", R"({"revision":"x"})",
                             R"({"prefix":"?","text":"?","key":"?"})",
                             R"({"revision":"99","key":"YQ=="})"}) {
      const rpc::TestAnswer answer = rpc::Ask(routes_, "POST", path, body);
      const bool ahead = std::string(body).find("99") != std::string::npos &&
                         std::string(path) == "/console/history";
      EXPECT_EQ(answer.status, ahead ? 200 : 400) << path << " " << body;
    }
  }
}

TEST_F(ConsoleTest, ChangesNothingUnlessItMay) {
  const std::string grant = R"({"compare":[],"success":[]})";
  Open(/*writes=*/false);
  const rpc::TestAnswer refused =
      rpc::Ask(routes_, "POST", "/console/v3/kv/txn", grant);
  EXPECT_EQ(refused.status, 403);
  EXPECT_NE(refused.body.find("--console-writes"), std::string::npos);
  EXPECT_EQ(rpc::Ask(routes_, "POST", "/console/v3/lease/revoke", "{}").status,
            403);
  for (const rpc::HttpRoute& route : routes_) {
    EXPECT_EQ(route.path.find("kv/put"), std::string::npos);
    EXPECT_EQ(route.path.find("delete"), std::string::npos);
  }
  Open(/*writes=*/true);
  EXPECT_EQ(rpc::Ask(routes_, "POST", "/console/v3/kv/txn", grant).status, 200);
}

TEST_F(ConsoleTest, OtherSitesPagesMayNotAsk) {
  Open(true);
  for (const auto& [site, status] : {std::pair{"same-origin", 200},
                                     {"none", 200},
                                     {"same-site", 403},
                                     {"cross-site", 403}}) {
    EXPECT_EQ(rpc::Ask(routes_, "GET", "/console/session", "",
                       {{"Sec-Fetch-Site", site}})
                  .status,
              status)
        << site;
  }
}

TEST_F(ConsoleTest, ThePageRunsNothingOfOthers) {
  Open(false);
  const rpc::TestAnswer page = rpc::Ask(routes_, "GET", "/console");
  EXPECT_EQ(page.status, 200);
  EXPECT_EQ(page.Header("Content-Type"), "text/html; charset=utf-8");
  const std::string policy = page.Header("Content-Security-Policy");
  EXPECT_NE(policy.find("default-src 'none'"), std::string::npos);
  EXPECT_EQ(policy.find("unsafe"), std::string::npos);
  EXPECT_EQ(page.body.find("http:"), std::string::npos);
  EXPECT_EQ(page.body.find("https:"), std::string::npos);
  EXPECT_EQ(rpc::Ask(routes_, "POST", "/console").status, 405);
  EXPECT_EQ(rpc::Ask(routes_, "GET", "/console", "",
                     {{"If-None-Match", page.Header("ETag")}})
                .status,
            304);
  EXPECT_EQ(rpc::Ask(routes_, "GET", "/console/main.js").Header("Content-Type"),
            "text/javascript; charset=utf-8");
}

TEST_F(ConsoleTest, TellsOfMembersAndLeases) {
  Open(false);
  const Json cluster =
      Json::parse(rpc::Ask(routes_, "GET", "/console/members").body);
  EXPECT_EQ(cluster["members"].size(), 1u);
  EXPECT_EQ(cluster["members"][0]["id"], cluster["self"]);
  EXPECT_EQ(cluster["members"][0]["reached"], true);
  EXPECT_EQ(cluster["leader"], cluster["self"]);
  EXPECT_EQ(cluster["alarms"].size(), 0u);
  ASSERT_EQ(Call("/v3/lease/grant", {{"ID", "77"}, {"TTL", "600"}}).status,
            200);
  ASSERT_EQ(
      Call("/v3/kv/put", {{"key", EncodeBase64("k")}, {"lease", "77"}}).status,
      200);
  const Json leases =
      Json::parse(rpc::Ask(routes_, "GET", "/console/leases").body);
  EXPECT_EQ(leases["total"], 1);
  EXPECT_EQ(leases["leases"][0]["id"], "77");
  EXPECT_EQ(leases["leases"][0]["ttl"], 600);
  EXPECT_EQ(leases["leases"][0]["keys"], 1);
  EXPECT_GT(leases["leases"][0]["left"], 500);
}

TEST_F(ConsoleTest, ReportsAreForOneMemberAndEndWithTheRecorder) {
  Open(false);
  const auto get = [&](const std::string& target) {
    return rpc::Ask(routes_, "GET", "/console/" + target).status;
  };
  EXPECT_EQ(get("status?member=" + IdText(member_.node()->member_id())), 200);
  EXPECT_EQ(get("status?member=7"), 404);
  EXPECT_EQ(get("status?member=http://other"), 400);
  EXPECT_EQ(get("plots?from=-1"), 400);
  EXPECT_EQ(rpc::Ask(PeerReportRoutes(member_.node(), &recorder_), "GET",
                     "/strata/console/status?member=7")
                .status,
            410);
  recorder_.Stop();
  EXPECT_EQ(get("status"), 503);
}

TEST_F(ConsoleTest, OnlyABrowserIsRedirected) {
  const auto location = [](const char* method, const char* path,
                           const char* accept, const char* agent = "") {
    const rpc::TestAnswer answer =
        rpc::Ask({RootRoute()}, method, path, "",
                 {{"Accept", accept}, {"User-Agent", agent}});
    return answer.status == 302 ? answer.Header("Location") : answer.body;
  };
  const std::string not_found = "404 page not found\n";
  EXPECT_EQ(location("GET", "/", "text/html,*/*;q=0.8"), "console");
  EXPECT_EQ(location("GET", "/console/", "text/html"), "../console");
  EXPECT_EQ(location("GET", "/", "*/*"), not_found);
  EXPECT_EQ(location("GET", "/", "text/html, image/gif", "Java/17"), not_found);
  EXPECT_EQ(location("POST", "/", "text/html"), not_found);
  EXPECT_EQ(location("GET", "/other", "text/html"), not_found);
}

class ConsoleBudgetTest : public ConsoleTest {
 protected:
  // Writes two versions of a Secret with a list, at revisions 2 and 3.
  void Edit(int elements) {
    Open(false);
    std::string list = "{}";
    for (int i = 0; i < elements; ++i) list += ",{}";
    for (const std::string type : {"old", "new"}) {
      Put(key_, R"({"apiVersion":"v1","kind":"Secret","metadata":{},"type":")" +
                    type + R"(","list":[)" + list + "]}");
    }
  }
  rpc::TestAnswer Send(const std::string& path, const std::string& body) {
    rpc::HttpRequest request;
    request.method = "POST";
    request.path = path;
    request.account = account_;
    rpc::TestExchange exchange(routes_, std::move(request));
    exchange.Send(body);
    exchange.EndBody();
    return exchange.Wait();
  }
  Json Show(const std::string& page, const std::string& secrets = "") {
    const Json body = {{"key", EncodeBase64(key_)},
                       {"revision", "3"},
                       {"classify", "on"},
                       {"secrets", secrets},
                       {"now", "2026-03-01T13:00:00Z"}};
    return nlohmann::json::parse(Send("/console/" + page, body.dump()).body);
  }
  static bool Has(const Json& text, const std::string& part) {
    return text.dump().find(part) != std::string::npos;
  }

  const std::string key_ = "/registry/secrets/shop/login";
  const std::shared_ptr<node::Budget> budget_ =
      std::make_shared<node::Budget>(4 << 20);
  std::shared_ptr<node::ConnectionBudget> account_ =
      std::make_shared<node::ConnectionBudget>(budget_);
};

TEST_F(ConsoleBudgetTest, ACostlyValueIsShownWithoutDecodingIt) {
  Edit(20'000);
  for (const Json& change :
       {Show("patch"), Show("changes").at("changes").at(0)}) {
    EXPECT_TRUE(Has(change.at("patch"), "--grpc-memory-bytes")) << change;
    EXPECT_EQ(change.at("undo"), "");
  }
  EXPECT_TRUE(Has(Show("value").at("text"), "may be a Secret"));
  EXPECT_EQ(Show("value", /*secrets=*/"on"), Json::object());
  EXPECT_EQ(Show("history").at("changes").size(), 2U);
  EXPECT_EQ(budget_->used(), 0U);

  account_ = std::make_shared<node::ConnectionBudget>(
      std::make_shared<node::Budget>(256 << 20));
  EXPECT_TRUE(Has(Show("patch").at("patch"), "+type: new"));
  EXPECT_EQ(Show("patch").at("undo"), "revert");
}

TEST_F(ConsoleBudgetTest, AnOrdinaryValueIsShownEvenIfTheBudgetIsExhausted) {
  Edit(20);
  node::CallBudget others(account_);
  others.Settle(2 * budget_->limit());
  EXPECT_TRUE(Has(Show("patch").at("patch"), "+type: new"));
  EXPECT_TRUE(Has(Show("value").at("text"), "type: new"));
}

TEST_F(ConsoleBudgetTest, ACostlyRequestIsRefused) {
  Open(false);
  EXPECT_EQ(Send("/console/keys", std::string(100'000, '[')).status, 429);
}

}  // namespace
}  // namespace strata::console
