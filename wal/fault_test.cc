// A disk that is full or fails while the log is written.

#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <string>

#include "base/testing/fake_env.h"
#include "base/testing/sim_loop.h"
#include "wal/wal.h"
#include "wal/wal_suite.h"

namespace strata::wal {
namespace {

constexpr char kDirectory[] = "/data/member/wal";
constexpr uint64_t kSegmentBytes = 64 * 1024;

class FaultTest : public ::testing::Test {
 protected:
  ~FaultTest() override {
    wal_.reset();
    if (loop_ != nullptr) loop_->Halt();
  }
  void Create(bool background = false) {
    if (background) loop_ = world_.NewLoop("background");
    options_.background = loop_.get();
    auto wal =
        Wal::Create(&env_, kDirectory, "metadata", options_, Logger::Null());
    ASSERT_TRUE(wal.ok()) << wal.ToString();
    wal_ = *std::move(wal);
  }
  // One entry of `bytes` in a batch of its own.
  Status Append(uint64_t bytes) {
    const uint64_t index = ledger_.synced.last_index().value() + 1;
    ledger_.Append(wal_.get(), MakeEntry(index, std::string(bytes, 'x')));
    ledger_.Append(wal_.get(), MakeState(1, index));
    Status status = ledger_.Sync(wal_.get());
    if (!status.ok()) ledger_.pending.clear();  // the log dropped them too
    return status;
  }
  // Closes the log, opens it again and compares.
  void Reopen() {
    wal_.reset();
    WalContent content;
    auto wal =
        Wal::Open(&env_, kDirectory, WalSnapshot{}, ledger_.synced.last_index(),
                  options_, Logger::Null(), &content);
    ASSERT_TRUE(wal.ok()) << wal.ToString();
    EXPECT_TRUE(ledger_.synced.Matches(WalSnapshot{}, content));
    wal_ = *std::move(wal);
  }

  FakeEnv env_;
  SimWorld world_;
  std::unique_ptr<SimLoop> loop_;
  WalOptions options_{.segment_bytes = kSegmentBytes};
  Ledger ledger_;
  std::unique_ptr<Wal> wal_;
};

TEST_F(FaultTest, AFullDiskRefusesBatchesUntilThereIsSpace) {
  Create();
  env_.SetCapacity(env_.UsedBytes() + kSegmentBytes);  // for one more segment
  Status status;
  int batches = 0;
  while (batches < 100 && (status = Append(5000)).ok()) ++batches;
  EXPECT_EQ(status.code(), Code::kResourceExhausted) << status;
  EXPECT_EQ(batches, 2 * 13 - 2);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(Append(5000).code(), Code::kResourceExhausted);
  }
  // A batch that fits into the current segment still succeeds.
  EXPECT_TRUE(Append(10).ok());
  Reopen();
  EXPECT_EQ(Append(5000).code(), Code::kResourceExhausted);
  env_.SetCapacity(UINT64_MAX);
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(Append(5000).ok());
  Reopen();
}

TEST_F(FaultTest, AFullDiskIsMetInTheBackground) {
  Create(true);
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(env_.Exists(JoinPath(kDirectory, "1.tmp")));
  env_.SetCapacity(env_.UsedBytes());
  int batches = 0;
  while (batches < 100 && Append(5000).ok()) {
    ++batches;
    world_.RunFor(std::chrono::seconds(1));
  }
  EXPECT_EQ(batches, 24);  // the prepared segment is used too
  env_.SetCapacity(UINT64_MAX);
  EXPECT_TRUE(Append(5000).ok());
  world_.RunFor(std::chrono::seconds(1));
  EXPECT_TRUE(env_.Exists(JoinPath(kDirectory, "1.tmp")));
  Reopen();
}

TEST_F(FaultTest, ABatchLargerThanTheSegmentIsRefusedAsAWhole) {
  Create();
  env_.SetCapacity(env_.UsedBytes() + kSegmentBytes);
  EXPECT_TRUE(Append(100).ok());
  EXPECT_EQ(Append(3 * kSegmentBytes).code(), Code::kResourceExhausted);
  EXPECT_TRUE(Append(100).ok());
  Reopen();
}

TEST_F(FaultTest, NoSpaceToCreate) {
  env_.SetCapacity(kSegmentBytes / 2);
  EXPECT_EQ(Wal::Create(&env_, kDirectory, "m", options_, Logger::Null())
                .status()
                .code(),
            Code::kResourceExhausted);
  EXPECT_FALSE(Wal::Exists(&env_, kDirectory));
  env_.SetCapacity(UINT64_MAX);
  Create();
  EXPECT_TRUE(Append(10).ok());
}

// Fails each operation of a batch in turn, with and without a rotation.
TEST_F(FaultTest, AnyOtherFailureIsTheEnd) {
  for (const DiskOperation operation :
       {DiskOperation::kWrite, DiskOperation::kSync, DiskOperation::kSyncDir,
        DiskOperation::kRename, DiskOperation::kCreate}) {
    env_.ClearFaults();
    ASSERT_TRUE(env_.RemoveAll(kDirectory).ok());
    ledger_ = Ledger{};
    Create();
    ASSERT_TRUE(Append(100).ok());
    env_.Inject({.operation = operation, .path_part = "/wal"});
    Status status;
    for (int i = 0; i < 100 && status.ok(); ++i) status = Append(5000);
    EXPECT_EQ(status.code(), Code::kDataLoss) << status;
    EXPECT_EQ(Append(1), status);
    wal_->AppendSnapshot({.index = LogIndex(1), .term = Term(1)});
    EXPECT_EQ(wal_->Sync(), status);
    EXPECT_EQ(wal_->ReleaseTo(LogIndex(1), 1), status);
    wal_.reset();
  }
}

// Syncing the zeros also writes back the log's records. A failure is reported
// to that caller, and once to every other open file.
TEST_F(FaultTest, ASyncThatFailsInTheBackgroundIsTheEnd) {
  for (const bool first_segment : {true, false}) {
    env_.ClearFaults();
    ASSERT_TRUE(env_.RemoveAll(kDirectory).ok());
    options_.prewrite_bytes_per_second = 1 << 20;
    options_.segment_bytes = 1 << 20;
    ledger_ = Ledger{};
    Create(true);
    ASSERT_TRUE(Append(100).ok());
    // Zeros are written once the first segment grows.
    while (first_segment ? wal_->GetStats().last_segment_bytes <= kSegmentBytes
                         : wal_->GetStats().segments < 2) {
      ASSERT_TRUE(Append(5000).ok());
    }
    ledger_.Append(wal_.get(),
                   MakeEntry(ledger_.synced.last_index().value() + 1,
                             "written, not synced"));
    ASSERT_TRUE(wal_->Write().ok());
    env_.Inject({.operation = DiskOperation::kSync,
                 .path_part = first_segment ? ".wal" : "/1.tmp"});
    world_.RunFor(std::chrono::seconds(3));
    const Status status = wal_->Sync();
    EXPECT_EQ(status.code(), Code::kDataLoss) << status;
    EXPECT_EQ(Append(1), status);
    wal_.reset();
    loop_->Halt();
  }
}

// If the segment is not yet in use, another one is created.
TEST_F(FaultTest, ASegmentThatCannotBeFilledIsNotUsed) {
  Create(true);
  ASSERT_TRUE(Append(kSegmentBytes / 2).ok());  // its zeros are due now
  env_.Inject({.operation = DiskOperation::kWrite,
               .path_part = "1.tmp",
               .status = ErrnoError("injected", 28)});
  world_.RunFor(std::chrono::seconds(1));
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append(5000).ok());
  EXPECT_GT(wal_->GetStats().segments, 2U);
  Reopen();
}

// As on a copy-on-write file system, after `bytes` of the write.
DiskFault NoSpaceFor(DiskOperation operation, uint64_t bytes = 0) {
  return {.operation = operation,
          .bytes = bytes,
          .status = ErrnoError("injected", ENOSPC)};
}

TEST_F(FaultTest, NoSpaceForAnOverwriteLeavesNothingOfTheBatch) {
  Create();
  // Nothing, a part of the entry, and all of it.
  for (const uint64_t bytes : {0, 700, 6000}) {
    env_.Inject(NoSpaceFor(DiskOperation::kWrite, bytes));
    EXPECT_EQ(Append(5000).code(), Code::kResourceExhausted);
    for (uint64_t seed = 0; seed < 5; ++seed) {
      const auto disk = env_.AfterPowerLoss(PowerLoss::Random(seed));
      WalContent content;
      ASSERT_TRUE(Wal::Open(disk.get(), kDirectory, WalSnapshot{}, LogIndex(),
                            options_, Logger::Null(), &content)
                      .ok());
      EXPECT_TRUE(ledger_.synced.Matches(WalSnapshot{}, content));
    }
    EXPECT_EQ(Append(10), Status::Ok());
    Reopen();
  }
}

TEST_F(FaultTest, NoSpaceForALaterPartRemovesTheSyncedOnes) {
  options_.max_batch_bytes = 4096;
  Create();
  for (uint64_t i = 1; i <= 3; ++i)
    ledger_.Append(wal_.get(), MakeEntry(i, std::string(3000, 'x')));
  DiskFault fault = NoSpaceFor(DiskOperation::kWrite);
  fault.skip = 2;
  env_.Inject(fault);
  EXPECT_EQ(wal_->Sync().code(), Code::kResourceExhausted);
  ledger_.pending.clear();
  Reopen();
}

TEST_F(FaultTest, ATornRecordThatCannotBeCutYetIsCutBeforeTheNextWrite) {
  Create();
  for (const bool rotates : {false, true}) {
    env_.Inject(NoSpaceFor(DiskOperation::kWrite, 700));
    DiskFault cut = NoSpaceFor(DiskOperation::kResize);
    cut.count = 2;
    env_.Inject(cut);
    EXPECT_EQ(Append(5000).code(), Code::kResourceExhausted);
    EXPECT_EQ((rotates ? wal_->StartSegment() : Append(10)).code(),
              Code::kResourceExhausted);
    EXPECT_EQ(Append(10), Status::Ok());
    Reopen();
  }
}

// ResourceExhausted would promise that no open finds the entry.
TEST_F(FaultTest, AWholeRecordThatCannotBeCutIsTheEnd) {
  Create();
  env_.Inject(NoSpaceFor(DiskOperation::kWrite, 6000));
  env_.Inject(NoSpaceFor(DiskOperation::kResize));
  const Status status = Append(5000);
  EXPECT_EQ(status.code(), Code::kUnknown) << status;
  EXPECT_EQ(Append(1), status);
}

TEST_F(FaultTest, ASyncThatFindsNoSpaceIsTheEndButNoDamage) {
  Create();
  env_.Inject(NoSpaceFor(DiskOperation::kSync));
  const Status status = Append(5000);
  EXPECT_EQ(status.code(), Code::kUnknown) << status;
  EXPECT_EQ(status.reason(), Reason::kDiskFull);
  EXPECT_EQ(Append(1), status);
}

// A failure to release unused space does not fail the write.
TEST_F(FaultTest, UnusedSpaceThatStays) {
  Create();
  env_.Inject({.operation = DiskOperation::kResize, .count = 100});
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append(5000).ok());
  EXPECT_GT(wal_->GetStats().segments, 2U);
  Reopen();
}

TEST_F(FaultTest, AReadThatFailsChangesNothing) {
  Create();
  ASSERT_TRUE(Append(100).ok());
  wal_.reset();
  const uint64_t operations = env_.operations();
  env_.Inject({.operation = DiskOperation::kRead});
  WalContent content;
  const auto wal = Wal::Open(&env_, kDirectory, WalSnapshot{}, LogIndex(1),
                             options_, Logger::Null(), &content);
  EXPECT_EQ(wal.status().code(), Code::kDataLoss);
  EXPECT_EQ(env_.operations(), operations);
  Reopen();
}

TEST_F(FaultTest, WithoutFsyncNothingIsSynced) {
  options_.fsync = false;
  Create();
  int syncs = 0;
  env_.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kSync ||
        access.operation == DiskOperation::kSyncDir) {
      ++syncs;
    }
  });
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Append(5000).ok());
  EXPECT_EQ(syncs, 0);
  Reopen();
}

TEST_F(FaultTest, OneWriteAndOneSyncForABatch) {
  Create();
  int writes = 0;
  int syncs = 0;
  env_.SetObserver([&](const DiskAccess& access) {
    writes += access.operation == DiskOperation::kWrite &&
              access.path.ends_with(".wal");
    syncs += access.operation == DiskOperation::kSync ? 1 : 0;
    EXPECT_NE(access.operation, DiskOperation::kAllocate);
  });
  for (uint64_t i = 1; i <= 100; ++i) {
    ledger_.Append(wal_.get(), MakeEntry(i, std::string(100, 'x')));
  }
  ASSERT_TRUE(ledger_.Sync(wal_.get()).ok());
  EXPECT_EQ(writes, 1);
  EXPECT_EQ(syncs, 1);
  ASSERT_TRUE(wal_->Sync().ok());
  EXPECT_EQ(syncs, 1);  // nothing was pending
  env_.SetObserver(nullptr);
}

}  // namespace
}  // namespace strata::wal
