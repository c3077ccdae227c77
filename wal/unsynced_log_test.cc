#include "wal/unsynced_log.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>

#include "base/testing/fake_env.h"
#include "tests/correctness/plants/planted.h"
#include "wal/format.h"
#include "wal/log_files.h"
#include "wal/wal.h"
#include "wal/wal_suite.h"

namespace strata::wal {
namespace {

constexpr char kBurstLog[] = "data/wal";
constexpr FakeEnvOptions kBurstDisk = {.file_bytes_max = 64 << 10};

WalOptions BurstOptions() {
  return {.segment_bytes = 3000, .max_batch_bytes = 1500};
}

raft::Entry BurstEntry(uint64_t index) {
  return MakeEntry(index, std::string(1 + index * 397 % 900, 'a' + index % 26));
}

// A writer that uses the log as a sole member does.
struct BurstWriter {
  Status Create(Env* env) {
    RETURN_IF_ERROR(env->MakeDirs("data"));
    ASSIGN_OR_RETURN(
        wal, Wal::Create(env, kBurstLog, "m", BurstOptions(), Logger::Null()));
    log = dynamic_cast<DeferrableLog*>(wal.get());
    return Write(1);
  }
  Status Write(int entries) {
    for (int i = 0; i < entries; ++i) {
      const raft::Entry entry = BurstEntry(written + 1);
      wal->Append({&entry, 1}, MakeState(1, written));
      RETURN_IF_ERROR(wal->Write());
      ++written;
    }
    return Status::Ok();
  }
  Status Sync() {
    RETURN_IF_ERROR(wal->Sync());
    synced = written;
    return Status::Ok();
  }
  Status Flush() {
    if (!log->defers_syncs()) RETURN_IF_ERROR(Sync());
    applied = written;
    return Status::Ok();
  }
  Status Release() {
    wal->AppendHardState(MakeState(1, written));
    wal->AppendSnapshot({LogIndex(applied), Term(1)});
    RETURN_IF_ERROR(log->defers_syncs() ? wal->Write() : Sync());
    return wal->ReleaseTo(LogIndex(applied), /*keep=*/1);
  }
  Status Run(Env* env) {
    RETURN_IF_ERROR(Create(env));
    RETURN_IF_ERROR(Flush());
    for (int burst = 0; burst < 2; ++burst) {
      RETURN_IF_ERROR(Write(2));
      RETURN_IF_ERROR(Sync());
      log->DeferSyncs();
      RETURN_IF_ERROR(Write(10));
      RETURN_IF_ERROR(Flush());
      RETURN_IF_ERROR(Write(7));
      RETURN_IF_ERROR(Release());
      RETURN_IF_ERROR(Write(3));
      RETURN_IF_ERROR(Sync());
    }
    return Write(1);
  }

  std::unique_ptr<Wal> wal;
  DeferrableLog* log = nullptr;
  uint64_t written = 0;
  uint64_t synced = 0;
  uint64_t applied = 0;  // the database's index
};

// Recovers as a member does. Returns the last entry, if all are as written.
StatusOr<uint64_t> RecoverBurst(Env* env, LogIndex applied) {
  ASSIGN_OR_RETURN(const auto left, ReadUnsyncedLog(env, kBurstLog, applied));
  if (left.has_value()) {
    RETURN_IF_ERROR(ReplaceUnsyncedLog(env, kBurstLog, *left, applied, {}));
  }
  ASSIGN_OR_RETURN(const auto starts, Wal::ReadSnapshots(env, kBurstLog));
  if (starts.empty()) return DataLossError("no snapshot");
  WalContent content;
  RETURN_IF_ERROR(Wal::Open(env, kBurstLog, starts.back(), applied,
                            BurstOptions(), Logger::Null(), &content)
                      .status());
  RETURN_IF_ERROR(RemoveUnsyncedMarker(env, kBurstLog));
  uint64_t last = starts.back().index.value();
  for (const raft::Entry& entry : content.entries) {
    if (entry != BurstEntry(++last)) return InternalError("a wrong entry");
  }
  return last;
}

// The first crash that loses what it must not; empty if there is none.
std::string FirstBadBurstCrash() {
  for (uint64_t point = 1;; ++point) {
    FakeEnv env(kBurstDisk);
    env.PowerOffAt(point);
    BurstWriter writer;
    if (writer.Run(&env).ok()) return "";
    if (writer.applied == 0) continue;
    for (uint64_t seed = 0; seed < 8; ++seed) {
      const auto after =
          env.AfterPowerLoss(seed == 0   ? PowerLoss::Everything()
                             : seed == 1 ? PowerLoss::Nothing()
                                         : PowerLoss::Random(point * 8 + seed));
      const auto last = RecoverBurst(after.get(), LogIndex(writer.applied));
      if (last.ok() && *last >= (seed == 0 ? writer.written : writer.synced)) {
        continue;
      }
      return "point " + std::to_string(point) + ", seed " +
             std::to_string(seed) + ": " + last.status().ToString();
    }
  }
}

TEST(UnsyncedLogTest, EveryCrashLeavesAPrefixWithTheSyncedEntries) {
  EXPECT_EQ(FirstBadBurstCrash(), "");
  for (const char* name : {"wal/skip_marker", "wal/sync_only_last_segment",
                           "wal/release_before_names"}) {
    const planted::Scope mistake(name);
    EXPECT_NE(FirstBadBurstCrash(), "") << name;
  }
}

// The writer has been killed, and the database has its first entry.
class KilledBurstTest : public testing::Test {
 protected:
  void Kill(int entries) {
    BurstWriter writer;
    CHECK_OK(writer.Create(&env_));
    writer.log->DeferSyncs();
    CHECK_OK(writer.Write(entries - 1));
  }
  std::unique_ptr<FakeEnv> Copy() const {
    return env_.AfterPowerLoss(PowerLoss::Everything());
  }

  FakeEnv env_{kBurstDisk};
};

TEST_F(KilledBurstTest, ACrashDuringTheRecoveryLosesNothing) {
  Kill(20);
  for (uint64_t point = 1;; ++point) {
    const auto env = Copy();
    env->PowerOffAt(point);
    if (RecoverBurst(env.get(), LogIndex(1)).ok()) break;
    for (uint64_t seed = 0; seed < 8; ++seed) {
      const auto after = env->AfterPowerLoss(PowerLoss::Random(seed));
      ASSERT_EQ(RecoverBurst(after.get(), LogIndex(1)).value(), 20U) << point;
    }
  }
}

TEST_F(KilledBurstTest, AFlippedBitIsNotTakenForALostSector) {
  Kill(4);
  for (const std::string& name :
       {SegmentName().ToString(), std::string(kUnsyncedMarker)}) {
    const std::string path = JoinPath(kBurstLog, name);
    const size_t end =
        ReadFile(&env_, path, 1 << 20).value().find_last_not_of('\0');
    int refused = 0;
    for (size_t offset = 0; offset < end; ++offset) {
      const auto env = Copy();
      env->FlipBit(path, offset, offset % 7);
      const StatusOr<uint64_t> last = RecoverBurst(env.get(), LogIndex(1));
      refused += last.ok() ? 0 : 1;
      EXPECT_TRUE(last.ok() ? *last == 4 : IsDamage(last.status()))
          << name << " offset " << offset << ": " << last.status().ToString();
    }
    EXPECT_GT(refused, 0);
  }
}

TEST_F(KilledBurstTest, AProgramThatIgnoresTheMarkerOutdatesIt) {
  Kill(20);
  EXPECT_TRUE(ReadUnsyncedLog(&env_, kBurstLog, LogIndex(1))->has_value());
  WalContent content;
  const auto other = Wal::Open(&env_, kBurstLog, {}, LogIndex(1),
                               BurstOptions(), Logger::Null(), &content)
                         .value();
  other->AppendHardState(MakeState(2, 20));
  ASSERT_EQ(other->Sync(), Status::Ok());
  EXPECT_FALSE(ReadUnsyncedLog(&env_, kBurstLog, LogIndex(1))->has_value());
}

TEST(UnsyncedLogTest, ALossBeforeTheMarkersCommitIsNamed) {
  FakeEnv env(kBurstDisk);
  BurstWriter writer;
  ASSERT_EQ(writer.Create(&env), Status::Ok());
  ASSERT_EQ(writer.Write(2), Status::Ok());
  ASSERT_EQ(writer.Sync(), Status::Ok());
  writer.log->DeferSyncs();
  const auto killed = env.AfterPowerLoss(PowerLoss::Everything());
  const std::string path = JoinPath(kBurstLog, SegmentName().ToString());
  ASSERT_EQ(killed->Open(path, OpenMode::kReadWrite).value()->Resize(1024),
            Status::Ok());
  const Status status =
      ReadUnsyncedLog(killed.get(), kBurstLog, LogIndex(1)).status();
  EXPECT_EQ(status.code(), Code::kDataLoss);
  EXPECT_TRUE(status.ToString().contains(path + " offset ")) << status;
  EXPECT_TRUE(status.ToString().contains("entry 3 was synced")) << status;
}

// A replacement would remove the other segments, and still not open.
TEST(UnsyncedLogTest, ALogWithoutItsSyncedSegmentIsNotReplaced) {
  FakeEnv env(kBurstDisk);
  BurstWriter writer;
  ASSERT_EQ(writer.Create(&env), Status::Ok());
  ASSERT_EQ(writer.Write(10), Status::Ok());
  ASSERT_EQ(writer.Flush(), Status::Ok());
  writer.log->DeferSyncs();
  const auto killed = env.AfterPowerLoss(PowerLoss::Everything());
  const std::string last = JoinPath(
      kBurstLog, ListSegments(killed.get(), kBurstLog)->back().ToString());
  ASSERT_EQ(killed->Remove(last), Status::Ok());
  const Status status =
      ReadUnsyncedLog(killed.get(), kBurstLog, LogIndex(writer.applied))
          .status();
  EXPECT_EQ(status.code(), Code::kDataLoss);
  EXPECT_TRUE(status.ToString().contains(last)) << status;
}

TEST(UnsyncedLogTest, SyncsNoSegmentUntilItMustForget) {
  FakeEnv env(kBurstDisk);
  int syncs = 0;
  env.SetObserver([&syncs](const DiskAccess& access) {
    syncs += access.operation == DiskOperation::kSync ? 1 : 0;
  });
  BurstWriter writer;
  ASSERT_EQ(writer.Create(&env), Status::Ok());
  writer.log->DeferSyncs();
  syncs = 0;
  ASSERT_EQ(writer.Write(30), Status::Ok());
  ASSERT_EQ(writer.Flush(), Status::Ok());
  ASSERT_EQ(writer.Release(), Status::Ok());
  EXPECT_EQ(syncs, 0);
  writer.wal->Forget();
  ASSERT_EQ(writer.Write(1), Status::Ok());
  writer.log->DeferSyncs();
  EXPECT_FALSE(writer.log->defers_syncs());
  EXPECT_FALSE(env.Exists(JoinPath(kBurstLog, kUnsyncedMarker)));
}

}  // namespace
}  // namespace strata::wal
