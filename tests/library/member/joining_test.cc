#include <array>
#include <chrono>
#include <filesystem>
#include <future>
#include <string>

#include "tests/library/member/cluster.h"

// Members that do not have the cluster's data yet.
namespace strata::member_test {
namespace {

using testing::HasSubstr;

TEST_F(ClusterTest, WaitReadyNamesTheMembersThatCannotBeReached) {
  options_[2].cluster_token = "another";
  for (const bool auto_rejoin : {false, true}) {
    for (size_t i = 0; i < members_.size(); ++i) {
      members_[i].reset();
      directories_[i] = NewDirectory();
      options_[i].auto_rejoin = auto_rejoin;
    }
    Start(0);
    Start(2);
    Status status;
    EXPECT_TRUE(Eventually([&] {
      status = at(0)->WaitReady({});
      return testing::Value(
          status.message(),
          testing::AllOf(HasSubstr("b at " + urls_[1]),
                         HasSubstr("c at " + urls_[2]), HasSubstr("token")));
    })) << status;
    EXPECT_EQ(status.code(), Code::kDeadlineExceeded);
    EXPECT_EQ(status.message().find(urls_[0]), std::string::npos) << status;
  }
}

TEST_F(ClusterTest, LocalReadsFailUntilANewMemberHasItsCopy) {
  options_[0].peers.erase("c");
  options_[1].peers.erase("c");
  options_[2].join = true;
  options_[2].db.local_reads = true;
  Start(0);
  Start(1);
  const Revision written = MustPut(at(0), "k", "v");
  ASSERT_EQ(at(0)->AddLearner(urls_[2]).status(), Status::Ok());
  members_[1].reset();
  Start(0);  // now no member leads, so none sends the data

  for (int start = 0; start < 2; ++start) {
    Start(2);
    const auto no_copy = IsError(Code::kUnavailable, "not yet copied");
    EXPECT_THAT(at(2)->NewLocalView().status(), no_copy);
    EXPECT_THAT(at(2)->Get("k").status(), no_copy);
    EXPECT_THAT(at(2)->Watch({.range = {"k"}}).status(), no_copy);
    EXPECT_THAT(at(2)->Snapshot(NewDirectory()), no_copy);
    EXPECT_EQ(at(2)->revision(), Revision());
  }
  Start(1);
  Ready(2);
  EXPECT_EQ(Text(at(2)->Get("k")), "v");
  EXPECT_GE(at(2)->revision(), written);
}

TEST_F(ClusterTest, ClientsMustLogInAtAMemberThatHasNoUsersYet) {
  options_[0].peers.erase("c");
  options_[1].peers.erase("c");
  options_[2].join = true;
  options_[0].client_url = NewUrl();
  options_[2].client_url = NewUrl();
  const auto post = [&](size_t index, const std::string& path,
                        const std::string& json) {
    return Shell("curl -s " + options_[index].client_url + "/v3/" + path +
                 " -d '" + json + "'");
  };
  Start(0);
  Start(1);
  Ready(0);
  post(0, "auth/user/add", R"({"name":"root","password":"secret"})");
  post(0, "auth/role/add", R"({"name":"root"})");
  post(0, "auth/user/grant", R"({"user":"root","role":"root"})");
  ASSERT_THAT(post(0, "auth/enable", "{}"), HasSubstr("header"));
  ASSERT_EQ(at(0)->AddMember(urls_[2]).status(), Status::Ok());
  members_[1].reset();
  Start(0);  // now no member leads, so none sends the users

  Start(2);
  std::array replies = {
      std::async(std::launch::async, post, 2, "kv/range",
                 R"({"key":"aw==","serializable":true})"),
      std::async(std::launch::async, post, 2, "lease/grant", R"({"TTL":600})"),
      std::async(std::launch::async, post, 2, "cluster/member/add",
                 R"({"isLearner":true,"peerURLs":[")" + NewUrl() + R"("]})")};
  EXPECT_EQ(replies[0].wait_for(std::chrono::milliseconds(500)),
            std::future_status::timeout);
  Start(1);
  for (auto& reply : replies) {
    // A slow election may outlast the wait.
    EXPECT_THAT(reply.get(),
                testing::ContainsRegex("user name is empty|timed out"));
  }
  Ready(2);
  EXPECT_EQ(at(2)->Members().value().size(), 3U);
  EXPECT_THAT(at(2)->ListLeases().value(), testing::IsEmpty());
}

TEST_F(ClusterTest, AFounderWithJoinNeverCreatesASecondCluster) {
  options_[0].peers = {{"a", urls_[0]}};
  options_[1].peers.erase("c");
  options_[1].join = true;
  Start(0);
  MustPut(at(0), "k", "v");
  ASSERT_EQ(at(0)->AddMember(urls_[1]).status(), Status::Ok());
  Start(1);
  Ready(1);
  options_[0].peers = options_[1].peers;
  options_[0].join = true;
  Start(0);
  Ready(0);
  EXPECT_EQ(Text(at(0)->Get("k")), "v");

  members_[0].reset();
  members_[1].reset();
  std::filesystem::remove_all(directories_[0]);
  EXPECT_FALSE(Member::Start(directories_[0], options_[0]).ok());
  options_[0].auto_rejoin = true;
  Start(0);
  // Longer than a member that may create a cluster listens for its old one.
  EXPECT_THAT(at(0)->WaitReady(std::chrono::seconds(4)),
              IsError(Code::kDeadlineExceeded, urls_[1]));
  EXPECT_EQ(at(0)->id(), MemberId());
}

}  // namespace
}  // namespace strata::member_test
