#include <gtest/gtest.h>

#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>

#include "base/bytes.h"
#include "node/directory/identity.h"
#include "rpc/http/server.h"
#include "rpc/members/join.h"
#include "rpc/members/leader_client.h"
#include "rpc/members/members_json.h"
#include "rpc/peer/transport.h"

namespace strata::rpc::peer {
namespace {

// The response of an etcd 3.4.23 member.
constexpr char kMembers[] =
    R"([{"id":491137535911294882,"peerURLs":["http://127.0.0.1:24122"],)"
    R"("name":"m2","clientURLs":["http://127.0.0.1:24102"]},)"
    R"({"id":2561727358938787210,"peerURLs":["http://127.0.0.1:24123"],)"
    R"("isLearner":true}])"
    "\n";

TEST(MembersJsonTest, AsEtcdWritesThem) {
  const auto members = DecodeMembersJson(kMembers);
  ASSERT_TRUE(members.ok()) << members.status();
  ASSERT_EQ(members->members.size(), 2U);
  EXPECT_EQ(members->members.begin()->second.name, "m2");
  EXPECT_TRUE(members->members.rbegin()->second.is_learner);
  EXPECT_EQ(EncodeMembersJson(*members), kMembers);
  EXPECT_EQ(EncodeMembersJson({}), "[]\n");
  EXPECT_FALSE(DecodeMembersJson("{}").ok());
  EXPECT_FALSE(DecodeMembersJson(R"([{"id":"x"}])").ok());
}

TEST(MembersJsonTest, Versions) {
  const char decided[] = R"({"etcdserver":"3.4.23","etcdcluster":"3.4.0"})";
  const auto versions = DecodeVersionsJson(decided);
  ASSERT_TRUE(versions.ok());
  EXPECT_EQ(versions->cluster, "3.4.0");
  EXPECT_EQ(EncodeVersionsJson(*versions), decided);
  const char open[] = R"({"etcdserver":"3.4.23","etcdcluster":"not_decided"})";
  EXPECT_EQ(DecodeVersionsJson(open)->cluster, "");
  EXPECT_EQ(EncodeVersionsJson({"3.4.23", ""}), open);
}

// A fake member that reports the cluster's members and version.
class JoinTest : public testing::Test {
 protected:
  void SetUp() override {
    const auto answer = [this](std::string path, const std::string* body) {
      return WholeBodyRoute(
          std::move(path), 0,
          [this, body](const HttpRequest&, const std::string&,
                       const HttpReply& reply) {
            reply({.status = 200,
                   .headers = {{"X-Etcd-Cluster-ID", cluster_id_}},
                   .body = *body});
          });
    };
    server_ = HttpServer::New(&thread_, {answer("/members", &members_),
                                         answer("/version", &version_)});
    const auto port = server_->Listen("127.0.0.1:0", {});
    ASSERT_TRUE(port.ok());
    url_ = "http://127.0.0.1:" + std::to_string(*port);
    members_ = R"([{"id":1,"peerURLs":[")" + url_ +
               R"("],"name":"a","clientURLs":["http://c:1"]},)"
               R"({"id":2,"peerURLs":["http://127.0.0.1:9"]}])";
    request_ = {.name = "b",
                .initial_cluster = {
                    {.id = MemberId(7), .peer_urls = {url_}, .name = "a"},
                    {.id = MemberId(2),
                     .peer_urls = {"http://127.0.0.1:9"},
                     .name = "b"}}};
  }
  void TearDown() override { server_->Shutdown(std::chrono::seconds(1)); }

  StatusOr<JoinedCluster> Join() {
    return JoinCluster(client_.get(), &names_, request_, Logger::Null());
  }

  IoThread thread_{"members"};
  std::unique_ptr<HttpServer> server_;
  std::unique_ptr<HttpClient> client_ = HttpClient::New("joiner");
  Names names_{[](Duration) { return true; }};
  std::string url_;
  std::string cluster_id_ = "c1";
  std::string members_;
  std::string version_ = R"({"etcdserver":"3.4.23","etcdcluster":"3.4.0"})";
  JoinRequest request_;
};

TEST_F(JoinTest, FindsItself) {
  const auto joined = Join();
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_EQ(joined->cluster.id, ClusterId(0xc1));
  EXPECT_EQ(joined->cluster.self, MemberId(2));
  EXPECT_EQ(joined->cluster.members.size(), 2U);
  EXPECT_EQ(joined->level, Level::V3_4());
}

TEST_F(JoinTest, RefusalsAreEtcds) {
  const JoinRequest right = request_;
  request_.initial_cluster.push_back(
      {.peer_urls = {"http://x:1"}, .name = "x"});
  EXPECT_NE(Join().status().message().find("member count is unequal"),
            std::string::npos);
  request_ = right;
  request_.initial_cluster[1].peer_urls = {"http://127.0.0.1:10"};
  EXPECT_NE(Join().status().message().find("unmatched member"),
            std::string::npos);
  request_ = right;
  version_ = R"({"etcdserver":"3.9.0","etcdcluster":"3.9.0"})";
  EXPECT_EQ(Join().status().message(),
            "incompatible with current running cluster");
  request_.initial_cluster[0].peer_urls = {"http://127.0.0.1:9"};
  EXPECT_NE(Join().status().message().find(
                "could not retrieve cluster information from the given URLs"),
            std::string::npos);
}

TEST_F(JoinTest, ANewMemberTakesTheClustersLevelOrTheNext) {
  request_.level = Level::V3_4();
  EXPECT_TRUE(Join().ok());
  request_.level = Level::V3_5();
  EXPECT_EQ(Join()->level, Level::V3_5());
  request_.level = Level::V3_6();
  EXPECT_EQ(Join().status().message(),
            "incompatible with current running cluster: --etcd-level 3.6 is "
            "more than one release above the cluster version 3.4.0: upgrade "
            "all members to 3.5 first");
}

// A cluster has version 3.0.0 while one of its members has never started.
TEST_F(JoinTest, AClusterWithoutAVersionHasTheLevelOfItsMembers) {
  version_ = R"({"etcdserver":"3.7.1","etcdcluster":"3.0.0"})";
  EXPECT_EQ(Join().value().level, Level::V3_7());
  version_ = R"({"etcdserver":"3.8.0","etcdcluster":"not_decided"})";
  EXPECT_EQ(Join().value().level, Level::V3_7());
}

TEST_F(JoinTest, AFoundingMemberTakesAHigherLevelFromTheOthers) {
  const auto next_to = [this](const std::string& server) {
    version_ = EncodeVersionsJson({server, ""});
    return FoundingLevel(client_.get(), request_, Logger::Null());
  };
  EXPECT_EQ(next_to("3.4.23"), std::nullopt);
  EXPECT_EQ(next_to("3.5.16"), std::nullopt);
  EXPECT_EQ(next_to("3.6.14"), Level::V3_6());
  EXPECT_EQ(next_to("3.7.1"), Level::V3_7());
  EXPECT_EQ(next_to("3.8.0-alpha.0"), Level::V3_7());
  request_.level = Level::V3_5();
  EXPECT_EQ(next_to("3.7.1"), Level::V3_5());
}

// The flags may give the address of a host that the cluster knows by its name.
TEST_F(JoinTest, MembersAreFoundByTheAddressesOfTheirNames) {
  request_.initial_cluster[1].peer_urls = {"http://127.1:9"};
  const auto joined = Join();
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_EQ(joined->cluster.self, MemberId(2));
}

TEST(NamesTest, UrlsAreTheSameIfTheirHostsAre) {
  int paused = 0;
  int asked = 0;
  Names names(
      [&](Duration) {
        ++paused;
        return false;
      },
      [&](const std::string& host) -> std::string {
        ++asked;
        if (host == "late" && paused < 3) return "";
        return host == "never" ? "" : host == "::1" ? host : "10.0.0.1";
      });
  EXPECT_TRUE(names.AreSame({"http://x:1", "http://y:2"},
                            {"http://y:2", "http://x:1"}));
  EXPECT_EQ(asked, 0);
  EXPECT_TRUE(names.AreSame({"http://x:1"}, {"http://10.0.0.1:1"}));
  EXPECT_FALSE(names.AreSame({"http://x:1"}, {"http://10.0.0.1:2"}));
  EXPECT_FALSE(names.AreSame({"http://x:1"}, {"https://10.0.0.1:1"}));
  EXPECT_FALSE(names.AreSame({"http://x:1"}, {"http://[::1]:1"}));
  EXPECT_FALSE(names.AreSame({"http://x:1"}, {"http://x:1", "http://y:1"}));
  // etcd leaves these as they are.
  EXPECT_FALSE(names.AreSame({"http://localhost:1"}, {"http://10.0.0.1:1"}));
  EXPECT_FALSE(names.AreSame({"unix://a:1"}, {"unix://b:1"}));
  // A DNS record may appear after the member has started.
  EXPECT_TRUE(names.AreSame({"http://late:1"}, {"http://10.0.0.1:1"}));
  EXPECT_EQ(paused, 3);
  EXPECT_FALSE(names.AreSame({"http://never:1"}, {"http://10.0.0.1:1"}));
  EXPECT_LT(paused, 40);
}

TEST_F(JoinTest, AMemberThatWasStartedBeforeIsToldSo) {
  EXPECT_TRUE(CheckNotStartedBefore(client_.get(), request_).ok());
  members_ = R"([{"id":2,"peerURLs":["http://127.0.0.1:9"],"name":"b",)"
             R"("clientURLs":["http://c:2"]}])";
  EXPECT_EQ(CheckNotStartedBefore(client_.get(), request_).message(),
            "member 2 has already been bootstrapped");
}

TEST_F(JoinTest, AnAddedMemberMustNotFoundACluster) {
  members_ = R"([{"id":3,"peerURLs":["http://127.0.0.1:9"]}])";
  EXPECT_NE(CheckNotStartedBefore(client_.get(), request_)
                .ToString()
                .find("--initial-cluster-state existing"),
            std::string::npos);
  // The peer now reports another cluster, which the new one is replacing member
  // by member. That must not stop the start.
  members_ = R"([{"id":3,"peerURLs":["http://127.0.0.1:9"],"name":"b"}])";
  EXPECT_EQ(CheckNotStartedBefore(client_.get(), request_), Status::Ok());
}

TEST_F(JoinTest, AFounderIsRefusedOnlyIfTheClusterHasRemovedIt) {
  cluster_id_ = HexId(node::MakeClusterId({MemberId(7), MemberId(2)}).value());
  members_ = R"([{"id":7,"peerURLs":["http://a:1"],"name":"a"}])";
  EXPECT_EQ(CheckNotStartedBefore(client_.get(), request_), Status::Ok());
  members_ = R"([{"id":7,"peerURLs":["http://a:1"],"name":"a",)"
             R"("clientURLs":["http://c:1"]}])";
  EXPECT_EQ(CheckNotStartedBefore(client_.get(), request_),
            FounderWasRemovedError());
}

TEST_F(JoinTest, ProbesAskEachUrl) {
  const auto probe = [this](std::vector<std::string> urls) {
    std::mutex mutex;
    std::condition_variable changed;
    std::optional<Status> result;
    Probe(client_.get(), std::move(urls), [&](const Status& status) {
      const std::lock_guard lock(mutex);
      result = status;
      changed.notify_all();
    });
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return result.has_value(); });
    return *result;
  };
  EXPECT_TRUE(probe({url_}).ok());
  EXPECT_TRUE(probe({url_, "http://127.0.0.1:9"}).ok());
  EXPECT_EQ(probe({"http://127.0.0.1:9"}).message(),
            "connect: Connection refused");
}

// As in etcd: a member may have a URL in a network that is down.
TEST_F(JoinTest, AMemberIsAskedAtEachOfItsUrls) {
  const auto transport = PeerTransport::New(Logger::Null());
  transport->Identify({.member = MemberId(2), .cluster = ClusterId(0xc1)});
  transport->SetPeer(MemberId(1), {"http://127.0.0.1:9", url_});
  std::promise<StatusOr<node::MemberRelease>> version;
  NewLeaderClient(transport.get())->Release(MemberId(1), [&](auto said) {
    version.set_value(std::move(said));
  });
  const auto said = version.get_future().get();
  ASSERT_TRUE(said.ok()) << said.status();
  EXPECT_EQ(said->version, "3.4.23");
  EXPECT_FALSE(said->knows_new_voters);
}

}  // namespace
}  // namespace strata::rpc::peer
