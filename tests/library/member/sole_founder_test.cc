// A peer's call at each moment of a founder's first start.
#include "server/sole_founder.h"

#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/check.h"
#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "node/state/entry_observer.h"
#include "raft/shell/testing/fakes.h"

namespace strata::server {
namespace {

class SoleFounderTest : public testing::Test, public node::EntryObserver {
 protected:
  ~SoleFounderTest() override {
    for (const auto* loop : {&loop_, &log_, &flusher_, &background_}) {
      (*loop)->Halt();
    }
  }

  // Starts the member with this name, of `members`, on an empty directory.
  void Found(const std::string& name, const std::string& members) {
    options_.env = &env_;
    node::NodeOptions& node = options_.node;
    node.name = name;
    node.data_dir = name;
    node.initial_cluster = members;
    node.initial_advertise_peer_urls = {"http://" + name + ":2380"};
    node.advertise_client_urls = {"http://" + name + ":2379"};
    node.btree.initial_mmap_bytes = 1 << 20;
    node.wal_segment_bytes = 64 << 10;
    node_ = node::Node::Open(node, {.env = &env_,
                                    .loop = loop_.get(),
                                    .flusher = flusher_.get(),
                                    .background = background_.get(),
                                    .transport = &transport_,
                                    .log = log_.get(),
                                    .logger = Logger::Null(),
                                    .on_fatal = [](const Status&) {},
                                    .observer = this})
                .value();
    watch_ = WatchForOldPeers(&options_, node_.get(), loop_.get(),
                              [this](const Status& why) { fatal_ = why; });
    world_.RunFor(std::chrono::seconds(5));
    Call();
  }

  void Call() {
    if (watch_ == nullptr) return;
    if (node_->membership().members.size() == 1) ++calls_while_one_is_listed_;
    rpc::HttpRequest call;
    call.headers = {{"X-Raft-To", HexId(node_->member_id().value())}};
    watch_(call);
  }

  void OnReset(const node::AppliedPoint&) override {}
  void OnApplied(const node::AppliedPoint&, raft::EntryType,
                 std::string_view) override {
    Call();
  }
  void OnBatchEnd() override {}

  FakeEnv env_;
  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("node");
  const std::unique_ptr<SimLoop> log_ = world_.NewLoop("log");
  const std::unique_ptr<SimLoop> flusher_ = world_.NewLoop("flusher");
  const std::unique_ptr<SimLoop> background_ = world_.NewLoop("background");
  raft::FakeTransport transport_;
  ServerOptions options_;
  std::unique_ptr<node::Node> node_;
  std::function<void(const rpc::HttpRequest&)> watch_;
  int calls_while_one_is_listed_ = 0;
  Status fatal_;
};

TEST_F(SoleFounderTest, AFounderOfOneStops) {
  Found("a", "a=http://a:2380");
  EXPECT_TRUE(fatal_.ToString().contains("has a second cluster")) << fatal_;
}

// One of the three is the member that the first entry adds.
class FounderOfThreeTest : public SoleFounderTest,
                           public testing::WithParamInterface<const char*> {};

TEST_P(FounderOfThreeTest, ContinuesWhileItHasAppliedOnlyTheFirstEntry) {
  Found(GetParam(), "a=http://a:2380,b=http://b:2380,c=http://c:2380");
  EXPECT_GT(calls_while_one_is_listed_, 0);
  EXPECT_EQ(fatal_, Status::Ok());
}

INSTANTIATE_TEST_SUITE_P(Each, FounderOfThreeTest,
                         testing::Values("a", "b", "c"));

}  // namespace
}  // namespace strata::server
