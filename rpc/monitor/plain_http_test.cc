#include "rpc/monitor/plain_http.h"

#include <gtest/gtest.h>

#include <future>
#include <nlohmann/json.hpp>

#include "rpc/http/access.h"
#include "rpc/http/gzip.h"
#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

class PlainHttpTest : public testing::Test {
 protected:
  void Open(Level level) {
    member_ = std::make_unique<TestMember>(level);
    http_ = std::make_unique<PlainHttp>(
        PlainHttpOptions{.node = member_->node(),
                         .loop = member_->worker(),
                         .metrics = [] { return "some_metric 1\n"; },
                         .command_line = {"--name=x"},
                         .file_descriptor_limit = 77});
    routes_ = WithAccess({}, http_->Routes());
  }

  void SetAlarm(etcdserverpb::AlarmRequest::AlarmAction action,
                etcdserverpb::AlarmType type) {
    etcdserverpb::AlarmRequest request;
    request.set_action(action);
    request.set_alarm(type);
    request.set_memberid(5);
    ASSERT_TRUE(CallUnary(member_->services()->Methods(),
                          "/etcdserverpb.Maintenance/Alarm",
                          request.SerializeAsString())
                    .ok());
  }

  TestAnswer Get(const std::string& target) {
    return Ask(routes_, "GET", target);
  }

  std::unique_ptr<TestMember> member_;
  std::unique_ptr<PlainHttp> http_;
  std::vector<HttpRoute> routes_;
};

TEST_F(PlainHttpTest, HealthAsEtcd34) {
  Open(Level::V3_4());
  const TestAnswer well = Get("/health");
  EXPECT_EQ(well.status, 200);
  EXPECT_EQ(well.body, R"({"health":"true"})");
  EXPECT_EQ(well.Header("Content-Type"), "text/plain; charset=utf-8");
  EXPECT_EQ(Get("/health?serializable=true").status, 200);

  SetAlarm(etcdserverpb::AlarmRequest::ACTIVATE, etcdserverpb::NOSPACE);
  const TestAnswer unwell = Get("/health");
  EXPECT_EQ(unwell.status, 503);
  EXPECT_EQ(unwell.body, "{\"health\":\"false\"}\n");
  EXPECT_EQ(Get("/health?exclude=CORRUPT").status, 503);
  EXPECT_EQ(Get("/health?exclude=CORRUPT&exclude=NOSPACE").status, 200);
  EXPECT_EQ(Get("/health?exclude=NO%53PACE").status, 200);

  EXPECT_EQ(Get("/livez").body, "ok\n");
  EXPECT_EQ(Get("/readyz?verbose").body,
            "[+]data_corruption ok\n[+]serializable_read ok\n"
            "[+]linearizable_read ok\nok\n");
  EXPECT_EQ(http_->counts().succeeded, 4U);
  EXPECT_EQ(http_->counts().failed, 2U);
}

TEST_F(PlainHttpTest, HealthSaysWhy) {
  Open(Level::V3_5());
  EXPECT_EQ(Get("/health").body, R"({"health":"true","reason":""})");
  SetAlarm(etcdserverpb::AlarmRequest::ACTIVATE, etcdserverpb::CORRUPT);
  EXPECT_EQ(Get("/health").body,
            "{\"health\":\"false\",\"reason\":\"ALARM CORRUPT\"}\n");
}

TEST_F(PlainHttpTest, ChecksByName) {
  Open(Level::V3_5());
  EXPECT_EQ(Get("/livez").body, "ok\n");
  EXPECT_EQ(Get("/livez?verbose").body, "[+]serializable_read ok\nok\n");
  EXPECT_EQ(Get("/readyz?verbose").body,
            "[+]data_corruption ok\n[+]serializable_read ok\n"
            "[+]linearizable_read ok\n[+]non_learner ok\nok\n");
  EXPECT_EQ(
      Get("/readyz?verbose&exclude=non_learner&exclude=data_corruption").body,
      "[+]serializable_read ok\n[+]linearizable_read ok\nok\n");
  EXPECT_EQ(Get("/readyz/linearizable_read").body, "ok\n");
  EXPECT_EQ(Get("/livez/linearizable_read").status, 404);

  SetAlarm(etcdserverpb::AlarmRequest::ACTIVATE, etcdserverpb::CORRUPT);
  const TestAnswer failed = Get("/readyz?exclude=serializable_read");
  EXPECT_EQ(failed.status, 503);
  EXPECT_TRUE(failed.body.starts_with(
      "[-]data_corruption failed: alarm activated: CORRUPT\n"))
      << failed.body;
  EXPECT_EQ(Get("/readyz/data_corruption").status, 503);

  const HealthCounts counts = http_->counts();
  EXPECT_EQ(counts.checks.at({"livez", "serializable_read"}).succeeded, 2U);
  const auto& corruption = counts.checks.at({"readyz", "data_corruption"});
  EXPECT_EQ(corruption.failed, 2U);
  EXPECT_FALSE(corruption.ok);
}

TEST_F(PlainHttpTest, AStuckMemberIsNotReadyButAlive) {
  member_ = std::make_unique<TestMember>(Level::V3_5());
  // Block the reader's loop, as a read from a hanging disk would.
  std::promise<void> resume;
  std::unique_ptr<Loop> reader = NewThreadedLoop("reader");
  reader->Post([resumed = resume.get_future().share()] { resumed.wait(); });
  http_ = std::make_unique<PlainHttp>(
      PlainHttpOptions{.node = member_->node(),
                       .loop = member_->worker(),
                       .reader = reader.get(),
                       .progress = [] { return UnavailableError("stuck"); }});
  routes_ = WithAccess({}, http_->Routes());

  const TestAnswer ready = Get("/readyz");
  EXPECT_EQ(ready.status, 503);
  EXPECT_NE(ready.body.find("[-]progress failed: stuck"), std::string::npos);
  EXPECT_EQ(Get("/health").body,
            "{\"health\":\"false\",\"reason\":\"stuck\"}\n");
  EXPECT_EQ(Get("/livez").status, 200);
  EXPECT_EQ(Get("/health?serializable=true").status, 200);
  resume.set_value();
  reader.reset();
}

TEST_F(PlainHttpTest, OtherPages) {
  Open(Level::V3_6());
  EXPECT_EQ(
      Get("/version").body,
      R"({"etcdserver":"3.6.14","etcdcluster":"3.6.0","storage":"3.6.0"})");
  EXPECT_EQ(Get("/version").Header("Content-Type"), "application/json");
  EXPECT_EQ(Get("/metrics").body, "some_metric 1\n");
  EXPECT_EQ(Get("/metrics").Header("Content-Type"),
            "text/plain; version=0.0.4; charset=utf-8");
  const auto vars = nlohmann::json::parse(Get("/debug/vars").body);
  EXPECT_EQ(vars["cmdline"][1], "--name=x");
  EXPECT_EQ(vars["file_descriptor_limit"], 77);
  EXPECT_EQ(vars["raft.status"]["raftState"], "StateLeader");
  EXPECT_EQ(Get("/").status, 404);
  for (const std::string path : {"/health", "/version", "/readyz"}) {
    const TestAnswer refused = Ask(routes_, "POST", path, "x");
    EXPECT_EQ(refused.status, 405) << path;
    EXPECT_EQ(refused.Header("Allow"), "GET");
    EXPECT_EQ(refused.body, "Method Not Allowed\n");
  }
}

TEST_F(PlainHttpTest, MetricsListenerHasNoMore) {
  Open(Level::V3_5());
  routes_ = WithAccess({}, http_->MetricsRoutes());
  EXPECT_EQ(Get("/health").status, 200);
  EXPECT_EQ(Get("/metrics").status, 200);
  EXPECT_EQ(Get("/version").status, 404);
}

TEST_F(PlainHttpTest, Access) {
  Open(Level::V3_5());
  EXPECT_EQ(Get("/version").Header("Access-Control-Allow-Origin"), "");
  routes_ = WithAccess({.origins = {"*"}}, http_->Routes());
  const TestAnswer any = Get("/version");
  EXPECT_EQ(any.Header("Access-Control-Allow-Origin"), "*");
  EXPECT_EQ(any.Header("Access-Control-Allow-Methods"),
            "POST, GET, OPTIONS, PUT, DELETE");
  EXPECT_EQ(Get("/nothing").Header("Access-Control-Allow-Origin"), "*");
  const TestAnswer options = Ask(routes_, "OPTIONS", "/version");
  EXPECT_EQ(options.status, 200);
  EXPECT_EQ(options.body, "");

  routes_ = WithAccess({.origins = {"http://a"}, .hosts = {"name", "::1"}},
                       http_->Routes());
  const auto ask = [this](const std::string& host, const std::string& origin) {
    return Ask(routes_, "GET", "/version", "",
               {{"host", host}, {"origin", origin}});
  };
  EXPECT_EQ(ask("name:2379", "http://a").Header("Access-Control-Allow-Origin"),
            "http://a");
  EXPECT_EQ(ask("name", "http://b").Header("Access-Control-Allow-Origin"), "");
  EXPECT_EQ(ask("name", "http://b").status, 403);
  EXPECT_EQ(ask("[::1]:2379", "http://a").status, 200);
  EXPECT_EQ(ask("other:2379", "http://a").status, 421);
  EXPECT_EQ(Get("/version").status, 421);
}

TEST_F(PlainHttpTest, CompressedMetrics) {
  Open(Level::V3_5());
  const TestAnswer packed =
      Ask(routes_, "GET", "/metrics", "", {{"accept-encoding", "gzip, br"}});
  EXPECT_EQ(packed.Header("Content-Encoding"), "gzip");
  EXPECT_EQ(*GzipDecompress(packed.body, 1000), "some_metric 1\n");
  EXPECT_EQ(Get("/metrics").Header("Content-Encoding"), "");
}

TEST_F(PlainHttpTest, PathsThatAreNotClean) {
  Open(Level::V3_5());
  const auto moved_to = [this](const std::string& path) {
    const TestAnswer answer = Get(path);
    return std::to_string(answer.status) + " " + answer.Header("Location");
  };
  EXPECT_EQ(moved_to("//health"), "301 /health");
  EXPECT_EQ(moved_to("/a/./..//version"), "301 /version");
  EXPECT_EQ(moved_to("/../none/../"), "301 /");
  EXPECT_EQ(moved_to("//a\r\nb: c"), "301 /a%0D%0Ab:%20c");
  EXPECT_EQ(moved_to("/health/"), "404 ");
  EXPECT_EQ(Get("//health").body,
            "<a href=\"/health\">Moved Permanently</a>.\n\n");
  EXPECT_EQ(Ask(routes_, "POST", "//health").body, "");
}

}  // namespace
}  // namespace strata::rpc
