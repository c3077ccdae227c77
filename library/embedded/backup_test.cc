#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "base/posix/stderr_logger.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "strata/restore.h"

namespace strata {
namespace {

// The keys, the history and the leases.
std::string Describe(Db* db) {
  const DbStats stats = db->GetStats().value();
  std::string text = std::to_string(stats.oldest_revision.value());
  const auto add = [&text](const KeyValue& kv) {
    text.append(kv.key).append(kv.value);
    text += std::to_string(kv.mod_revision.value() + kv.lease.value());
  };
  for (const KeyValue& kv : db->NewIterator()) add(kv);
  for (const auto& change : db->Changes({.after = stats.oldest_revision})) {
    add(*change.kv);
  }
  std::vector<LeaseId> leases = db->ListLeases().value();
  std::sort(leases.begin(), leases.end());
  for (const LeaseId id : leases) text += std::to_string(id.value());
  return text;
}

class BackupTest : public testing::Test {
 protected:
  // Writes stay in the log until the writer takes a snapshot.
  std::unique_ptr<Db> Open(const std::string& path, DbOptions options = {}) {
    options.env = &env_;
    options.btree.initial_mmap_bytes = 0;
    options.batch_interval = std::chrono::hours(1);
    return Db::Open(path, options).value();
  }
  StatusOr<Revision> Restore(const std::string& path) {
    return RestoreBackup("/backup", path,
                         {.keep_revision = true, .env = &env_});
  }
  static void Fill(Db* db, char letter, LeaseId lease) {
    ASSERT_TRUE(db->GrantLease(600, lease).ok());
    for (int i = 0; i < 200; ++i) {
      ASSERT_TRUE(db->Put({.key = std::to_string(i + letter),
                           .value = std::string(size_t{40} * i, letter),
                           .lease = lease})
                      .ok());
    }
  }

  FakeEnv env_;
};

TEST_F(BackupTest, AReadersSnapshotMergesTheFileAndTheLog) {
  for (const auto compression : {Compression::kNone, Compression::kZstd}) {
    const std::string path = compression == Compression::kNone ? "/a" : "/b";
    const auto writer = Open(path, {.compression = compression});
    Fill(writer.get(), 'a', LeaseId(1));
    ASSERT_EQ(writer->Snapshot("/flushed"), Status::Ok());
    Fill(writer.get(), 'z', LeaseId(2));
    ASSERT_EQ(writer->RevokeLease(LeaseId(1)), Status::Ok());
    const std::string expected = Describe(writer.get());
    const auto reader = Open(path, {.read_only = true});
    Fill(writer.get(), 'm', LeaseId(3));
    ASSERT_EQ(writer->Compact(Revision(300)), Status::Ok());

    ASSERT_EQ(reader->Snapshot("/backup"), Status::Ok());
    EXPECT_EQ(Restore(path + "1").value(), reader->revision());
    EXPECT_TRUE(Describe(Open(path + "1").get()) == expected);

    ASSERT_EQ(reader->Refresh(), Status::Ok());
    ASSERT_EQ(reader->Snapshot("/backup"), Status::Ok());
    EXPECT_EQ(Restore(path + "2").value(), writer->revision());
    EXPECT_TRUE(Describe(Open(path + "2").get()) == Describe(writer.get()));
  }
}

TEST_F(BackupTest, ADamagedSnapshotCreatesNothing) {
  ASSERT_EQ(Open("/d")->Snapshot("/backup"), Status::Ok());
  EXPECT_EQ(Restore("/empty").value(), Revision(1));
  ASSERT_EQ(env_.Open("/backup", OpenMode::kReadWrite)
                .value()
                ->WriteAt(9000, "damage"),
            Status::Ok());
  EXPECT_EQ(Restore("/damaged").status().code(), Code::kDataLoss);
  EXPECT_FALSE(env_.Exists("/damaged"));
}

TEST_F(BackupTest, ASnapshotDoesNotTakeTheFileOfAnotherProcess) {
  const auto db = Open("/d");
  auto other = env_.Open("/backup.part", OpenMode::kCreateNew).value();
  ASSERT_EQ(other->Lock(), Status::Ok());
  EXPECT_EQ(db->Snapshot("/backup").code(), Code::kAborted);
  other.reset();
  EXPECT_EQ(db->Snapshot("/backup"), Status::Ok());
}

TEST_F(BackupTest, WithoutALoggerAFailingArchiveIsPrinted) {
  const DbOptions options = {.archive = {.url = "file:///missing"}};
  ASSERT_EQ(env_.MakeDirs("/missing"), Status::Ok());
  ASSERT_EQ(Open("/d", options)->Close(), Status::Ok());
  ASSERT_EQ(env_.Rename("/missing", "/away"), Status::Ok());
  testing::internal::CaptureStderr();
  EXPECT_TRUE(Open("/d", options)->Put("k", "v").ok());
  FlushStderrLog();
  const std::string printed = testing::internal::GetCapturedStderr();
  EXPECT_TRUE(printed.starts_with("strata: ")) << printed;
  EXPECT_NE(printed.find("file:///missing"), std::string::npos) << printed;
}

}  // namespace
}  // namespace strata
