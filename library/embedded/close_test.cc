#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/testing/fake_env.h"
#include "snapshot/db_snapshot.h"
#include "strata/db.h"

// Closing an embedded store while it is in use.
namespace strata::embed {
namespace {

class CloseTest : public testing::TestWithParam<BackendKind> {
 protected:
  CloseTest() {
    const auto* info = testing::UnitTest::GetInstance()->current_test_info();
    directory_ = JoinPath(std::getenv("TEST_TMPDIR"), info->name());
    options_.backend = GetParam();
    options_.durability.mode = DurabilityMode::kNone;
    Open();
  }
  void Open() {
    db_.reset();
    db_ = Db::Open(directory_, options_).value();
  }
  void Fill(char letter) {
    for (int i = 0; i < 50; ++i) {
      ASSERT_TRUE(db_->Put(std::to_string(i), std::string(3000, letter)).ok());
    }
  }
  static std::string Letters(const RangeResult& result) {
    std::string letters;
    const std::vector<Record> records = Decode(result).value();
    for (const Record& record : records) {
      const bool same = record->value.find_first_not_of(record->value[0]) ==
                        std::string::npos;
      letters += same ? record->value[0] : '?';
    }
    return letters;
  }

  static constexpr KeyRange kAll{.key = "0", .end = "z"};

  std::string directory_;
  DbOptions options_;
  std::unique_ptr<Db> db_;
};

TEST_P(CloseTest, ResultsOutliveTheStoreAndItsPages) {
  Fill('a');
  Open();  // the values are in the file now
  const RangeResult range = db_->Range({.range = kAll}).value();
  const Record record = *db_->Get("7").value();
  const PutResult put = db_->Put({.key = "1", .prev_kv = true}).value();
  TxnRequest txn;
  auto nested = std::make_unique<TxnRequest>();
  nested->success.emplace_back(RangeRequest{.range = {.key = "2"}});
  txn.success.emplace_back(std::move(nested));
  const TxnResult read = db_->Txn(txn).value();
  const DeleteRangeResult deleted =
      db_->DeleteRange({.range = {.key = "3"}, .prev_kv = true}).value();
  for (const char letter : {'b', 'c', 'd'}) {
    Open();
    Fill(letter);
    ASSERT_TRUE(db_->Compact(db_->revision()).ok());
    ASSERT_TRUE(db_->Shrink().ok());
  }
  db_.reset();
  EXPECT_EQ(Letters(range), std::string(50, 'a'));
  EXPECT_EQ(record->value, std::string(3000, 'a'));
  EXPECT_EQ(Letters(put.prev), "a");
  EXPECT_EQ(Letters(deleted.prev), "a");
  const auto& inner = std::get<std::unique_ptr<TxnResult>>(read.responses[0]);
  EXPECT_EQ(Letters(std::get<RangeResult>(inner->responses[0])), "a");
}

// One function for each call that returns a status.
std::vector<std::function<Status()>> AllCalls(Db* db, const std::string& file) {
  const LeaseId lease(7);
  return {
      [=] { return db->Put("a", "b").status(); },
      [=] { return db->Get("a").status(); },
      [=] { return db->Range({.range = {"0", "z"}}).status(); },
      [=] { return db->Delete("a").status(); },
      [=] { return db->Txn({}).status(); },
      [=] { return db->GrantLease(100, lease).status(); },
      [=] { return db->KeepLeaseAlive(lease).status(); },
      [=] { return db->GetLease(lease).status(); },
      [=] { return db->RevokeLease(lease); },
      [=] { return db->Watch({.range = {"0", "z"}}).status(); },
      [=] { return db->Compact(db->revision()); },
      [=] { return db->Snapshot(file); },
      [=] { return db->Shrink().status(); },
  };
}

TEST_P(CloseTest, EveryCallAfterItIsAnError) {
  ASSERT_TRUE(db_->Put("a", "b").ok());
  ASSERT_TRUE(db_->GrantLease(100).ok());
  EXPECT_FALSE(db_->closed());
  ASSERT_TRUE(db_->Close().ok());
  for (const auto& call : AllCalls(db_.get(), directory_ + ".snapshot")) {
    EXPECT_EQ(call().ToString(), "Unavailable: the store is closed");
  }
  EXPECT_TRUE(db_->closed());
  EXPECT_EQ(db_->ListLeases().status().code(), Code::kUnavailable);
  EXPECT_EQ(db_->revision(), Revision(2));
  EXPECT_TRUE(db_->Close().ok());
  EXPECT_TRUE(Db::Open(directory_, options_).ok());
}

TEST_P(CloseTest, TwoThreadsCloseDuringEveryCall) {
  Fill('a');
  const std::string file = directory_ + ".snapshot";
  for (int round = 0; round < 3; ++round) {
    const auto calls = AllCalls(db_.get(), file);
    std::atomic<size_t> running = 0;
    std::vector<std::thread> threads;
    threads.reserve(calls.size());
    for (const auto& call : calls) {
      threads.emplace_back([&] {
        call().IgnoreError();
        ++running;
        while (call().code() != Code::kUnavailable) std::this_thread::yield();
      });
    }
    while (running < calls.size()) std::this_thread::yield();
    auto other = std::async(std::launch::async, [&] { return db_->Close(); });
    EXPECT_EQ(db_->Close(), Status::Ok());
    // Whichever call did the work, the directory is free now.
    EXPECT_EQ(Db::Open(directory_, options_).status(), Status::Ok());
    EXPECT_EQ(other.get(), Status::Ok());
    for (std::thread& thread : threads) thread.join();
    EXPECT_EQ(snapshot::VerifyDbSnapshotFile(Env::Posix(), file).status(),
              Status::Ok());
    Open();
  }
}

TEST_P(CloseTest, ReadersOutliveTheStore) {
  const auto idle = db_->Watch({.range = {.key = "b"}}).value();
  const auto reader = db_->Watch({.range = {.key = "a"}}).value();
  ASSERT_TRUE(db_->Put("a", "1").ok());
  const WatchedChanges seen = *reader->Next(Duration::max()).value();
  auto waiting = std::async(std::launch::async, [&] {
    return reader->Next(Duration::max()).status();
  });
  EXPECT_EQ(waiting.wait_for(std::chrono::milliseconds(50)),
            std::future_status::timeout);
  db_.reset();
  EXPECT_EQ(waiting.get().code(), Code::kCanceled);
  EXPECT_EQ(idle->Next(Duration::max()).status().code(), Code::kCanceled);
  EXPECT_EQ(seen.changes.at(0).kv->value, "1");
  idle->Stop();
  EXPECT_FALSE(idle->Next(Duration::max()).value().has_value());
}

TEST_P(CloseTest, ACallbackCannotWaitForItself) {
  const auto reached = db_->Shrink([this](const ShrinkProgress&) {
    EXPECT_EQ(db_->Close().code(), Code::kFailedPrecondition);
    EXPECT_EQ(db_->Shrink().status().code(), Code::kFailedPrecondition);
    EXPECT_TRUE(db_->Put("from", "callback").ok());
    return true;
  });
  EXPECT_TRUE(reached.ok()) << reached.status();
  EXPECT_TRUE(db_->Get("from").value().has_value());
}

INSTANTIATE_TEST_SUITE_P(Backends, CloseTest,
                         testing::Values(BackendKind::kBtree,
                                         BackendKind::kLevelDb));

TEST(CloseOnFakeDiskTest, WaitsForASnapshot) {
  FakeEnv env;
  std::promise<void> writing, resume;
  env.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kCreate &&
        access.path == "backup.part") {
      writing.set_value();
      resume.get_future().wait();
    }
  });
  const auto db =
      Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20}, .env = &env})
          .value();
  auto saved =
      std::async(std::launch::async, [&] { return db->Snapshot("backup"); });
  writing.get_future().wait();
  auto closed = std::async(std::launch::async, [&] { return db->Close(); });
  EXPECT_EQ(closed.wait_for(std::chrono::milliseconds(50)),
            std::future_status::timeout);
  resume.set_value();
  EXPECT_EQ(saved.get(), Status::Ok());
  EXPECT_EQ(closed.get(), Status::Ok());
  EXPECT_TRUE(snapshot::VerifyDbSnapshotFile(&env, "backup").ok());
}

// Pages that are free in the snapshot's state are part of the file, and commits
// reuse them while it is written.
TEST(SnapshotOnFakeDiskTest, ItsChecksumHoldsWhileFreePagesAreReused) {
  FakeEnv env;
  std::unique_ptr<Db> db;
  const auto write = [&db](char letter) {
    for (int i = 0; i < 4; ++i) {
      EXPECT_TRUE(db->Put("k", std::string(20'000, letter)).ok());
    }
  };
  env.SetObserver([&](const DiskAccess& access) {
    if (access.operation == DiskOperation::kWrite &&
        access.path == "backup.part" && access.size > 20'000) {
      write('b');
    }
  });
  // Each put waits until the one before it is in the file.
  db = Db::Open("data", {.btree = {.initial_mmap_bytes = 4 << 20},
                         .max_tail_bytes = 1,
                         .env = &env})
           .value();
  write('a');
  ASSERT_EQ(db->Snapshot("backup"), Status::Ok());
  EXPECT_EQ(snapshot::VerifyDbSnapshotFile(&env, "backup").status(),
            Status::Ok());
}

TEST(CloseOnFakeDiskTest, OnFatalIsCalledOnceAndMayUseTheStore) {
  FakeEnv env;
  std::unique_ptr<Db> db;
  std::atomic<int> calls = 0;
  const auto on_fatal = [&](const Status&) {
    ++calls;
    EXPECT_EQ(db->Close().code(), Code::kFailedPrecondition);
    EXPECT_FALSE(db->Put("b", "2").ok());
  };
  db = Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20},
                         .env = &env,
                         .on_fatal = on_fatal})
           .value();
  ASSERT_TRUE(db->Put("a", "0").ok());
  env.Inject({.operation = DiskOperation::kSync, .count = UINT64_MAX});
  EXPECT_FALSE(db->Put("a", "1").ok());
  EXPECT_FALSE(db->Put("a", "2").ok());
  db->Close().IgnoreError();
  EXPECT_EQ(calls, 1);
}

}  // namespace
}  // namespace strata::embed
