#include "rpc/callers/gate.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "node/limits/callers/ledger.h"
#include "node/limits/tenants/usage.h"
#include "rpc/callers/admitter.h"
#include "rpc/callers/audit_log.h"
#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

namespace pb = etcdserverpb;

constexpr char kPut[] = "/etcdserverpb.KV/Put";
constexpr char kRange[] = "/etcdserverpb.KV/Range";
constexpr char kGrant[] = "/etcdserverpb.Lease/LeaseGrant";
constexpr char kRevoke[] = "/etcdserverpb.Lease/LeaseRevoke";

pb::PutRequest PutOf(const std::string& key, int64_t lease = 0) {
  pb::PutRequest put;
  put.set_key(key);
  put.set_value("secret value");
  put.set_lease(lease);
  return put;
}

template <typename Request>
Request ForLease(int64_t id) {
  Request request;
  request.set_id(id);
  if constexpr (requires { request.set_ttl(1); }) request.set_ttl(3600);
  return request;
}

class WatchSink : public StreamSink {
 public:
  node::Credentials credentials() const override { return {.peer = "w:1"}; }
  bool Writable() const override { return true; }
  void Write(StreamMessage) override {}
  void ReadMore() override {}
  void Finish(const Status&) override { ADD_FAILURE() << "the stream ended"; }
};

// The gate's clock moves only when a test moves it.
class GateTest : public testing::Test {
 protected:
  void Start(AuditLevel level = AuditLevel::kAdmin) {
    // Past the real clock, by which the ledger opens its accounts.
    world_.RunFor(NewThreadedLoop("real")->Now() + std::chrono::hours(1));
    CHECK_OK(env_.MakeDirs("/logs"));
    audit_ = *AuditLog::Open({.path = "/logs/audit", .level = level}, &env_,
                             NewThreadedLoop("audit"), Logger::Null());
    gate_.emplace(GateOptions{
        .node = member_.node(), .clock = clock_.get(), .audit = audit_.get()});
    methods_ = gate_->Wrap(member_.services()->Methods());
  }

  // `who` is a host, or a user if it has logged in.
  StatusOr<std::string> Call(const std::string& who, const std::string& path,
                             const google::protobuf::Message& request) {
    const std::string peer = (tokens_.contains(who) ? "h" : who) + ":1";
    const std::string token = tokens_.contains(who) ? tokens_[who] : "";
    const auto answer = std::make_shared<std::promise<StatusOr<std::string>>>();
    auto future = answer->get_future();
    std::ranges::find(methods_, path, &UnaryMethod::path)
        ->call({.token = token, .timeout = {}, .peer = peer},
               request.SerializeAsString(), &arena_,
               [answer](StatusOr<std::string> result) {
                 answer->set_value(std::move(result));
               });
    world_.RunFor(Duration(1));  // refuses it, if it is delayed
    return future.get();
  }

  // Each user may write all keys.
  void EnableAuth() {
    const std::string auth = "/etcdserverpb.Auth/";
    pb::AuthRoleAddRequest role;
    role.set_name("all");
    CHECK_OK(Call("h", auth + "RoleAdd", role).status());
    pb::AuthRoleGrantPermissionRequest permit;
    permit.set_name("all");
    permit.mutable_perm()->set_permtype(authpb::Permission::READWRITE);
    permit.mutable_perm()->set_key("a");
    permit.mutable_perm()->set_range_end("z");
    CHECK_OK(Call("h", auth + "RoleGrantPermission", permit).status());
    for (const std::string name : {"root", "ann", "bob"}) {
      pb::AuthUserAddRequest user;
      user.set_name(name);
      user.set_password("secret password");
      CHECK_OK(Call("h", auth + "UserAdd", user).status());
      pb::AuthUserGrantRoleRequest grant;
      grant.set_user(name);
      grant.set_role(name == "root" ? "root" : "all");
      CHECK_OK(Call("h", auth + "UserGrantRole", grant).status());
    }
    CHECK_OK(Call("h", auth + "AuthEnable", pb::AuthEnableRequest()).status());
    for (const std::string name : {"root", "ann", "bob"}) LogIn(name);
  }

  void LogIn(const std::string& name) {
    pb::AuthenticateRequest login;
    login.set_name(name);
    login.set_password("secret password");
    pb::AuthenticateResponse response;
    CHECK(response.ParseFromString(
        *Call("h", "/etcdserverpb.Auth/Authenticate", login)));
    tokens_[name] = response.token();
  }

  // Replaces the methods by ones that do not reply.
  void Stall() {
    methods_ = member_.services()->Methods();
    for (UnaryMethod& method : methods_) {
      method.call = [this](const node::Credentials& credentials,
                           std::string_view, google::protobuf::Arena*,
                           Reply reply) {
        waiting_[std::string(credentials.caller)].push_back(std::move(reply));
      };
    }
    methods_ = gate_->Wrap(std::move(methods_));
  }

  // Returns how many of the calls are not refused yet. `peer` is static.
  size_t Flood(const char* peer, const std::string& path, size_t count,
               const std::string& request = "x",
               node::Credentials credentials = {}) {
    credentials.peer = peer;
    const auto method = std::ranges::find(methods_, path, &UnaryMethod::path);
    const size_t before = refusals_;
    for (size_t i = 0; i < count; ++i) {
      method->call(credentials, request, &arena_,
                   [this](const StatusOr<std::string>& result) {
                     refusals_ +=
                         result.status().reason() == Reason::kTooManyRequests;
                   });
    }
    return count - (refusals_ - before);
  }

  void ReplyToAll(const std::string& caller) {
    for (Reply& reply : std::exchange(waiting_[caller], {})) {
      reply(std::string());
    }
  }

  node::CallerUsage UsageOf(const std::string& caller) {
    for (const auto& usage : ledger()->Usage(SIZE_MAX)) {
      if (usage.caller == caller) return usage;
    }
    return {};
  }

  std::string CloseAudit() {
    audit_.reset();
    return *ReadFile(&env_, "/logs/audit", 1 << 30);
  }

  node::CallerLedger* ledger() { return member_.node()->callers(); }

  google::protobuf::Arena arena_;
  SimWorld world_;
  const std::unique_ptr<SimLoop> clock_ = world_.NewLoop("clock");
  FakeEnv env_;
  TestMember member_{Level::V3_5()};
  std::unique_ptr<AuditLog> audit_;
  std::optional<CallerGate> gate_;
  std::vector<UnaryMethod> methods_;
  std::map<std::string, std::string> tokens_;
  std::map<std::string, std::vector<Reply>> waiting_;
  size_t refusals_ = 0;
};

#define EXPECT_HAS(text, part) \
  EXPECT_NE((text).find(part), std::string::npos) << (text)
#define EXPECT_LACKS(text, part) \
  EXPECT_EQ((text).find(part), std::string::npos) << (text)

TEST_F(GateTest, TheHeaviestIsRefusedFirstAndVitalCallsPass) {
  Start();
  Stall();
  const size_t heavy = Flood("heavy:1", kPut, 6000);
  EXPECT_GT(heavy, 4700u);
  const size_t second = Flood("second:1", kPut, 6000);
  EXPECT_EQ(Flood("light:1", kPut, 5), 5u);
  EXPECT_LT(heavy + second + 5, limits::kMaxPendingProposals);
  EXPECT_EQ(Flood("heavy:1", kPut, 1), 0u);
  EXPECT_EQ(Flood("heavy:1", kRange, 5), 5u);
  for (const char* path : {kRevoke, "/etcdserverpb.KV/Compact",
                           "/etcdserverpb.Maintenance/Alarm"}) {
    EXPECT_EQ(Flood("heavy:1", path, 5), 5u) << path;
  }
  EXPECT_EQ(Flood("heavy:1", kRevoke, 1000),
            node::CallerAccount::kVitalCalls - 15);
  ReplyToAll("host:heavy");
  EXPECT_EQ(Flood("heavy:1", kPut, 1000), 1000u);
  const std::string log = CloseAudit();
  EXPECT_HAS(log, R"("exceeds":"overload")");
}

TEST_F(GateTest, LargeWritesAndReadsOverloadToo) {
  Start();
  Stall();
  EXPECT_EQ(Flood("heavy:1", kPut, 300, std::string(1 << 20, '\0')), 241u);
  EXPECT_EQ(Flood("light:1", kPut, 5), 5u);
  EXPECT_LT(Flood("heavy:1", kRange, 20'000), Admitter::kMaxReads);
  EXPECT_EQ(Flood("light:1", kRange, 5), 5u);
}

TEST_F(GateTest, ALimitRefusesOnlyItsCallerAndNeverRoot) {
  Start();
  EnableAuth();
  ASSERT_TRUE(Call("ann", kGrant, ForLease<pb::LeaseGrantRequest>(7)).ok());
  ledger()->SetLimits({{"*", {.requests_per_second = 2}}});
  for (int i = 0; i < 4; ++i) {
    const Status status = Call("ann", kPut, PutOf("k")).status();
    EXPECT_EQ(status.code(), i < 2 ? Code::kOk : Code::kResourceExhausted);
    EXPECT_EQ(status.message(), i < 2 ? "" : "etcdserver: too many requests");
    EXPECT_TRUE(Call("root", kPut, PutOf("k")).ok());
    EXPECT_FALSE(Call("h", kPut, PutOf("k")).ok());
  }
  LogIn("root");
  EXPECT_TRUE(Call("bob", kPut, PutOf("k")).ok());
  EXPECT_TRUE(Call("ann", kRevoke, ForLease<pb::LeaseRevokeRequest>(7)).ok());
  const node::CallerUsage ann = UsageOf("user:ann");
  EXPECT_EQ(ann.requests, 6u);
  EXPECT_EQ(ann.refused, 2u);
  EXPECT_EQ(ann.address, "h");
  EXPECT_GT(ann.sent_bytes, 0u);
  const std::string log = CloseAudit();
  EXPECT_HAS(
      log, R"("caller":"user:ann","address":"h:1","call":"KV.Put",)"
           R"("request":{"key":"k"},"result":"ResourceExhausted",)"
           R"("reason":"too_many_requests","exceeds":"requests_per_second"})");
}

TEST_F(GateTest, ARateDelaysWithinTheDeadlineAndOnlyItsCaller) {
  using std::chrono::milliseconds;
  Start();
  Stall();
  ledger()->SetLimits({{"*", {.requests_per_second = 10}}});
  EXPECT_EQ(Flood("a:1", kPut, 100, "x", {.timeout = milliseconds(4100)}),
            100u);
  Flood("b:1", kPut, 5);
  Flood("a:1", kRevoke, 1);
  EXPECT_EQ(waiting_["host:b"].size(), 5u);
  EXPECT_EQ(waiting_["host:a"].size(), 11u);
  Flood("a:1", kRange, 1, "x", {.timeout = milliseconds(200)});  // it overtakes
  world_.RunFor(milliseconds(2050));
  EXPECT_EQ(waiting_["host:a"].size(), 31u);
  EXPECT_EQ(refusals_, 0u);
  world_.RunFor(milliseconds(1100));
  EXPECT_EQ(waiting_["host:a"].size(), 41u);
  EXPECT_EQ(refusals_, 61u);
  EXPECT_EQ(UsageOf("host:a").delayed, 30u);
  EXPECT_EQ(UsageOf("host:a").refused, 61u);
}

TEST_F(GateTest, TheQueuesAreBoundedAndLeaveSpaceForOthers) {
  Start();
  Stall();
  ledger()->SetLimits({{"*", {.requests_per_second = 1}}});
  EXPECT_EQ(Flood("a:1", kRange, 5000), 1 + RateQueue::kMaxRequests / 2);
  EXPECT_EQ(Flood("b:1", kPut, 50, std::string(1 << 20, '\0')), 17u);
  EXPECT_EQ(Flood("c:1", kRange, 100), 100u);
  world_.RunFor(2 * RateQueue::kMaxWait);
  EXPECT_NEAR(waiting_["host:a"].size(), 31, 1);
  EXPECT_EQ(Flood("a:1", kRange, 5000), 1 + RateQueue::kMaxRequests / 2);
}

TEST_F(GateTest, AWaitEndsWithItsClientItsLimitOrTheMember) {
  Start();
  Stall();
  ledger()->SetLimits({{"*", {.requests_per_second = 1}}});
  node::CallBudget gone(nullptr);
  Flood("a:1", kPut, 10, "x", {.budget = &gone});
  for (const char* peer : {"a:1", "b:1"}) Flood(peer, kPut, 10);
  gone.Cancel();
  ledger()->SetLimits({{"host:b", {.requests_per_second = 1}}});
  world_.RunFor(std::chrono::milliseconds(100));
  EXPECT_EQ(waiting_["host:a"].size(), 11u);
  EXPECT_EQ(waiting_["host:b"].size(), 1u);
  gate_->StopDelaying();
  Flood("b:1", kPut, 1);
  EXPECT_EQ(waiting_["host:b"].size(), 11u);
  EXPECT_EQ(refusals_, 0u);
}

TEST_F(GateTest, ATransactionWritesOnlyIfItMay) {
  Start();
  pb::TxnRequest txn;
  pb::TxnRequest* const nested = txn.add_failure()->mutable_request_txn();
  nested->add_success()->mutable_request_range()->set_key("k");
  ASSERT_TRUE(Call("a", "/etcdserverpb.KV/Txn", txn).ok());
  EXPECT_EQ(UsageOf("host:a").written_bytes, 0u);
  *nested->add_failure()->mutable_request_put() = PutOf("k");
  ASSERT_TRUE(Call("a", "/etcdserverpb.KV/Txn", txn).ok());
  EXPECT_EQ(UsageOf("host:a").written_bytes, txn.ByteSizeLong());
}

TEST_F(GateTest, LeasesCountUntilAnyoneEndsThem) {
  Start();
  ledger()->SetLimits({{"host:a", {.leases = 2}}});
  for (const int64_t id : {1, 2, 3}) {
    EXPECT_EQ(Call("a", kGrant, ForLease<pb::LeaseGrantRequest>(id)).ok(),
              id < 3);
  }
  ASSERT_TRUE(Call("b", kRevoke, ForLease<pb::LeaseRevokeRequest>(1)).ok());
  EXPECT_FALSE(Call("a", kGrant, ForLease<pb::LeaseGrantRequest>(2)).ok());
  EXPECT_EQ(UsageOf("host:a").leases, 1u);
  EXPECT_TRUE(Call("a", kGrant, ForLease<pb::LeaseGrantRequest>(3)).ok());
}

TEST_F(GateTest, OnlyTheLimitOfWatchersRefusesAWatcher) {
  Start();
  ledger()->SetLimits({{"host:w", {.requests_per_second = 1, .watchers = 2}}});
  const auto streams = gate_->Wrap(member_.services()->Streams());
  const auto open = [&] {
    return std::ranges::find(streams, "/etcdserverpb.Watch/Watch",
                             &StreamMethod::path)
        ->open(std::make_shared<WatchSink>());
  };
  const auto first = open(), second = open();
  pb::WatchRequest create, cancel;
  create.mutable_create_request()->set_key("k");
  cancel.mutable_cancel_request()->set_watch_id(0);
  for (const auto& stream : {first, second, second, first}) {
    stream->OnMessage(create.SerializeAsString());
  }
  EXPECT_EQ(member_.node()->watch_hub()->counters().watcher_total, 2);
  EXPECT_EQ(UsageOf("host:w").watchers, 2u);
  first->OnMessage(cancel.SerializeAsString());
  EXPECT_EQ(UsageOf("host:w").watchers, 1u);
  second->OnMessage(create.SerializeAsString());
  EXPECT_EQ(UsageOf("host:w").watchers, 2u);
  first->OnDone();
  second->OnDone();
  EXPECT_EQ(UsageOf("host:w").watchers, 0u);
  EXPECT_EQ(UsageOf("host:w").requests, 6u);
  const std::string log = CloseAudit();
  EXPECT_HAS(log, R"("exceeds":"watchers")");
}

TEST_F(GateTest, TheAuditLogHasKeysButNoSecrets) {
  Start(AuditLevel::kWrites);
  EnableAuth();
  pb::TxnRequest txn;
  txn.add_compare()->set_key("k");
  txn.mutable_compare(0)->set_target(pb::Compare::VALUE);
  txn.mutable_compare(0)->set_value("secret value");
  *txn.add_failure()->mutable_request_put() = PutOf("k\"}\n{\\\xff");
  ASSERT_TRUE(Call("ann", "/etcdserverpb.KV/Txn", txn).ok());
  pb::RangeRequest range;
  for (const char* key : {"permitted", "zone"}) {
    range.set_key(key);
    EXPECT_EQ(Call("ann", kRange, range).ok(), *key == 'p');
  }
  const std::string log = CloseAudit();
  EXPECT_HAS(log,
             R"("request":{"compare":[{"target":"VALUE","key":"k"}],)"
             R"("failure":[{"request_put":{"key":"k\"}\\x0a{\\x5c\\xff"}}])"
             R"(},"result":"OK","revision":2,"succeeded":false})");
  EXPECT_HAS(log, R"({"key":"zone"},"result":"PermissionDenied")");
  EXPECT_HAS(log, R"("call":"Auth.Authenticate","request":{"name":"bob"})");
  EXPECT_LACKS(log, "permitted");
  EXPECT_LACKS(log, "secret");
  EXPECT_LACKS(log, tokens_["ann"].substr(0, 16));
}

TEST_F(GateTest, TheUseOfAnotherUsersLeaseIsAlwaysAudited) {
  Start(AuditLevel::kAdmin);
  EnableAuth();
  ASSERT_TRUE(Call("ann", kGrant, ForLease<pb::LeaseGrantRequest>(26)).ok());
  ASSERT_TRUE(Call("ann", kPut, PutOf("own", 26)).ok());
  ASSERT_TRUE(Call("bob", kPut, PutOf("k", 26)).ok());
  ASSERT_TRUE(Call("bob", kRevoke, ForLease<pb::LeaseRevokeRequest>(26)).ok());
  const std::string log = CloseAudit();
  EXPECT_HAS(log, R"({"key":"k","lease":"1a","lease_owner":"user:ann"},)"
                  R"("result":"OK","revision":3,"foreign_lease":true})");
  EXPECT_HAS(log, R"({"ID":"1a","lease_owner":"user:ann"})");
  EXPECT_LACKS(log, R"("own")");
}

TEST_F(GateTest, AChangeOfLimitsIsAuditedAndNeverLimited) {
  Start();
  const auto serve = [](const node::Credentials&, std::string_view,
                        google::protobuf::Arena*,
                        const Reply& reply) { reply(std::string()); };
  methods_ = gate_->Wrap(std::vector<UnaryMethod>{
      {.path = node::kSetLimitsMethod, .call = serve}});
  ledger()->SetLimits({{"*", {.requests_per_second = 1}}});
  const node::LimitChange change = {
      .remove = {.prefixes = {{"/a/", {}}}},
      .set = {.prefixes = {{"/b/", {.keys = 5}}},
              .callers = {{"user:a", {.leases = 2, .report_only = true}}}}};
  EXPECT_EQ(Flood("h:1", node::kSetLimitsMethod, 3, change.Encode()), 3u);
  const std::string log = CloseAudit();
  EXPECT_HAS(log, R"("request":{"remove":[{"prefix":"/a/"}],"set":[)"
                  R"({"prefix":"/b/","keys":5},)"
                  R"({"caller":"user:a","leases":2,"report_only":true}]},)");
}

TEST(CallKindTest, AnUnknownMethodIsAdministrationWhateverItsName) {
  for (const char* path : {"/new.Thing/Frob", "/new.Thing/GetAll"}) {
    EXPECT_EQ(CallKind::Of(path).EffectOf(""), Effect::kAdmin);
  }
  EXPECT_EQ(CallKind::Of("/new.Thing/Frob").name, "Thing.Frob");
  EXPECT_NE(CallKind::Of("/strata.KV/Put").method, nullptr);
  const CallKind set = CallKind::Of("/strata.Tenants/SetLimits");
  EXPECT_EQ(set.EffectOf(""), Effect::kAdmin);
  EXPECT_TRUE(set.info.Has(kVital));
  EXPECT_TRUE(
      CallKind::Of("/etcdserverpb.Cluster/MemberList").info.Has(kExempt));
}

}  // namespace
}  // namespace strata::rpc
