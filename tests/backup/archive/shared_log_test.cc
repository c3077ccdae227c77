// DbOptions::archive together with DbOptions::replication.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "engine/key_value.h"
#include "extras/archive/restore/open.h"
#include "extras/archive/restore/scratch_store.h"
#include "extras/archive/restore/verify.h"
#include "strata/db.h"
#include "tests/harness/memory_log.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;
using testing::UnorderedElementsAre;

class SharedLogTest : public testing::Test {
 protected:
  static constexpr Duration kLongWait = 120s;

  struct Instance {
    Db* operator->() const { return db.get(); }

    std::shared_ptr<MemoryReplication> link;
    std::unique_ptr<Db> db;
  };

  SharedLogTest() { CHECK_OK(env_.MakeDirs("/archive")); }

  Instance Open(const std::string& directory,
                const std::string& url = "file:///archive") {
    DbOptions options = options_;
    const auto link = log_->Connect();
    options.replication = link;
    options.archive.url = url;
    auto db = Db::Open(directory, options);
    CHECK_OK(db);
    return {link, *std::move(db)};
  }

  static Revision Put(const Instance& instance, const std::string& key,
                      size_t bytes = 1) {
    const auto put = instance->Put(key, std::string(bytes, 'v'));
    CHECK_OK(put);
    return put->revision;
  }

  // Unlike WaitArchived, this does not make the instance upload.
  static void AwaitArchived(const Instance& instance, Revision revision) {
    Await([&] { return instance->GetArchiveStatus()->revision >= revision; });
  }

  static void Await(const std::function<bool()>& condition) {
    const auto deadline = std::chrono::steady_clock::now() + kLongWait;
    while (!condition()) {
      CHECK(std::chrono::steady_clock::now() < deadline);
      std::this_thread::sleep_for(5ms);
    }
  }

  // Overwrites `key` until the log has lost all entries that it has now.
  Revision WriteUntilTrimmed(const Instance& instance, const std::string& key) {
    const size_t last = log_->content().entries.size();
    Revision revision;
    Await([&] {
      revision = Put(instance, key, 32 << 10);
      return log_->content().trimmed > last;
    });
    return revision;
  }

  Catalog ReadArchive() { return ReadCatalog(opened_.archive).value(); }

  // The restored keys, as "a b ", or the error.
  StatusOr<std::string> Restore(const Target& target = {}) {
    ASSIGN_OR_RETURN(const RestorePlan plan,
                     PlanRestore(opened_.archive, ReadArchive(), target));
    ASSIGN_OR_RETURN(
        const auto scratch,
        ScratchStore::Open(opened_.archive, plan, testing::TempDir(),
                           {.env = Env::Posix()}));
    ASSIGN_OR_RETURN(const auto range,
                     scratch->store().Range({.range = {"a", "z"}}));
    std::string keys;
    for (const auto& kv : range.kvs) {
      keys += std::string(engine::DecodeKeyValue(kv)->key) + " ";
    }
    return keys;
  }

  std::string Keys(const Target& target = {}) {
    const StatusOr<std::string> keys = Restore(target);
    return keys.ok() ? *keys : keys.status().ToString();
  }

  // The latest keys of each timeline, which must also pass verification.
  std::vector<std::string> Histories() {
    std::vector<std::string> histories;
    for (const TimelineInfo& timeline : ReadArchive().timelines) {
      const auto verified = VerifyTimeline(
          opened_.archive, timeline, testing::TempDir(), {.env = Env::Posix()});
      CHECK_OK(verified);
      for (const Status& problem : verified->problems) {
        ADD_FAILURE() << problem.ToString();
      }
      histories.push_back(Keys({.timeline = TimelineText(timeline.id())}));
    }
    return histories;
  }

  FakeEnv env_;
  const std::shared_ptr<MemoryLog> log_ = std::make_shared<MemoryLog>();
  DbOptions options_ = {
      .btree = {.initial_mmap_bytes = 1 << 20},
      .env = &env_,
      .on_fatal = [](const Status&) {},
      .replication_timeout = 60s,
      .archive = {.url = "file:///archive", .interval = 20ms}};
  const std::unique_ptr<Loop> clock_ = NewThreadedLoop("clock");
  const OpenedArchive opened_ =
      *OpenArchive(options_.archive, {.env = &env_, .clock = clock_.get()});
};

TEST_F(SharedLogTest, InstancesShareATimelineAcrossAChangeOfTheLeader) {
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  const Instance b = Open("b");
  const Revision first = Put(b, "a");
  const LeaseId lease = *a->GrantLease(3600);
  CHECK_OK(a->Put({.key = "leased", .value = "1", .lease = lease}));
  // More than a proof compares, and none has a request id.
  for (int i = 0; i < 300; ++i) CHECK_OK(b->KeepLeaseAlive(lease));
  const Revision second = Put(a, "b");
  AwaitArchived(a, second);
  a.link->Set(MemoryLog::Fault::kDown);
  CHECK_OK(b->RevokeLease(lease));
  AwaitArchived(b, Put(b, "c"));
  a.link->Set(MemoryLog::Fault::kNone);
  AwaitArchived(b, Put(a, "d"));
  EXPECT_THAT(Histories(), UnorderedElementsAre("a b c d "));
  EXPECT_EQ(Keys({.revision = first}), "a ");
  EXPECT_EQ(Keys({.revision = second}), "a b leased ");
  EXPECT_TRUE(ReadArchive().timelines[0].gaps.empty());
}

TEST_F(SharedLogTest, AnExpiryIsRestored) {
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  const LeaseId lease = *a->GrantLease(3600);
  CHECK_OK(a->Put({.key = "kept", .value = "1", .lease = lease}));
  // On a slow machine the short lease may expire before it is used.
  Await([&] {
    return a->Put({.key = "lost", .value = "1", .lease = *a->GrantLease(1)})
        .ok();
  });
  Await([&] { return !a->Get("lost")->has_value(); });
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  EXPECT_THAT(Histories(), UnorderedElementsAre("kept "));
}

TEST_F(SharedLogTest, ProgramsThatRunBrieflyOnNewDirectoriesContinue) {
  options_.archive.interval = 1h;
  for (const char* key : {"a", "b", "c"}) {
    const Instance instance = Open(key);
    Put(instance, key);
    CHECK_OK(instance->Close());
  }
  EXPECT_THAT(Histories(), UnorderedElementsAre("a b c "));
}

TEST_F(SharedLogTest, InstancesThatLoadTheLogsSnapshotContinue) {
  options_.replication_snapshot_bytes = 64 << 10;
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  const Instance behind = Open("behind");
  behind.link->Set(MemoryLog::Fault::kDown);
  const Revision first = Put(a, "a");
  WriteUntilTrimmed(a, "b");
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  CHECK_OK(a->Close());
  behind.link->Set(MemoryLog::Fault::kNone);
  Await([&] { return behind->Put("c", "1").ok(); });
  CHECK_OK(behind->WaitArchived(Revision(), kLongWait));
  CHECK_OK(behind->Close());
  const Instance fresh = Open("fresh");
  CHECK_OK(fresh->WaitArchived(Put(fresh, "d"), kLongWait));
  EXPECT_THAT(Histories(), UnorderedElementsAre("a b c d "));
  EXPECT_EQ(Keys({.revision = first}), "a ");
}

// As after kill -9, the directory has entries that the archive lacks.
TEST_F(SharedLogTest, ADirectoryBeyondTheArchiveLeavesAGap) {
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  const Revision before = Put(a, "a");
  CHECK_OK(a->Close());
  Instance b = Open("b", "");
  const Revision inside = Put(b, "b");
  Put(b, "c");
  CHECK_OK(b->Close());
  b = Open("b");
  CHECK_OK(b->WaitArchived(Put(b, "d"), kLongWait));
  EXPECT_EQ(b->GetArchiveStatus()->gaps, 1U);
  EXPECT_THAT(Histories(), UnorderedElementsAre("a b c d "));
  EXPECT_EQ(Keys({.revision = before}), "a ");
  EXPECT_FALSE(Restore({.revision = inside}).ok());
}

class RestoredLogTest : public SharedLogTest,
                        public testing::WithParamInterface<bool> {};

TEST_P(RestoredLogTest, BeginsATimelineAndARestoreAsksWhich) {
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Put(a, "a"), kLongWait));
  const MemoryLog::Content backup = log_->content();
  const Revision reused = Put(a, "lost");
  CHECK_OK(a->WaitArchived(reused, kLongWait));
  CHECK_OK(a->Close());
  log_->Restore(backup);
  // Either the entries overlap with the archive's, or only the log can tell.
  Instance b = Open("b", GetParam() ? "file:///archive" : "");
  if (GetParam()) CHECK_OK(b->WaitArchived(Revision(), kLongWait));
  ASSERT_EQ(Put(b, "b"), reused);
  Put(b, "c");
  CHECK_OK(b->Close());
  b = Open("b");
  CHECK_OK(b->WaitArchived(Put(b, "d"), kLongWait));
  EXPECT_THAT(Histories(), UnorderedElementsAre("a lost ", "a b c d "));
  EXPECT_EQ(Restore().status().reason(), Reason::kTimelineRequired);
  EXPECT_EQ(Restore({.revision = reused}).status().reason(),
            Reason::kTimelineRequired);
}

INSTANTIATE_TEST_SUITE_P(Overlap, RestoredLogTest, testing::Bool());

// The log has the timeline's last entry, but this instance applied another.
TEST_F(SharedLogTest, AnInstanceWithLostWritesDoesNotJoinTheNewHistory) {
  Instance stale = Open("stale", "");
  Put(stale, "a");
  const MemoryLog::Content backup = log_->content();
  for (int i = 0; i < 10; ++i) Put(stale, "lost");
  CHECK_OK(stale->Close());
  CHECK_OK(env_.MakeDirs("/later"));
  // Only the open finds the directory.
  stale = Open("stale", "file:///later");
  CHECK_OK(env_.Rename("/later", "/away"));
  const Revision lost = Put(stale, "lost");
  log_->Restore(backup);
  Await([&] { return !stale->Get("a").ok(); });
  const Instance b = Open("b");
  CHECK_OK(b->WaitArchived(Put(b, "b"), kLongWait));
  CHECK_OK(b->Close());
  CHECK_OK(env_.Rename("/archive", "/later"));
  EXPECT_EQ(stale->WaitArchived(lost, 1s).code(), Code::kDeadlineExceeded);
  CHECK_OK(env_.Rename("/later", "/archive"));
  EXPECT_THAT(Histories(), UnorderedElementsAre("a b "));
}

TEST_F(SharedLogTest, AnEmptyLogBesideArchivedDataFailsTheOpen) {
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Put(a, "a"), kLongWait));
  const auto recreated = std::make_shared<MemoryLog>();
  DbOptions options = options_;
  options.replication = recreated->Connect();
  EXPECT_THAT(Db::Open("b", options).ToString(),
              testing::HasSubstr("the replication log is empty"));
  EXPECT_TRUE(recreated->content().entries.empty());
  EXPECT_EQ(Open("b")->Get("a").status(), Status::Ok());
}

TEST_F(SharedLogTest, AStoreThatSeedsTheLogIsArchived) {
  DbOptions standalone = options_;
  standalone.archive = {};
  const auto db = Db::Open("a", standalone);
  CHECK_OK(db);
  for (int i = 0; i < 10; ++i) CHECK_OK((*db)->Put("a", "1"));
  CHECK_OK((*db)->Close());
  const Instance a = Open("a");
  CHECK_OK(a->WaitArchived(Revision(), kLongWait));
  CHECK_OK(a->WaitArchived(Put(a, "b"), kLongWait));
  EXPECT_THAT(Histories(), UnorderedElementsAre("a b "));
}

}  // namespace
}  // namespace strata::archive
