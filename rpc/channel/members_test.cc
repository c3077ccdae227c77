#include "rpc/channel/members.h"

#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/testing/sim_loop.h"

namespace strata::client {
namespace {

using Given = std::vector<std::shared_ptr<Member>>;

// A connection that does nothing.
class IdleConnection : public Connection {
 public:
  CallId Call(const CallHeaders&, std::string_view, Done) override { return 0; }
  void Cancel(CallId) override {}
  std::unique_ptr<Stream> Open(const CallHeaders&,
                               std::shared_ptr<StreamReader>) override {
    return nullptr;
  }
};

// Its connections come up quickly, except those to "http://down:1".
class IdleConnector : public Connector {
 public:
  explicit IdleConnector(Loop* loop) : loop_(loop) {}

  std::shared_ptr<Connection> Connect(const rpc::Endpoint& endpoint,
                                      ConnectionEvents events) override {
    if (endpoint.host != "down") {
      loop_->Post([up = std::move(events.up)] { up(); });
    }
    return std::make_shared<IdleConnection>();
  }

 private:
  Loop* const loop_;
};

class MembersTest : public testing::Test {
 protected:
  void Connect(const std::vector<std::string>& endpoints, int connections) {
    members_ = std::make_unique<Members>(
        loop_.get(), &connector_, ClientOptions{.connections = connections},
        /*random_seed=*/1, [] {});
    ASSERT_TRUE(members_->Set(endpoints).ok());
    Turn(1);
    Turn(1);
  }

  // Returns the members picked for `calls` calls in one loop iteration.
  Given Turn(int calls) {
    Given given;
    loop_->Post([&] {
      for (int i = 0; i < calls; ++i) {
        given.push_back(members_->Pick(nullptr, nullptr));
      }
    });
    world_.RunFor(std::chrono::milliseconds(1));
    return given;
  }

  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("client");
  IdleConnector connector_{loop_.get()};
  std::unique_ptr<Members> members_;
};

std::set<std::shared_ptr<Member>> Distinct(const Given& given) {
  return {given.begin(), given.end()};
}

TEST_F(MembersTest, CallsOfOneTurnLeaveOverOneConnection) {
  Connect({"http://a:1"}, /*connections=*/4);
  Given all;
  for (int i = 0; i < 4; ++i) {
    const Given given = Turn(20);
    EXPECT_EQ(Distinct(given).size(), 1U);
    all.push_back(given.front());
  }
  // The next turn takes the next one.
  EXPECT_EQ(Distinct(all).size(), 4U);
}

TEST_F(MembersTest, VeryManyCallsOfOneTurnTakeAllConnections) {
  Connect({"http://a:1"}, /*connections=*/4);
  EXPECT_EQ(Distinct(Turn(1000)).size(), 4U);
}

TEST_F(MembersTest, CallsOfOneTurnGoRoundTheEndpoints) {
  Connect({"http://a:1", "http://b:1", "http://a:1"}, /*connections=*/3);
  EXPECT_EQ(members_->names(),
            (std::vector<std::string>{"http://a:1", "http://b:1"}));
  const Given given = Turn(21);
  for (size_t i = 1; i < given.size(); ++i) {
    EXPECT_NE(given[i]->endpoint.name, given[i - 1]->endpoint.name);
  }
  EXPECT_EQ(Distinct(given).size(), 2U);
}

TEST_F(MembersTest, AnEndpointThatIsDownSpreadsNothing) {
  Connect({"http://a:1", "http://down:1"}, /*connections=*/3);
  EXPECT_EQ(Distinct(Turn(21)).size(), 1U);
}

TEST_F(MembersTest, OtherEndpointsKeepTheConnectionsThatTheyHave) {
  Connect({"http://a:1", "http://b:1"}, /*connections=*/2);
  const auto before = Distinct(Turn(200));
  ASSERT_TRUE(members_->Set({"http://b:1", "http://c:1"}).ok());
  Turn(200);  // which dials the new ones
  const auto after = Distinct(Turn(200));
  ASSERT_EQ(before.size(), 4U);
  ASSERT_EQ(after.size(), 4U);
  for (const auto& member : after) {
    EXPECT_EQ(before.contains(member), member->endpoint.name == "http://b:1");
  }
}

}  // namespace
}  // namespace strata::client
