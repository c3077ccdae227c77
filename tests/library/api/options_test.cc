#include "strata/options.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/testing/fake_env.h"
#include "tests/library/api/stores.h"

// Tests the guarantees of db.h and options.h about the embedded store's disk
// and clock.
namespace strata::api_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

class EmbeddedTest : public testing::Test {
 protected:
  void SetUp() override {
    if (!IsLocal()) GTEST_SKIP() << "not applicable: not local";
  }
  StatusOr<std::unique_ptr<Db>> Open(DbOptions options = {}) {
    options.btree.initial_mmap_bytes = 1 << 20;
    options.env = &env_;
    return Db::Open("store", options);
  }
  std::string DatabaseFile() { return ReadFile(&env_, kFile, 1 << 30).value(); }

  static constexpr const char* kFile = "store/member/snap/db";
  FakeEnv env_;
};

TEST_F(EmbeddedTest, ADirectoryKeepsItsIdentity) {
  ASSERT_TRUE(Open({.name = "first-name",
                    .initial_advertise_peer_url = "http://first-peer:1",
                    .advertise_client_url = "http://first-client:1"})
                  .ok());
  ASSERT_TRUE(
      Open({.initial_advertise_peer_url = "http://second-peer:1"}).ok());
  const std::string file = DatabaseFile();
  for (const char* part : {"first-name", "first-peer", "first-client"}) {
    EXPECT_NE(file.find(part), std::string::npos) << part;
  }
  EXPECT_EQ(file.find("second-peer"), std::string::npos);
}

TEST_F(EmbeddedTest, WritesAreFlushedAfterTheIntervalOrEnoughChanges) {
  for (const DbOptions& options :
       {DbOptions{.batch_interval = milliseconds(1), .batch_changes = 1000},
        DbOptions{.batch_interval = hours(1), .batch_changes = 2}}) {
    const auto db = Open(options).value();
    const std::string value(100'000, 'v');
    ASSERT_TRUE(db->Write(WriteBatch().Put("a", value).Put("b", value)).ok());
    EXPECT_TRUE(
        Eventually([&] { return db->GetStats()->unflushed_bytes == 0; }));
  }
}

TEST_F(EmbeddedTest, AReadDoesNotWaitForAWrite) {
  std::atomic<bool> armed = false;
  std::promise<void> syncing;
  std::promise<void> resume;
  env_.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kSync &&
        access.path.ends_with(".wal") && armed.exchange(false)) {
      syncing.set_value();
      resume.get_future().wait();
    }
  });
  const auto db = Open().value();
  ASSERT_TRUE(db->Put("a", "1").ok());
  armed = true;
  auto put = std::async(std::launch::async, [&] { return db->Put("a", "2"); });
  syncing.get_future().wait();
  EXPECT_EQ(Text(db->Get("a")), "a=1");
  EXPECT_EQ(Join(db->NewIterator()), "a=1");
  EXPECT_EQ(Join(db->History("a").value()), "a=1");
  resume.set_value();
  EXPECT_TRUE(put.get().ok());
}

TEST_F(EmbeddedTest, OpeningResetsTheTtlOfALease) {
  auto db = Open().value();
  const LeaseId lease = db->GrantLease(1000).value();
  const auto aged = std::chrono::seconds(1000) - milliseconds(200);
  ASSERT_TRUE(Eventually([&] { return db->GetLease(lease)->left < aged; }));
  db = nullptr;
  const auto opening = std::chrono::steady_clock::now();
  db = Open().value();
  const Duration left = db->GetLease(lease)->left;
  EXPECT_GE(left + (std::chrono::steady_clock::now() - opening),
            std::chrono::seconds(1000));
}

TEST_F(EmbeddedTest, OpenReportsDamageAndChangesNothing) {
  ASSERT_TRUE(Open().value()->Put("a", "1").ok());
  for (const uint64_t meta_page : {0U, 4096U}) {
    env_.FlipBit(kFile, meta_page + 40, 0);
  }
  const std::string before = DatabaseFile();
  const Status status = Open().status();
  EXPECT_EQ(status.code(), Code::kDataLoss);
  EXPECT_NE(status.message().find(kFile), std::string::npos) << status;
  EXPECT_TRUE(DatabaseFile() == before);
}

TEST_F(EmbeddedTest, ADamagedValueEndsIteratorsWithAnError) {
  const std::string value(5000, 'v');
  ASSERT_TRUE(Open().value()->Put("a", value).ok());
  const auto db = Open({.on_fatal = [](const Status&) {}}).value();
  env_.FlipBit(kFile, DatabaseFile().find(value) + 100, 0);
  Iterator it = db->NewIterator();
  EXPECT_EQ(Join(it), "");
  EXPECT_EQ(it.status().code(), Code::kDataLoss);
  EXPECT_EQ(db->History("a").status().code(), Code::kDataLoss);
  EXPECT_EQ(db->Changes().status().code(), Code::kDataLoss);
}

TEST_F(EmbeddedTest, AFailedSyncEndsWritesEvenWithoutOnFatal) {
  {
    const auto db = Open().value();
    env_.Inject({.operation = DiskOperation::kSync, .path_part = ".wal"});
    const Status failed = db->Put("a", "1").status();
    EXPECT_EQ(failed.code(), Code::kDataLoss);
    EXPECT_EQ(failed.reason(), Reason::kNone);
    EXPECT_EQ(db->Put("b", "2").status(), failed);
  }
  EXPECT_TRUE(Open().value()->Put("b", "2").ok());
}

}  // namespace
}  // namespace strata::api_test
