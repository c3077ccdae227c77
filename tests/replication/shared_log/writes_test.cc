#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "tests/replication/shared_log/fixture.h"

// Writes and reads, while the log works and while it fails.
namespace strata {
namespace {

using std::chrono::milliseconds;

TEST_F(SharedLogTest, InstancesSeeEachOthersWrites) {
  const Instance a = Open("a");
  const Instance b = Open("b");
  for (int i = 0; i < 50; ++i) {
    const Instance& writer = i % 2 == 0 ? a : b;
    const Instance& reader = i % 2 == 0 ? b : a;
    EXPECT_EQ(writer->Put("k", std::to_string(i))->revision, Revision(i + 2));
    EXPECT_EQ(ValueOf(*reader, "k"), std::to_string(i));
  }
  EXPECT_EQ(a->Close(), Status::Ok());
  EXPECT_FALSE(a.link->LastIndex().ok()) << "Close stops the plug-in";
  EXPECT_EQ(ValueOf(*Open("a"), "k"), "49");
  DbOptions in_memory = Options();
  in_memory.in_memory = true;
  EXPECT_EQ(ValueOf(*Open("", in_memory), "k"), "49");
}

TEST_F(SharedLogTest, TheLogsClockDecidesWhenKeysExpire) {
  std::atomic<int> hours_behind = 48;
  const auto now = [&] {
    return std::chrono::system_clock::now() -
           std::chrono::hours(hours_behind.load());
  };
  const auto open = [&] {
    const auto link = log_->Connect();
    link->read_clock = now;
    DbOptions options = Options();
    options.replication = link;
    return Db::Open("a", options).value();
  };
  ASSERT_TRUE(open()->Put("k", "v", std::chrono::hours(1)).ok());
  const auto found = open()->GetWithDeadline("k").value();
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(
      std::chrono::round<std::chrono::hours>(*found->deadline - now()).count(),
      1);
  hours_behind = 46;
  EXPECT_EQ(open()->Delete("k").value().deleted, 0);
}

TEST_F(SharedLogTest, NoUpdateIsLost) {
  std::vector<Instance> instances(3);
  std::vector<std::jthread> threads;
  threads.reserve(instances.size());
  for (size_t i = 0; i < instances.size(); ++i) {
    // They also race to begin the log.
    threads.emplace_back([&, i] {
      instances[i] = Open(std::to_string(i));
      for (int round = 0; round < 30; ++round) {
        CHECK_OK(instances[i]->Update(
            "n", [](auto now) { return std::string(now.value_or("")) + "x"; }));
      }
    });
  }
  threads.clear();
  for (const Instance& instance : instances) {
    EXPECT_EQ(ValueOf(*instance, "n"), std::string(90, 'x'));
  }
}

TEST_F(SharedLogTest, OptionsDoNotChangeWhatIsApplied) {
  DbOptions first = Options();
  first.level = Level::V3_6();
  const Instance a = Open("a", first);
  DbOptions strict = Options();
  strict.max_request_bytes = 1024;
  strict.max_txn_ops = 1;
  strict.quota_bytes = 1;
  const Instance b = Open("b", strict);
  const std::string large(100'000, 'v');
  WriteBatch batch;
  batch.Put("x", large);
  batch.Put("y", "1");
  ASSERT_TRUE(a->Write(batch).ok());
  ASSERT_EQ(a->Compact(Revision(2)), Status::Ok());
  EXPECT_TRUE(ValueOf(*b, "x") == large);
  EXPECT_EQ(b->GetStats()->oldest_revision, Revision(2));
  EXPECT_EQ(b->Put("z", "").status().code(), Code::kResourceExhausted);
  first.level = Level::V3_5();
  EXPECT_TRUE(Fails(TryOpen("c", first).status(), Code::kFailedPrecondition,
                    "has level 3.6"));
}

TEST_F(SharedLogTest, InvalidOptionsAreRefused) {
  std::vector<DbOptions> options(3, Options());
  options[0].backend = BackendKind::kLevelDb;
  options[1].replication_timeout = Duration::max();
  options[2].replication_snapshot_bytes = 0;
  for (const DbOptions& invalid : options) {
    EXPECT_TRUE(Fails(TryOpen("a", invalid).status(), Code::kInvalidArgument,
                      "replication"));
  }
}

TEST_F(SharedLogTest, WaitingCallsShareOneCallOfThePlugIn) {
  constexpr int kThreads = 20;
  const Instance a = Open("a");
  const uint64_t appends = a.link->appends();
  const uint64_t barriers = a.link->barriers();
  log_->Set(Fault::kHang);
  std::atomic<int> started = 0;
  std::vector<std::jthread> threads;
  threads.reserve(2 * kThreads);
  for (int i = 0; i < 2 * kThreads; ++i) {
    threads.emplace_back([&, i] {
      ++started;
      CHECK_OK(i < kThreads ? a->Put("k", "v").status() : a->Get("k").status());
    });
  }
  ASSERT_TRUE(Eventually([&] { return started == 2 * kThreads; }));
  std::this_thread::sleep_for(milliseconds(300));
  log_->Set(Fault::kNone);
  threads.clear();
  EXPECT_EQ(a->revision(), Revision(kThreads + 1));
  EXPECT_LT(a.link->appends() - appends, kThreads / 2u);
  EXPECT_LT(a.link->barriers() - barriers, kThreads / 2u);
  // Reads that arrived during the first call did not rely on it.
  EXPECT_GE(a.link->barriers() - barriers, 2u);
}

TEST_F(SharedLogTest, AWriteWithoutAReplyIsAppliedOnce) {
  const Instance a = Open("a");
  // The entry stays unread, so that the error comes first.
  a.link->SetReadFilter([](auto* entries) {
    std::erase_if(*entries, [](const auto& entry) { return entry.index > 1; });
  });
  log_->Set(Fault::kLoseReplies);
  EXPECT_TRUE(Fails(a->Put("k", "v").status(), Code::kUnavailable,
                    "may still be applied: the replication log's Append "
                    "failed: the memory log did not reply"));
  a.link->SetReadFilter(nullptr);
  log_->Set(Fault::kNone);
  EXPECT_EQ(ValueOf(*a, "k"), "v");
  EXPECT_EQ(a->revision(), Revision(2));
}

TEST_F(SharedLogTest, ALateWriteNeverOverwritesALaterOneOfItsInstance) {
  const Instance a = Open("a");
  for (const bool overtaken : {false, true}) {
    log_->Set(Fault::kDelayAppends);
    EXPECT_TRUE(Fails(a->Put("k", "late").status(), Code::kUnavailable,
                      "may still be applied"));
    log_->Set(Fault::kNone);
    if (overtaken) CHECK_OK(a->Put("k", "later"));
    log_->CommitDelayed();
    EXPECT_EQ(ValueOf(*a, "k"), overtaken ? "later" : "late");
  }
  EXPECT_EQ(ValueOf(*Open("b"), "k"), "later");
}

TEST_F(SharedLogTest, AnOutageLeavesLocalReadsAndEndsByItself) {
  for (const Fault fault : {Fault::kDown, Fault::kThrow}) {
    const std::string cause = fault == Fault::kDown ? "log is down" : "threw";
    DbOptions local = Options();
    local.local_reads = true;
    Instance a = Open("a");
    const Revision written = a->Put("k", cause)->revision;
    log_->Set(fault);
    EXPECT_TRUE(Fails(a->Put("x", "").status(), Code::kUnavailable, cause));
    EXPECT_TRUE(Fails(a->Get("k").status(), Code::kUnavailable, cause));
    EXPECT_TRUE(Fails(OpenError("new"), Code::kUnavailable, cause));
    EXPECT_FALSE(env_.Exists("new"));
    a = {};
    a = Open("a", local);
    EXPECT_EQ(ValueOf(*a, "k"), cause);
    const auto watch =
        a->Watch({.range = {.key = "k"}, .start = written}).value();
    EXPECT_EQ(watch->Next(std::chrono::minutes(1)).value()->revision, written);
    EXPECT_TRUE(Fails(a->Put("x", "").status(), Code::kUnavailable,
                      "the write was not applied"));
    log_->Set(Fault::kNone);
    EXPECT_TRUE(Eventually([&] { return a->Put("k", "again").ok(); }));
    EXPECT_EQ(watch->Next(std::chrono::minutes(1)).value()->revision,
              written + 1);
  }
}

TEST_F(SharedLogTest, APlugInThatHangsBlocksNoCall) {
  Open("a");
  DbOptions options = Options();
  options.replication_timeout = milliseconds(200);
  const Instance a = Open("a", options);
  log_->Set(Fault::kHang);
  EXPECT_EQ(a->Put("k", "v").status().code(), Code::kUnavailable);
  EXPECT_TRUE(Fails(a->Put("k", "v").status(), Code::kUnavailable,
                    "the write was not applied"));
  EXPECT_EQ(a->Get("k").status().code(), Code::kUnavailable);
  EXPECT_EQ(a->Close(), Status::Ok());
  EXPECT_TRUE(TryOpen("a", options).ok());
  EXPECT_TRUE(Fails(TryOpen("b", options).status(), Code::kUnavailable,
                    "did not return within DbOptions::replication_timeout"));
}

TEST_F(SharedLogTest, AReadThatNeverWaitsIsNotCalledInALoop) {
  std::atomic<int> reads = 0;
  const Instance a = Open("a");
  const Instance b = Open("b");
  // With an entry in the log, Read returns immediately.
  a.link->SetReadFilter([&](auto* entries) {
    const auto hidden = [](const auto& entry) { return entry.index > 2; };
    if (std::erase_if(*entries, hidden) > 0) ++reads;
  });
  CHECK_OK(b->Put("k", "1"));
  const auto began = std::chrono::steady_clock::now();
  CHECK_OK(b->Put("k", "2"));
  ASSERT_TRUE(Eventually([&] { return reads >= 20; }));
  const int counted = reads;
  EXPECT_LE(counted,
            2 + (std::chrono::steady_clock::now() - began) / milliseconds(5));
  a.link->SetReadFilter(nullptr);
  EXPECT_EQ(ValueOf(*a, "k"), "2");
}

TEST_F(SharedLogTest, CloseEndsAWriteThatHangs) {
  DbOptions options = Options();
  options.replication_timeout = std::chrono::hours(1);
  const Instance a = Open("a", options);
  const uint64_t appends = a.link->appends();
  log_->Set(Fault::kHang);
  const std::jthread writer(
      [&] { EXPECT_EQ(a->Put("k", "v").status().code(), Code::kUnavailable); });
  ASSERT_TRUE(Eventually([&] { return a.link->appends() > appends; }));
  EXPECT_EQ(a->Close(), Status::Ok());
}

TEST_F(SharedLogTest, CloseEndsAnAutomaticCompactionThatHangs) {
  DbOptions options = Options();
  options.replication_timeout = std::chrono::hours(1);
  options.auto_compaction.keep_revisions = 1;
  const Instance a = Open("a", options);
  CHECK_OK(a->Put("k", "1"));
  const Revision last = a->Put("k", "2").value().revision;
  ASSERT_TRUE(Eventually(
      [&] { return a->GetStats().value().oldest_revision == last - 1; }));
  const uint64_t appends = a.link->appends();
  CHECK_OK(a->Put("k", "3"));
  // A Read that hangs could hold the thread that appends.
  log_->Set(Fault::kHangAppends);
  ASSERT_TRUE(Eventually([&] { return a.link->appends() >= appends + 2; }));
  EXPECT_EQ(a->Close(), Status::Ok());
}

}  // namespace
}  // namespace strata
