#include "node/cluster/members/cluster_version.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "node/testing/fake_member.h"

namespace strata::node {
namespace {

using std::chrono::seconds;

TEST(ReleaseTest, AVersionNamesARelease) {
  EXPECT_EQ(ParseRelease("3.4"), (Release{3, 4}));
  EXPECT_EQ(ParseRelease("3.4.0"), (Release{3, 4}));
  EXPECT_EQ(ParseRelease("3.10.2-rc.1"), (Release{3, 10}));
  for (const char* text : {"", "3", "3.", "x.y", "3.4.", "3.4.0.1", "-3.4"}) {
    EXPECT_EQ(ParseRelease(text), std::nullopt) << text;
  }
  EXPECT_EQ(ToVersion({3, 4}), "3.4.0");
}

class ClusterVersionTest : public testing::Test {
 protected:
  void SetReleases(const std::string& version) {
    for (auto& [id, release] : member_.client.releases) {
      release.version = version;
    }
  }
  Status Enable(const std::string& target) {
    Status result = UnavailableError("no answer");
    version_.EnableDowngrade(
        target, [&result](const Status& status) { result = status; });
    return result;
  }
  void Watch() {
    member_.loop->Post([this] { version_.Watch(); });
    member_.sim.RunFor(seconds(1));
  }

  FakeMember member_;
  ClusterVersion version_{member_.context.get(), member_.consensus.get()};
};

TEST_F(ClusterVersionTest, ADowngradeIsMade) {
  Watch();
  EXPECT_TRUE(member_.consensus->requests.empty());
  EXPECT_EQ(Enable("3.3"), errors::InvalidDowngradeTarget());
  EXPECT_EQ(Enable("3.4"), Status::Ok());
  member_.sim.RunFor(seconds(1));
  EXPECT_EQ(member_.Version(), "3.4.0");
  EXPECT_EQ(Enable("3.3"), errors::DowngradeInProgress());
  EXPECT_EQ(member_.consensus->terms.back(), Term(FakeMember::kTerm));
}

TEST_F(ClusterVersionTest, ADowngradeWaitsForAMemberThatItWouldEnd) {
  member_.client.releases[MemberId(2)].knows_new_voters = false;
  EXPECT_EQ(Enable("3.4"), Status::Ok());
  member_.sim.RunFor(seconds(1));
  EXPECT_EQ(member_.Version(), "3.5.0");
  member_.client.releases[MemberId(2)].knows_new_voters = true;
  Watch();
  EXPECT_EQ(member_.Version(), "3.4.0");
}

TEST_F(ClusterVersionTest, AnOlderMemberOfARestoredClusterGetsAVersion) {
  member_.client.releases[MemberId(2)].version = "3.4.23";
  Watch();
  EXPECT_EQ(member_.Version(), "3.5.0");
  member_.client.releases[MemberId(2)].has_cluster_version = false;
  Watch();
  EXPECT_EQ(member_.Version(), "3.4.0");
}

TEST_F(ClusterVersionTest, OnlyALeaderProposes) {
  member_.context->reign = 0;
  EXPECT_EQ(Enable("3.4"), Status::Ok());  // forwarded to the leader
  const size_t before = member_.consensus->requests.size();
  Watch();
  member_.sim.RunFor(seconds(20));
  EXPECT_EQ(member_.consensus->requests.size(), before);
}

TEST_F(ClusterVersionTest, NothingIsDecidedWhileAMemberIsSilent) {
  member_.client.releases.erase(MemberId(3));
  EXPECT_EQ(Enable("3.4"), Status::Ok());
  Watch();
  EXPECT_EQ(member_.Version(), "3.5.0");
}

}  // namespace
}  // namespace strata::node
