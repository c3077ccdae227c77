#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "node/directory/restore.h"
#include "tests/replication/shared_log/fixture.h"

// Snapshots and trimming, and moving data into and out of a log.
namespace strata {
namespace {

TEST_F(SharedLogTest, AnEmptyDirectoryStartsFromTheSnapshot) {
  const Instance a = OpenTrimming("a");
  const LeaseId lease = a->GrantLease(1000).value();
  CHECK_OK(a->Put({.key = "k", .value = "v", .lease = lease}));
  TrimAll(*a);
  EXPECT_LT(log_->content().trimmed + 1, log_->content().snapshot_index)
      << "the log keeps a margin";
  const Instance b = Open("b");
  EXPECT_EQ(ValueOf(*b, "k"), "v");
  EXPECT_EQ(b->revision(), a->revision());
  EXPECT_EQ(b->GetLease(lease)->keys.size(), 1u);
}

TEST_F(SharedLogTest, OnlyTheLeadersThresholdStartsASnapshot) {
  const Instance a = Open("a");
  ASSERT_TRUE(a.link->IsLeader().value());
  DbOptions eager = Options();
  eager.replication_snapshot_bytes = 1;
  const Instance follower = Open("b", eager);
  // The lease's expiry shows that the leader has been at work.
  const LeaseId lease = a->GrantLease(2).value();
  CHECK_OK(
      a->Put({.key = "k", .value = std::string(200'000, 'v'), .lease = lease}));
  ASSERT_TRUE(Eventually([&] {
    const auto leases = a->ListLeases();
    return leases.ok() && leases->empty();
  }));
  EXPECT_EQ(log_->content().snapshot_index, 0u);
}

TEST_F(SharedLogTest, AClosedInstanceCatchesUpFromTheSnapshot) {
  CHECK_OK(Open("b")->Put("k", "old"));
  const Instance a = OpenTrimming("a");
  CHECK_OK(a->Put("k", "new"));
  TrimAll(*a);
  EXPECT_EQ(Open("b")->revision(), a->revision());
  EXPECT_EQ(ValueOf(*Open("b"), "k"), "new");
}

TEST_F(SharedLogTest, ARunningInstanceKeepsItsWatchesAndViews) {
  const Instance a = OpenTrimming("a");
  const Instance b = Open("b");
  const WatchRequest all = {.range = {.key = "a", .end = "z"}};
  for (const bool compact : {false, true}) {
    const Revision before = b->Put("k", "old")->revision;
    const ReadView view = b->NewView().value();
    const auto watch = b->Watch(all).value();
    b.link->Set(Fault::kDown);
    CHECK_OK(a->Put("k", "lost"));
    const Revision written = a->Put("k", "new")->revision;
    if (compact) CHECK_OK(a->Compact(written));
    TrimAll(*a);
    b.link->Set(Fault::kNone);
    ASSERT_TRUE(Eventually([&] { return ValueOf(*b, "k") == "new"; }));
    EXPECT_EQ((*view.Get("k").value())->value, "old");
    const Revision last = b->Put("k", "last")->revision;
    if (compact) {
      EXPECT_EQ(watch->Next(std::chrono::minutes(1)).status().code(),
                Code::kOutOfRange);
      continue;
    }
    for (Revision seen = before; seen < last;) {
      const auto changes = watch->Next(std::chrono::minutes(1)).value();
      for (const WatchedChange& change : changes.value().changes) {
        ASSERT_EQ(change.kv->mod_revision, ++seen);
      }
    }
  }
}

TEST_F(SharedLogTest, TheLogMayBeTrimmedUpToItsSnapshot) {
  CHECK_OK(Db::Open("a", Options()).value()->Put("k", "v"));
  Open("a");
  MemoryLog::Content content = log_->content();
  content.trimmed = content.snapshot_index;
  log_->Restore(content);
  for (const char* const directory : {"a", "b"}) {
    EXPECT_EQ(ValueOf(*Open(directory), "k"), "v");
  }
}

TEST_F(SharedLogTest, AnInvalidSnapshotIsNeverInstalled) {
  Open("behind");
  TrimAll(*OpenTrimming("a"));
  const MemoryLog::Content good = log_->content();
  const auto check = [&](const MemoryLog::Content& content, const char* text) {
    log_->Restore(content);
    EXPECT_TRUE(Fails(OpenError("behind"), Code::kDataLoss, text));
    EXPECT_FALSE(OpenError("empty").ok());
  };
  MemoryLog::Content bad = good;
  bad.snapshot[bad.snapshot.size() / 2] ^= 1;
  check(bad, "checksum mismatch");
  bad = good;
  bad.snapshot.resize(10);
  check(bad, "checksum mismatch");
  bad = good;
  ++bad.snapshot_index;
  check(bad, "it has the state after entry");
  bad.snapshot_index = 0;
  check(bad, "entry 2 of the replication log was trimmed");
  log_->Restore(good);
  EXPECT_EQ(Open("behind")->revision(), Open("empty")->revision());
}

TEST_F(SharedLogTest, AStandaloneStoreSeedsAnEmptyLog) {
  auto standalone = Db::Open("a", Options()).value();
  const LeaseId lease = standalone->GrantLease(1000).value();
  const Revision first = standalone->Put("k", "1")->revision;
  CHECK_OK(standalone->Put({.key = "k", .value = "2", .lease = lease}));
  EXPECT_EQ(OpenError("a").code(), Code::kUnavailable) << "it is in use";
  standalone.reset();
  log_->Set(Fault::kLoseReplies);
  EXPECT_EQ(OpenError("a").code(), Code::kUnavailable);
  log_->Set(Fault::kNone);
  EXPECT_TRUE(Fails(OpenError("b"), Code::kUnavailable, "has begun to seed"));
  const Instance a = Open("a");
  const Instance b = Open("b");
  EXPECT_EQ((*b->Get("k", first).value())->value, "1");
  EXPECT_EQ(b->RevokeLease(lease), Status::Ok());
  EXPECT_EQ(ValueOf(*a, "k"), "(none)");
}

TEST_F(SharedLogTest, ABackupLeavesTheLogAndSeedsAnother) {
  Instance a = Open("a");
  CHECK_OK(a->Put("k", "v"));
  ASSERT_EQ(a->Snapshot("backup"), Status::Ok());
  a = {};
  EXPECT_TRUE(Fails(Db::Open("a", Options()).status(),
                    Code::kFailedPrecondition, "stratautl snapshot restore"));
  CHECK_OK(node::RestoreSnapshot(
      &env_,
      {.snapshot = "backup",
       .data_dir = "restored",
       .initial_cluster = "default=http://localhost:2380",
       .initial_advertise_peer_urls = {"http://localhost:2380"}},
      Logger::Null()));
  CHECK_OK(Db::Open("restored", Options()).value()->Put("more", "data"));
  log_ = std::make_shared<MemoryLog>();
  CHECK_OK(Open("restored")->Put("even", "more"));
  const Instance b = Open("b");
  EXPECT_EQ(ValueOf(*b, "k") + ValueOf(*b, "more") + ValueOf(*b, "even"),
            "vdatamore");
}

TEST_F(SharedLogTest, ACopyOpensReadOnly) {
  DbOptions options = Options();
  options.env = Env::Posix();
  const std::string directory = testing::TempDir() + "/copy";
  CHECK_OK(options.env->RemoveAll(directory));
  const Instance a = Open(directory, options);
  EXPECT_EQ(TryOpen(directory, options).status().code(), Code::kUnavailable);
  options.read_only = true;
  const auto reader = Db::Open(directory, options).value();
  CHECK_OK(a->Put("k", "v"));
  EXPECT_TRUE(Eventually([&] {
    CHECK_OK(reader->Refresh());
    return ValueOf(*reader, "k") == "v";
  }));
}

}  // namespace
}  // namespace strata
