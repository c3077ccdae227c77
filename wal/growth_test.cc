// The log starts small and grows; wal/format.md, "Growth" and "Checkpoint".

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "wal/format.h"
#include "wal/wal.h"
#include "wal/wal_suite.h"

namespace strata::wal {
namespace {

class GrowthTest : public ::testing::Test {
 protected:
  static constexpr char kLog[] = "/data/member/wal";
  static constexpr uint64_t kFullBytes = 2 << 20;

  GrowthTest() {
    wal_ = Wal::Create(&env_, kLog, "m", options_, Logger::Null()).value();
  }
  ~GrowthTest() override {
    wal_.reset();
    loop_->Halt();
  }

  Status Append(uint64_t bytes) {
    const uint64_t index = ledger_.synced.last_index().value() + 1;
    ledger_.Append(wal_.get(), MakeEntry(index, std::string(bytes, 'x')));
    ledger_.Append(wal_.get(), MakeState(1, index));
    return ledger_.Sync(wal_.get());
  }
  void Reopen() {
    wal_.reset();
    WalContent content;
    auto wal =
        Wal::Open(&env_, kLog, ledger_.start, ledger_.synced.last_index(),
                  options_, Logger::Null(), &content);
    ASSERT_TRUE(wal.ok()) << wal.ToString();
    wal_ = *std::move(wal);
    EXPECT_TRUE(ledger_.Accept(content));
  }
  // Runs the background loop, and returns how many bytes it wrote.
  uint64_t WriteZeros() {
    uint64_t bytes = 0;
    env_.SetObserver([&](const DiskAccess& access) {
      if (access.operation == DiskOperation::kWrite) bytes += access.size;
    });
    world_.RunFor(std::chrono::seconds(10));
    env_.SetObserver(nullptr);
    return bytes;
  }

  FakeEnv env_;
  SimWorld world_;
  std::unique_ptr<SimLoop> loop_ = world_.NewLoop("background");
  WalOptions options_{.segment_bytes = kFullBytes, .background = loop_.get()};
  Ledger ledger_;
  std::unique_ptr<Wal> wal_;
};

TEST_F(GrowthTest, AStartWritesNoZeros) {
  ASSERT_TRUE(Append(100).ok());
  EXPECT_EQ(WriteZeros(), 0U);
  EXPECT_LE(env_.UsedBytes(), 324U << 10);  // with the synced file's block
  ASSERT_TRUE(Append(kFullBytes * 3 / 4).ok());
  Reopen();
  ASSERT_TRUE(Append(100).ok());
  EXPECT_EQ(WriteZeros(), 0U);
}

// A batch that is written over zeros changes no metadata, so its sync is fast.
TEST_F(GrowthTest, ZerosStayAheadOfTheRecords) {
  constexpr uint64_t kFirstBytes = 64 << 10;
  uint64_t zeros = kFirstBytes;  // those of Create
  while (wal_->GetStats().segments < 3) {
    ASSERT_TRUE(Append(4000).ok());
    zeros += WriteZeros();
    const Wal::Stats stats = wal_->GetStats();
    ASSERT_GE(zeros, stats.bytes_written + 20'000);
    ASSERT_LE(stats.last_segment_bytes, 3 * stats.bytes_written + kFirstBytes);
  }
  Reopen();
}

TEST_F(GrowthTest, ZerosAreWrittenOnlyWhileBatchesAreSmall) {
  // Appends two segments in batches of this size, and returns the zeros.
  const auto zeros_for = [this](uint64_t batch_bytes) {
    uint64_t zeros = 0;
    for (uint64_t i = 0; i < 2 * kFullBytes / batch_bytes; ++i) {
      EXPECT_TRUE(Append(batch_bytes).ok());
      zeros += WriteZeros();
    }
    return zeros;
  };
  zeros_for(10'000);
  EXPECT_EQ(zeros_for(10'000), 0U);
  EXPECT_GE(zeros_for(4000), kFullBytes * 3 / 2);
  zeros_for(100'000);
  EXPECT_EQ(zeros_for(100'000), 0U);
  Reopen();
}

TEST_F(GrowthTest, WithoutSpaceToDoubleABatchThatFitsIsAccepted) {
  env_.SetCapacity(env_.UsedBytes() + (20 << 10));
  ASSERT_TRUE(Append(50 << 10).ok());
  ASSERT_TRUE(Append(20 << 10).ok());
  EXPECT_EQ(Append(50 << 10).code(), Code::kResourceExhausted);
  ledger_.pending.clear();
  env_.SetCapacity(UINT64_MAX);
  ASSERT_TRUE(Append(50 << 10).ok());
  WriteZeros();
  Reopen();
}

TEST_F(GrowthTest, ARefusedBatchKeepsNoSpace) {
  constexpr uint64_t kPartBytes = 200 << 10;
  const uint64_t used = env_.UsedBytes();
  env_.SetCapacity(used + kPartBytes);
  const auto segment =
      env_.Open(JoinPath(kLog, SegmentName{}.ToString()), OpenMode::kReadWrite)
          .value();
  // As on ext4, an allocation that fails keeps the blocks that it got.
  env_.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kAllocate &&
        access.size > kPartBytes) {
      EXPECT_EQ(segment->Allocate(kPartBytes), Status::Ok());
    }
  });
  EXPECT_EQ(Append(1 << 20).code(), Code::kResourceExhausted);
  env_.SetObserver(nullptr);
  EXPECT_EQ(env_.UsedBytes(), used);
}

TEST_F(GrowthTest, APowerLossDuringAGrowthLeavesATornTail) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    wal_.reset();
    ASSERT_TRUE(env_.RemoveAll(kLog).ok());
    ledger_ = Ledger{};
    wal_ = Wal::Create(&env_, kLog, "m", options_, Logger::Null()).value();
    ASSERT_TRUE(Append(40'000).ok());
    ledger_.Append(wal_.get(), MakeEntry(2, std::string(40'000, 'y')));
    ASSERT_TRUE(wal_->Write().ok());
    wal_.reset();
    env_.Crash(PowerLoss::Random(seed));
    ASSERT_NO_FATAL_FAILURE(Reopen());
    ASSERT_TRUE(Append(40'000).ok());
    WriteZeros();
    ASSERT_NO_FATAL_FAILURE(Reopen());
  }
}

TEST_F(GrowthTest, AnOpenFromACheckpointReadsOnlyItsSegment) {
  ASSERT_TRUE(Append(500'000).ok());
  ASSERT_TRUE(wal_->StartSegment().ok());
  ledger_.start = {.index = LogIndex(1), .term = Term(1)};
  ledger_.Append(wal_.get(), ledger_.start);
  ASSERT_TRUE(ledger_.Sync(wal_.get()).ok());
  ASSERT_TRUE(wal_->ReleaseTo(LogIndex(1), 1).ok());
  EXPECT_EQ(wal_->GetStats().segments, 2U) << "etcd reads the first one";
  EXPECT_EQ(wal_->GetStats().last_segment_bytes, 64U << 10);
  ASSERT_TRUE(Append(100).ok());
  env_.Inject(
      {.operation = DiskOperation::kRead, .path_part = "0000000000000000-"});
  Reopen();
}

}  // namespace
}  // namespace strata::wal
