#include "extras/proxy/cluster/cache_layer.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/testing/sim_loop.h"
#include "extras/proxy/cluster/call_settings.h"

namespace strata::proxy {
namespace {

// Responds with the number of calls so far.
class Member : public ChannelLayer {
 public:
  explicit Member(Loop* loop) : ChannelLayer(nullptr), loop_(loop) {}

  void Call(std::string_view, std::string, const client::CallSettings&,
            Done done) override {
    done(std::to_string(++asked_));
  }
  Loop* loop() override { return loop_; }

 private:
  Loop* const loop_;
  int asked_ = 0;
};

class CacheLayerTest : public testing::Test {
 protected:
  std::string Read(const std::string& token, bool serializable = true) {
    etcdserverpb::RangeRequest request;
    request.set_key("k");
    request.set_serializable(serializable);
    return Call("/etcdserverpb.KV/Range", request.SerializeAsString(), token);
  }
  std::string Call(const std::string& method, const std::string& request,
                   const std::string& token) {
    std::string result;
    layer_.Call(method, request, SettingsFor(token),
                [&](const auto& answer) { result = *answer; });
    return result;
  }

  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("channel");
  Member member_{loop_.get()};
  AnswerCache cache_;
  CacheLayer layer_{&member_, &cache_};
};

TEST_F(CacheLayerTest, NobodyGetsWhatAnotherOneRead) {
  EXPECT_EQ(Read("ann"), "1");
  EXPECT_EQ(Read("ann"), "1");
  EXPECT_EQ(Read("bob"), "2");
  EXPECT_EQ(Read(""), "3");
  EXPECT_EQ(Read("ann", /*serializable=*/false), "4");
}

TEST_F(CacheLayerTest, WhatIsWrittenIsRead) {
  EXPECT_EQ(Read("ann"), "1");
  etcdserverpb::TxnRequest request;
  request.add_failure()->mutable_request_put()->set_key("k");
  Call("/etcdserverpb.KV/Txn", request.SerializeAsString(), "bob");
  EXPECT_EQ(Read("ann"), "3");
  Call("/etcdserverpb.Auth/RoleRevokePermission", "", "root");
  EXPECT_EQ(Read("ann"), "5");
}

}  // namespace
}  // namespace strata::proxy
