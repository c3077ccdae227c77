#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/testing/fake_env.h"
#include "node/node.h"
#include "node/testing/requests.h"
#include "node/testing/sim_node.h"

// A single member whose disk fills up.
namespace strata::node {
namespace {

// A disk under a quota: it reports more free space than it grants.
class QuotaEnv : public FakeEnv {
 public:
  StatusOr<uint64_t> FreeBytes(const std::string& path) override {
    return overstates ? uint64_t{1} << 40 : FakeEnv::FreeBytes(path);
  }
  bool overstates = false;
};

class FullDiskTest : public testing::Test {
 protected:
  using Request = etcdserverpb::InternalRaftRequest;

  static constexpr uint64_t kDiskBytes = 5 << 20;
  static constexpr size_t kLargeBytes = 20'000;

  FullDiskTest() {
    env_.SetCapacity(kDiskBytes);
    node_.options().wal_segment_bytes = 1 << 20;
    node_.options().max_request_bytes = 24 << 10;
  }
  void TearDown() override { EXPECT_EQ(node_.fatal(), Status::Ok()); }

  // Writes `batch` new keys per request until that is refused; returns how many
  // bytes of keys and values were accepted. Keys alternate between two
  // prefixes.
  uint64_t Fill(size_t value_bytes, int batch = 1, int64_t lease = 0) {
    for (uint64_t bytes = 0; bytes < 2 * kDiskBytes;) {
      Request request;
      for (int i = 0; i < batch; ++i) {
        auto* put = request.mutable_txn()->add_success()->mutable_request_put();
        ++keys_;
        put->set_key((keys_ % 2 == 0 ? "a/" : "b/") + std::to_string(keys_) +
                     key_suffix_);
        put->set_value(std::string(value_bytes, 'v'));
        put->set_lease(lease);
        bytes += put->key().size() + value_bytes;
      }
      const Revision before = node_->store()->revision();
      const Status status = node_.Propose(std::move(request)).status();
      node_.RunFor(std::chrono::milliseconds(10));
      if (status.ok()) continue;
      EXPECT_EQ(status.code(), Code::kResourceExhausted) << status;
      EXPECT_EQ(status, node_->CheckDiskSpace());
      Settle();
      EXPECT_EQ(node_->store()->revision(), before);
      EXPECT_EQ(node_->store()->flushed(), node_->store()->applied());
      return bytes;
    }
    ADD_FAILURE() << "the disk does not fill up";
    return 0;
  }

  Status Delete(const std::string& from, const std::string& to) {
    return node_.Propose(requests::Delete(from, to)).status();
  }
  Status Compact() {
    const int64_t revision = node_->store()->revision().value();
    const Status status = node_.Propose(requests::Compact(revision)).status();
    Settle();
    return status;
  }
  void Settle() { node_.RunFor(std::chrono::seconds(10)); }

  void FillAndFreeTwice(size_t value_bytes, int batch, uint64_t least_bytes) {
    ASSERT_EQ(node_.Open(), Status::Ok());
    for (int round = 0; round < 2; ++round) {
      EXPECT_GT(Fill(value_bytes, batch), least_bytes) << round;
      EXPECT_FALSE(node_.Put("k", "").ok());
      ASSERT_EQ(Delete("a", "c"), Status::Ok());
      ASSERT_EQ(Compact(), Status::Ok());
      EXPECT_EQ(node_->CheckDiskSpace(), Status::Ok());
      // A compaction keeps the tombstones of its own revision.
      ASSERT_TRUE(node_.Put("k", "").ok());
      ASSERT_EQ(Compact(), Status::Ok());
    }
  }

  QuotaEnv env_;
  SimNode node_{&env_};
  int keys_ = 0;
  std::string key_suffix_;
};

TEST_F(FullDiskTest, LargeValuesAreFreedAgainAndAgain) {
  FillAndFreeTwice(kLargeBytes, 1, kDiskBytes * 2 / 3);
}

// Their tombstones take almost as much space as they do.
TEST_F(FullDiskTest, LongKeysWithoutValuesAreFreedByOneDelete) {
  key_suffix_ = std::string(300, 'k');
  FillAndFreeTwice(0, 50, kDiskBytes / 4);
}

TEST_F(FullDiskTest, AQuotaThatTheFileSystemDoesNotReportIsFreedToo) {
  env_.overstates = true;
  FillAndFreeTwice(kLargeBytes, 1, kDiskBytes / 2);
}

// The compaction copies every leaf, more than the reserve can hold at one time.
TEST_F(FullDiskTest, EverySecondValueIsFreed) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  Fill(kLargeBytes);
  ASSERT_EQ(Delete("a", "b"), Status::Ok());
  ASSERT_EQ(Compact(), Status::Ok());
  EXPECT_GT(Fill(kLargeBytes), kDiskBytes / 5);
  EXPECT_EQ(node_.Get("b/1"), std::string(kLargeBytes, 'v'));
}

TEST_F(FullDiskTest, ALeaseIsRevokedAndAnAlarmDisarmed) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  Request grant, revoke, alarm;
  grant.mutable_lease_grant()->set_id(7);
  grant.mutable_lease_grant()->set_ttl(100'000);
  ASSERT_TRUE(node_.Propose(grant).ok());
  Fill(1000, 10, /*lease=*/7);
  alarm.mutable_alarm()->set_alarm(etcdserverpb::NOSPACE);
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  ASSERT_TRUE(node_.Propose(alarm).ok());
  alarm.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  ASSERT_TRUE(node_.Propose(alarm).ok());
  revoke.mutable_lease_revoke()->set_id(7);
  ASSERT_TRUE(node_.Propose(revoke).ok());
  ASSERT_EQ(Compact(), Status::Ok());
  EXPECT_TRUE(node_.Put("k", "v").ok());
}

TEST_F(FullDiskTest, APutInANestedTransactionIsRefused) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  Fill(kLargeBytes);
  Request request;
  auto* nested = request.mutable_txn()->add_success()->mutable_request_txn();
  nested->add_success()->mutable_request_delete_range()->set_key("a/2");
  EXPECT_TRUE(node_.Propose(request).ok());
  nested->add_success()->mutable_request_put()->set_key("k");
  EXPECT_EQ(node_.Propose(request).status().code(), Code::kResourceExhausted);
}

TEST_F(FullDiskTest, TheLogDoesNotFillTheDisk) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  for (uint64_t i = 1; i * kLargeBytes < 3 * kDiskBytes; ++i) {
    ASSERT_EQ(node_.Put("k", std::string(kLargeBytes, 'v')).status(),
              Status::Ok());
    if (i % 20 == 0) {
      ASSERT_EQ(Compact(), Status::Ok());
    }
  }
}

TEST_F(FullDiskTest, RequestsThatFreeNothingDoNotUseUpTheReserve) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  Fill(kLargeBytes);
  for (int i = 0; i < 200; ++i) {
    ASSERT_EQ(Delete(std::string(kLargeBytes, 'x'), ""), Status::Ok()) << i;
    node_.RunFor(std::chrono::milliseconds(100));
  }
}

TEST_F(FullDiskTest, TheReserveSurvivesPowerLossesAndAnotherProgram) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  Fill(kLargeBytes);
  for (uint64_t seed = 0; seed < 5; ++seed) {
    node_.Kill();
    env_.Crash(PowerLoss::Random(seed));
    ASSERT_EQ(node_.Open(), Status::Ok());
    EXPECT_EQ(node_.Get("a/2"), std::string(kLargeBytes, 'v'));
    EXPECT_FALSE(node_->CheckDiskSpace().ok());
    Settle();
  }
  node_.Kill();
  env_.SetCapacity(env_.UsedBytes());
  ASSERT_EQ(node_.Open(), Status::Ok());
  ASSERT_EQ(Delete("a", "c"), Status::Ok());
  ASSERT_EQ(Compact(), Status::Ok());
  EXPECT_TRUE(node_.Put("k", "v").ok());
}

TEST_F(FullDiskTest, WithoutAnyReserveItStillStartsAndServesReads) {
  ASSERT_EQ(node_.Open(), Status::Ok());
  Fill(kLargeBytes);
  env_.SetCapacity(0);
  for (size_t bytes = kLargeBytes; bytes > 0; bytes /= 2) {
    while (Delete(std::string(bytes, 'x'), "").ok()) continue;
  }
  const Term term = node_->replication().term;
  for (int start = 0; start < 3; ++start) {
    ASSERT_EQ(node_.Open(), Status::Ok());
    EXPECT_EQ(node_.Get("a/2"), std::string(kLargeBytes, 'v'));
  }
  EXPECT_LT(node_->replication().term, term + 3);
  env_.SetCapacity(2 * kDiskBytes);
  Settle();
  ASSERT_TRUE(node_.Put("k", "v").ok());
  ASSERT_EQ(node_.Open(), Status::Ok());
  EXPECT_EQ(node_.Get("k"), "v");
}

TEST_F(FullDiskTest, WithPlentyOfSpaceThereIsNoReserveFile) {
  const std::string reserve = "data/member/reserve";
  env_.SetCapacity(100 * kDiskBytes);
  ASSERT_EQ(node_.Open(), Status::Ok());
  ASSERT_TRUE(node_.Put("k", "v").ok());
  Settle();
  EXPECT_FALSE(env_.Exists(reserve));
  env_.SetCapacity(env_.UsedBytes());  // another program takes all the rest
  Fill(kLargeBytes);
  EXPECT_TRUE(env_.Exists(reserve));
  env_.SetCapacity(100 * kDiskBytes);
  Settle();
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(node_.Put("k", std::string(kLargeBytes, 'v')).ok());
  }
  Settle();
  EXPECT_FALSE(env_.Exists(reserve));
}

}  // namespace
}  // namespace strata::node
