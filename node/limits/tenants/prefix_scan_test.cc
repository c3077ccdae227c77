#include "node/limits/tenants/prefix_scan.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "base/testing/fake_env.h"
#include "node/proto/raft_internal.pb.h"
#include "node/testing/sim_node.h"

namespace strata::node {
namespace {

class PrefixScanTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(node_.Open().ok()); }
  void Put(const std::string& key, size_t value_bytes) {
    auto* const put =
        batch_.mutable_txn()->add_success()->mutable_request_put();
    put->set_key(key);
    put->set_value(std::string(value_bytes, 'v'));
    if (batch_.txn().success_size() == 128) Commit();
  }
  void Commit() {
    if (!batch_.has_txn()) return;
    ASSERT_TRUE(node_.Propose(batch_).ok());
    batch_.Clear();
  }
  std::map<std::string, PrefixSize> Scan(const PrefixScanOptions& options) {
    Commit();
    PrefixScan scan(node_->store(), options);
    for (bool finished = false; !finished;) {
      const StatusOr<bool> step = scan.Step();
      EXPECT_TRUE(step.ok());
      finished = !step.ok() || *step;
    }
    keys_read_ = scan.keys_read();
    std::map<std::string, PrefixSize> sizes;
    for (const PrefixSize& size : scan.result()) sizes[size.prefix] = size;
    return sizes;
  }

  FakeEnv env_;
  SimNode node_{&env_};
  etcdserverpb::InternalRaftRequest batch_;
  uint64_t keys_read_ = 0;
};

TEST_F(PrefixScanTest, ASmallStoreIsMeasuredExactly) {
  EXPECT_EQ(Scan({}).at("").keys, 0);
  for (int i = 100; i < 200; ++i) Put("/r/only/a/" + std::to_string(i), 7);
  Put("/r/only/b/1", 1000);
  Put("top", 0);
  Put(std::string("\0", 1), 0);
  Put("\xff/\xff", 2);
  std::string text;
  for (const auto& [prefix, size] : Scan({})) {
    EXPECT_FALSE(size.estimated) << prefix;
    text += prefix + " " + std::to_string(static_cast<int>(size.keys)) + " " +
            std::to_string(static_cast<int>(size.bytes)) + ";";
  }
  EXPECT_EQ(text,
            " 104 3020;/r/only/ 101 3011;/r/only/a/ 100 2000;"
            "/r/only/b/ 1 1011;\xff/ 1 5;");
  EXPECT_EQ(node_->stats().store.ranges, 0u);
}

TEST_F(PrefixScanTest, ALargeStoreIsSampled) {
  for (int i = 10000; i < 16000; ++i) {
    Put("/r/pods/" + std::to_string(i), 80 + i * 7 % 41);
  }
  for (int i = 1000; i < 3000; ++i) {
    Put("/r/users/" + std::to_string(i) + "/name", 0);
  }
  // Few keys, but most of the bytes.
  for (int i = 10; i < 30; ++i) Put("/r/scopes/" + std::to_string(i), 0);
  for (int i = 10; i < 30; ++i) Put("/r/secrets/" + std::to_string(i), 50000);
  const auto sizes = Scan({.max_prefixes = 5, .parts = 32, .keys_per_part = 4});
  EXPECT_LE(keys_read_, 5u * 32 * 4);
  EXPECT_LE(sizes.size(), 11u);
  EXPECT_EQ(sizes.at("").keys, 8040);
  EXPECT_EQ(sizes.at("/r/users/").keys, 2000);
  EXPECT_EQ(sizes.at("/r/pods/").keys, 6000);
  EXPECT_TRUE(sizes.at("/r/pods/").estimated);
  EXPECT_NEAR(sizes.at("/r/pods/").bytes, 6000 * 113, 6000 * 113 * 0.1);
  EXPECT_NEAR(sizes.at("/r/secrets/").bytes, 20 * 50013, 1);
}

TEST_F(PrefixScanTest, KeysThatDifferOnlyAfterALongPrefixAreNotSplit) {
  for (int i = 0; i < 100; ++i) {
    Put("a/" + std::string(2000, 'x') + "/" + std::to_string(i), 0);
  }
  const auto sizes = Scan({});
  EXPECT_EQ(sizes.size(), 2u);
  EXPECT_EQ(sizes.at("a/").keys, 100);
}

}  // namespace
}  // namespace strata::node
