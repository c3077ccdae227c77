#include "rpc/gateway/gateway.h"

#include <gtest/gtest.h>

#include <memory>
#include <mutex>
#include <string>

#include "node/limits/load/budget.h"
#include "rpc/api/method_table.h"
#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

// The expected responses are those of etcd 3.4.23, without the header's IDs.
class GatewayTest : public testing::Test {
 protected:
  void SetUp() override { Open(Level::V3_4()); }
  void Open(Level level, uint32_t max_concurrent_streams = UINT32_MAX,
            Admission admit = nullptr) {
    member_.reset();
    member_ = std::make_unique<TestMember>(level);
    routes_ = GatewayRoutes({.level = level,
                             .loop = member_->worker(),
                             .max_request_bytes = 4096,
                             .max_concurrent_streams = max_concurrent_streams,
                             .admit = std::move(admit),
                             .leader_streams = &leader_streams_},
                            member_->services()->Methods(),
                            member_->services()->Streams());
  }

  // "200 {...}", ids left out.
  std::string Post(const std::string& path, const std::string& body,
                   std::vector<HttpRequest::Header> headers = {}) {
    const TestAnswer answer =
        Ask(routes_, "POST", path, body, std::move(headers));
    return std::to_string(answer.status) + " " + WithoutIds(answer.body);
  }

  std::string WithoutIds(std::string body) {
    const node::Node* const node = member_->node();
    const std::string ids = R"("cluster_id":")" +
                            std::to_string(node->cluster_id().value()) +
                            R"(","member_id":")" +
                            std::to_string(node->member_id().value()) + R"(",)";
    const std::string term = R"(,"raft_term":")" +
                             std::to_string(node->replication().term.value()) +
                             "\"";
    for (const std::string& varying : {ids, term}) {
      for (size_t at = body.find(varying); at != std::string::npos;
           at = body.find(varying)) {
        body.erase(at, varying.size());
      }
    }
    return body;
  }

  static std::string Error(int status, int code, const std::string& message) {
    return std::to_string(status) + R"( {"error":")" + message +
           R"(","message":")" + message + R"(","code":)" +
           std::to_string(code) + "}";
  }

  std::unique_ptr<TestExchange> Begin(
      const std::string& path, std::vector<HttpRequest::Header> headers = {}) {
    HttpRequest request;
    request.headers = std::move(headers);
    request.method = "POST";
    request.path = path;
    return std::make_unique<TestExchange>(routes_, std::move(request));
  }

  LeaderStreams leader_streams_;
  std::unique_ptr<TestMember> member_;
  std::vector<HttpRoute> routes_;
};

TEST_F(GatewayTest, PutAndRange) {
  EXPECT_EQ(Post("/v3/kv/put", R"({"key":"Zm9v","value":"YmFy"})"),
            R"(200 {"header":{"revision":"2"}})");
  const std::string found =
      R"(200 {"header":{"revision":"2"},"kvs":[{"key":"Zm9v",)"
      R"("create_revision":"2","mod_revision":"2","version":"1",)"
      R"("value":"YmFy"}],"count":"1"})";
  for (const std::string request :
       {R"({"key":"Zm9v"})", R"({"key":"Zm9v","nope":{"x":[1,{}]}})",
        R"({"key":"Zm9v","sort_order":"DESCEND","limit":"5"})",
        R"({"key":"Zm9v","sortOrder":1,"limit":5,"revision":null})",
        R"( {"key":"Zm9v"} what follows)", R"({"key":"bm8=","key":"Zm9v"})"}) {
    EXPECT_EQ(Post("/v3/kv/range", request), found) << request;
  }
  EXPECT_EQ(Post("/v3beta/kv/range", R"({"key":"Zm9v"})"), found);
  const TestAnswer answer =
      Ask(routes_, "POST", "/v3/kv/range", R"({"key":"Zm9v"})");
  EXPECT_EQ(answer.Header("Content-Type"), "application/json");
  EXPECT_EQ(answer.Header("Grpc-Metadata-Content-Type"), "application/grpc");
}

TEST_F(GatewayTest, Transaction) {
  Post("/v3/kv/put", R"({"key":"Zm9v","value":"YmFy"})");
  EXPECT_EQ(
      Post("/v3/kv/txn",
           R"({"compare":[{"target":"VALUE","key":"Zm9v","value":"YmFy"}],)"
           R"("success":[{"request_put":{"key":"Zm9v","value":"YmF6"}},)"
           R"({"requestRange":{"key":"Zm9v"}}]})"),
      R"(200 {"header":{"revision":"3"},"succeeded":true,"responses":[)"
      R"({"response_put":{"header":{"revision":"3"}}},{"response_range":)"
      R"({"header":{"revision":"3"},"kvs":[{"key":"Zm9v",)"
      R"("create_revision":"2","mod_revision":"3","version":"2",)"
      R"("value":"YmF6"}],"count":"1"}}]})");
}

TEST_F(GatewayTest, ADeepTransactionIsAnsweredOrNotApplied) {
  const auto revision = [&] { return member_->node()->store()->revision(); };
  for (const std::string innermost :
       {"{}", R"({"success":[{"request_range":{"key":"Zm9v"}}]})"}) {
    std::string txn = innermost;
    for (int depth = 2; depth <= 35; ++depth) {
      const Revision before = revision();
      const std::string answer =
          Post("/v3/kv/txn", R"({"success":[{"request_put":{"key":"Zm9v"}},)"
                             R"({"request_txn":)" +
                                 txn + "}]}");
      const bool applied = revision() > before;
      EXPECT_TRUE(applied || depth > 31) << answer;
      EXPECT_EQ(answer.substr(0, 3), applied ? "200" : "400") << depth;
      txn = R"({"success":[{"request_txn":)" + txn + "}]}";
    }
  }
}

// Errors have Go's text.
TEST_F(GatewayTest, BadRequests) {
  const std::string unmarshal = "json: cannot unmarshal ";
  const std::string into = " into Go value of type ";
  const std::pair<const char*, std::string> cases[] = {
      {"", "etcdserver: key is not provided"},
      {"   ", "etcdserver: key is not provided"},
      {"null", "etcdserver: key is not provided"},
      {"{", "unexpected EOF"},
      {"nul", "unexpected EOF"},
      {R"({"key":"Zm9v)", "unexpected EOF"},
      {"x", "invalid character 'x' looking for beginning of value"},
      {"{\"key\":\"\t\"}", "invalid character '\\\\t' in string literal"},
      {"{'key':1}",
       "invalid character '\\\\'' looking for beginning of object key string"},
      {"{\"key\":1,}",
       "invalid character '}' looking for beginning of object key string"},
      {"{\"key\" 1}", "invalid character '1' after object key"},
      {"{\"limit\":1 2}", "invalid character '2' after object key:value pair"},
      {"{\"limit\":truw}",
       "invalid character 'w' in literal true (expecting 'e')"},
      {R"({"key":"!!"})", "illegal base64 data at input byte 0"},
      {R"({"key":"Zm8"})", "illegal base64 data at input byte 0"},
      {R"({"key":"Zm9vZm8"})", "illegal base64 data at input byte 4"},
      {R"({"key":"Zm9=Zm9v"})", "illegal base64 data at input byte 4"},
      {"[]", unmarshal + "array" + into + "map[string]json.RawMessage"},
      {"5", unmarshal + "number" + into + "map[string]json.RawMessage"},
      {R"("x")", unmarshal + "string" + into + "map[string]json.RawMessage"},
      {R"({"key":7})", unmarshal + "number" + into + "[]uint8"},
      {R"({"limit":1.5})", unmarshal + "number 1.5" + into + "int64"},
      {R"({"limit":1e0})", unmarshal + "number 1e0" + into + "int64"},
      {R"({"limit":99999999999999999999})",
       unmarshal + "number 99999999999999999999" + into + "int64"},
      {R"({"limit":"x"})",
       "invalid character 'x' looking for beginning of value"},
      {R"({"limit":true})", unmarshal + "bool" + into + "int64"},
      {R"({"serializable":1})", unmarshal + "number" + into + "bool"},
      {R"({"serializable":"true"})", unmarshal + "string" + into + "bool"},
  };
  for (const auto& [request, message] : cases) {
    EXPECT_EQ(Post("/v3/kv/range", request), Error(400, 3, message)) << request;
  }
  EXPECT_EQ(Post("/v3/kv/txn", R"({"compare":{}})"),
            Error(400, 3, unmarshal + "object" + into + "[]json.RawMessage"));
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v","sort_order":"NOPE"})"),
            Error(400, 3,
                  R"(unknown value \"NOPE\" for enum )"
                  "etcdserverpb.RangeRequest_SortOrder"));
  EXPECT_EQ(Post("/v3/kv/put", std::string(10000, '[')).substr(0, 4), "400 ");
}

TEST_F(GatewayTest, NumbersAsProtoJsonTakesThem) {
  Open(Level::V3_6());
  for (const char* limit : {"1e3", "10.0", "20e-1", "0e-2147483647",
                            "0e99999999999", "0.0", "\"7\""}) {
    EXPECT_EQ(Post("/v3/kv/range",
                   std::string(R"({"key":"Zm9v","limit":)") + limit + "}")
                  .substr(0, 3),
              "200")
        << limit;
  }
  for (const char* limit : {"1e-1", "1.5", "1e99", "1e99999999999",
                            "1e-99999999999", "10e-2147483648"}) {
    EXPECT_EQ(Post("/v3/kv/range",
                   std::string(R"({"key":"Zm9v","limit":)") + limit + "}")
                  .substr(0, 3),
              "400")
        << limit;
  }
}

// In etcd, the gateway's calls are streams of one client connection.
TEST_F(GatewayTest, CallsBeyondTheStreamsWait) {
  Open(Level::V3_4(), /*max_concurrent_streams=*/1);
  auto watch = Begin("/v3/watch");
  watch->Send(R"({"create_request":{"key":"Zm9v"}})");
  watch->Wait(1);
  const std::string late = Error(504, 4, "context deadline exceeded");
  const std::vector<HttpRequest::Header> soon = {{"Grpc-Timeout", "50m"}};
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v"})", soon), late);
  EXPECT_EQ(Post("/v3/lock/lock", R"({"name":"Zm9v"})", soon), late);
  const auto waits = Begin("/v3/kv/range");
  waits->Send(R"({"key":"Zm9v"})");
  waits->EndBody();
  // A waiting call is dropped if its client disconnects.
  auto gone = Begin("/v3/kv/put");
  gone->Send(R"({"key":"Z29uZQ=="})");
  gone->EndBody();
  gone.reset();
  watch.reset();
  EXPECT_EQ(waits->Wait().status, 200);
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Z29uZQ=="})").find("kvs"),
            std::string::npos);
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v"})").substr(0, 3), "200");
}

TEST_F(GatewayTest, MetadataIsPassedOn) {
  Open(Level::V3_4(), UINT32_MAX, [](const CallMetadata& call) {
    if (!call.asks_for_leader) return Status::Ok();
    return UnavailableError(std::string(call.client_version) +
                            (call.is_stream ? " stream" : " unary"));
  });
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v"})").substr(0, 3), "200");
  const std::vector<HttpRequest::Header> headers = {
      {"grpc-metadata-hasleader", "true"},
      {"Grpc-Metadata-Client-Api-Version", "3.4"}};
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v"})", headers),
            Error(503, 14, "3.4 unary"));
  EXPECT_EQ(Post("/v3/lock/lock", R"({"name":"Zm9v"})", headers),
            Error(503, 14, "3.4 stream"));
}

TEST_F(GatewayTest, StreamsThatAskForALeaderEndWithIt) {
  const std::string request = R"({"create_request":{"key":"Zm9v"}})";
  auto asks = Begin("/v3/watch", {{"Grpc-Metadata-Hasleader", "true"}});
  auto does_not = Begin("/v3/watch");
  asks->Send(request);
  does_not->Send(request);
  asks->Wait(1);
  does_not->Wait(1);
  leader_streams_.Finish(UnavailableError("etcdserver: no leader"));
  EXPECT_NE(asks->Wait().body.find("etcdserver: no leader"), std::string::npos);
  Post("/v3/kv/put", R"({"key":"Zm9v"})");
  EXPECT_NE(does_not->Wait(2).body.find("events"), std::string::npos);
}

TEST_F(GatewayTest, Errors) {
  EXPECT_EQ(Post("/v3/kv/range", R"({"key":"Zm9v","revision":"99"})"),
            Error(400, 11,
                  "etcdserver: mvcc: required revision is a future revision"));
  EXPECT_EQ(Post("/v3/lease/revoke", R"({"ID":"123"})"),
            Error(404, 5, "etcdserver: requested lease not found"));
  Post("/v3/lease/grant", R"({"TTL":"100","ID":"7"})");
  const std::string exists = "etcdserver: lease already exists";
  EXPECT_EQ(Post("/v3/lease/grant", R"({"TTL":"100","ID":"7"})"),
            Error(400, 9, exists));
  const std::string large(800000, 'A');
  EXPECT_EQ(Post("/v3/kv/put", R"({"key":"Zm9v","value":")" + large + "\"}"),
            Error(429, 8,
                  "grpc: received message larger than max (600009 vs. "
                  "528384)"));

  Open(Level::V3_6());
  EXPECT_EQ(Post("/v3/lease/revoke", R"({"ID":"8"})"),
            R"(404 {"code":5,"message":"etcdserver: requested lease not )"
            R"(found"})");
}

TEST_F(GatewayTest, Places) {
  EXPECT_EQ(Post("/v3/nothing", "{}"), "404 Not Found\n");
  EXPECT_EQ(Ask(routes_, "GET", "/v3/kv/range").body, "Method Not Allowed\n");
  EXPECT_EQ(Ask(routes_, "GET", "/v3beta/watch").status, 405);
  EXPECT_EQ(Post("/v3/maintenance/hashkv", "{}"), "404 Not Found\n");
  EXPECT_EQ(Post("/v3/kv/lease/leases", "{}"),
            R"(200 {"header":{"revision":"1"}})");
  for (const UnaryMethod& method : member_->services()->Methods()) {
    if (method.path.starts_with("/grpc.health")) continue;
    const auto& paths = DescribeMethod(method.path).routes;
    for (const std::string_view path : paths) {
      if (path.empty() || path.ends_with("/hashkv")) continue;
      EXPECT_EQ(FindRoute(routes_, path)->path, path);
    }
    EXPECT_FALSE(paths[0].empty()) << method.path;
  }
  Open(Level::V3_6());
  EXPECT_EQ(Post("/v3/nothing", "{}"),
            R"(404 {"code":5,"message":"Not Found"})");
  EXPECT_EQ(FindRoute(routes_, "/v3/maintenance/hashkv")->path,
            "/v3/maintenance/hashkv");
}

TEST_F(GatewayTest, WatchWithManyRequests) {
  const auto watch = Begin("/v3/watch");
  watch->Send(R"({"create_request":{"key":"Zm9v","start_rev)");
  EXPECT_TRUE(watch->Send(R"(ision":"1"}}{"create_request":{"key":"Zm8="}}x)"));
  EXPECT_EQ(WithoutIds(watch->Wait(2).body),
            "{\"result\":{\"header\":{\"revision\":\"1\"},\"created\":true}}\n"
            "{\"result\":{\"header\":{\"revision\":\"1\"},\"watch_id\":\"1\","
            "\"created\":true}}\n");
  // A malformed request ends the client's half of the stream, but not the
  // responses.
  watch->Send(" ");
  watch->EndBody();
  Post("/v3/kv/put", R"({"key":"Zm9v","value":"YmFy"})");
  const TestAnswer answer = watch->Wait(3);
  EXPECT_EQ(answer.status, 200);
  EXPECT_EQ(answer.Header("Content-Type"), "application/json");
  EXPECT_TRUE(WithoutIds(answer.body)
                  .ends_with(R"("events":[{"kv":{"key":"Zm9v",)"
                             R"("create_revision":"2","mod_revision":"2",)"
                             R"("version":"1","value":"YmFy"}}]}})"
                             "\n"))
      << answer.body;
  EXPECT_FALSE(answer.over);
}

// Reads one message at a time. Requests the next from another thread, holding
// the lock that its callbacks take.
class OneAtATime : public StreamHandler {
 public:
  OneAtATime(Loop* loop, std::shared_ptr<StreamSink> sink)
      : loop_(loop), sink_(std::move(sink)) {}

  bool OnMessage(std::string_view bytes) override {
    const std::lock_guard lock(mutex_);
    etcdserverpb::LeaseKeepAliveRequest request;
    EXPECT_TRUE(request.ParseFromString(std::string(bytes)));
    loop_->Post([this, id = request.id()] {
      const std::lock_guard inner(mutex_);
      etcdserverpb::LeaseKeepAliveResponse response;
      response.set_id(id);
      sink_->Write(StreamMessage(response.SerializeAsString()));
      sink_->ReadMore();
    });
    return false;
  }
  void OnWritable() override {}
  void OnReadsDone() override { sink_->Finish(Status::Ok()); }
  void OnDone() override {}

 private:
  Loop* const loop_;
  const std::shared_ptr<StreamSink> sink_;
  std::mutex mutex_;
};

TEST_F(GatewayTest, MessagesWaitForTheirHandler) {
  const StreamMethod method{"/etcdserverpb.Lease/LeaseKeepAlive",
                            [this](std::shared_ptr<StreamSink> sink) {
                              return std::make_shared<OneAtATime>(
                                  member_->worker(), std::move(sink));
                            }};
  routes_ = GatewayRoutes({.loop = member_->worker()}, {}, {method});
  std::string body;
  std::string lines;
  for (int id = 1; id <= 50; ++id) {
    body += R"({"ID":)" + std::to_string(id) + "} ";
    lines += R"({"result":{"ID":")" + std::to_string(id) + "\"}}\n";
  }
  EXPECT_EQ(Post("/v3/lease/keepalive", body), "200 " + lines);
}

TEST_F(GatewayTest, StreamsThatCannotBeRead) {
  EXPECT_EQ(Post("/v3/watch", "x"),
            Error(500, 2,
                  "invalid character 'x' looking for beginning of "
                  "value"));
  EXPECT_EQ(Post("/v3/watch", R"({"create_request":{"key":"!!"}})"),
            Error(500, 2, "illegal base64 data at input byte 0"));
  EXPECT_EQ(Post("/v3/election/observe", R"({"name":"!!"})"),
            Error(400, 3, "illegal base64 data at input byte 0"));
}

TEST_F(GatewayTest, KeepAlive) {
  Post("/v3/lease/grant", R"({"TTL":"100","ID":"7"})");
  const std::string header = R"({"result":{"header":{"revision":"1"},)";
  EXPECT_EQ(Post("/v3/lease/keepalive", R"({"ID":"7"}{"ID":8})"),
            "200 " + header + "\"ID\":\"7\",\"TTL\":\"100\"}}\n" + header +
                "\"ID\":\"8\"}}\n");
  EXPECT_EQ(Post("/v3/lease/keepalive", ""), "200 ");
}

TEST_F(GatewayTest, Snapshot) {
  const std::string got = Post("/v3/maintenance/snapshot", "{}");
  EXPECT_TRUE(got.starts_with("200 {\"result\":{")) << got.substr(0, 80);
  EXPECT_TRUE(got.ends_with("\"}}\n"));
}

// Unary methods that are implemented as streams.
TEST_F(GatewayTest, LockAndElection) {
  const std::string locked = Post("/v3/lock/lock", R"({"name":"bA=="})");
  EXPECT_TRUE(
      locked.starts_with(R"(200 {"header":{"revision":"2"},"key":"bC8)"))
      << locked;
  Post("/v3/lease/grant", R"({"TTL":"100","ID":"7"})");
  EXPECT_EQ(Post("/v3/election/campaign",
                 R"({"name":"ZQ==","lease":"7","value":"dg=="})"),
            R"(200 {"header":{"revision":"3"},"leader":{"name":"ZQ==",)"
            R"("key":"ZS83","rev":"3","lease":"7"}})");
  const std::string leader =
      R"({"header":{"revision":"3"},"kv":{"key":"ZS83",)"
      R"("create_revision":"3","mod_revision":"3","version":"1",)"
      R"("value":"dg==","lease":"7"}})";
  EXPECT_EQ(Post("/v3/election/leader", R"({"name":"ZQ=="})"), "200 " + leader);
  const auto observe = Begin("/v3/election/observe");
  observe->Send(R"({"name":"ZQ=="})");
  EXPECT_EQ(WithoutIds(observe->Wait(1).body),
            R"({"result":)" + leader + "}\n");
  EXPECT_EQ(Post("/v3/election/campaign", R"({"name":"ZQ==","lease":"9"})"),
            Error(500, 2, "etcdserver: requested lease not found"));
}

TEST_F(GatewayTest, TheElementsOfARequestAreChargedToTheBudget) {
  const auto budget = std::make_shared<node::Budget>(1 << 20);
  const auto post = [&](const std::string& path, const std::string& body) {
    HttpRequest request;
    request.method = "POST";
    request.path = path;
    request.account = std::make_shared<node::ConnectionBudget>(budget);
    TestExchange exchange(routes_, std::move(request));
    exchange.Send(body);
    exchange.EndBody();
    return exchange.Wait();
  };
  std::string zeros = "0";
  for (int i = 0; i < 10'000; ++i) zeros += ",0";
  const std::string costly = R"({"key":"YQ==","x":[)" + zeros + "]}";
  EXPECT_EQ(post("/v3/kv/range", costly).status, 429);
  EXPECT_EQ(post("/v3/lease/keepalive", costly).status, 429);
  EXPECT_NE(post("/v3/watch", R"({"create_request":{"key":"YQ=="}})" + costly)
                .body.find("too many requests"),
            std::string::npos);
  const std::string text(zeros.size(), 'x');
  EXPECT_EQ(
      post("/v3/kv/range", R"({"key":"YQ==","x":")" + text + "\"}").status,
      200);
}

}  // namespace
}  // namespace strata::rpc
