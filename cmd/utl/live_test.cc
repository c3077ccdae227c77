#include <gtest/gtest.h>
#include <sys/stat.h>

#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/testing/fake_env.h"
#include "cmd/utl/testing/utl_testing.h"
#include "strata/db.h"

namespace strata::utl {
namespace {

using Line = std::vector<std::string>;

// A running store, with revisions 2 to 4 in its db file and 5 to 7 in its log.
class LiveTest : public testing::Test {
 protected:
  void SetUp() override {
    auto db = Db::Open(kData, {.btree = {.initial_mmap_bytes = 0},
                               .batch_interval = std::chrono::hours(1),
                               .env = &env_});
    ASSERT_EQ(db.status(), Status::Ok());
    db_ = *std::move(db);
    for (const char* const key : {"a/1", "a/2", "color"}) {
      ASSERT_TRUE(db_->Put(key, "red").ok());
    }
    ASSERT_EQ(db_->Snapshot("backup"), Status::Ok());  // flushes
    ASSERT_TRUE(db_->Delete("color").ok());
    ASSERT_TRUE(
        db_->Write(WriteBatch().Put("b", "1").Put("color", "blue")).ok());
    ASSERT_TRUE(db_->Put("a/3", "x").ok());
  }

  std::string Output(const Line& line) {
    const LineResult result = RunLine(&env_, line);
    EXPECT_EQ(result.code, 0) << result.err;
    return result.out;
  }

  FakeEnv env_;
  std::unique_ptr<Db> db_;
};

TEST_F(LiveTest, ACrashedStoreReadsLikeARunningOne) {
  const auto crashed = env_.AfterPowerLoss(PowerLoss::Nothing());
  for (const Line& line : {Line{"db", "keys", kData},
                           {"db", "get", "color", "--data-dir", kData},
                           {"db", "history", "color", kData}}) {
    const LineResult result = RunLine(crashed.get(), line);
    EXPECT_EQ(result.out + result.err, Output(line));
  }
  const LineResult dump =
      RunLine(crashed.get(), {"db", "dump", "-w", "json", kData});
  EXPECT_NE(dump.out.find(R"("log":true,"revision":7)"), std::string::npos);
}

TEST(UnsyncedAdviceTest, AnOpenRebuildsTheLog) {
  FakeEnv env;
  DbOptions options = {.btree = {.initial_mmap_bytes = 0},
                       .durability = {.mode = DurabilityMode::kNone},
                       .env = &env};
  const auto db = Db::Open(kData, options).value();
  const Line advice = {"db", "advice", kData};
  std::unique_ptr<FakeEnv> crashed;
  // Only a burst of writes defers the log's syncs, and only for a while.
  do {
    do {
      ASSERT_TRUE(db->Put("color", std::string(100'000, 'f')).ok());
    } while (!env.Exists(std::string(kLog) + "/unsynced"));
    ASSERT_TRUE(db->Put("color", "red").ok());
    while (db->GetStats()->unflushed_bytes > 0) std::this_thread::yield();
    crashed = env.AfterPowerLoss(PowerLoss::Nothing());
  } while (RunLine(crashed.get(), advice).code == 0);
  EXPECT_NE(RunLine(crashed.get(), advice).out.find("1. open the store"),
            std::string::npos);
  options.env = crashed.get();
  EXPECT_TRUE(Db::Open(kData, options).value()->Get("color")->has_value());
  EXPECT_EQ(RunLine(crashed.get(), advice).code, 0);
}

TEST_F(LiveTest, ARunningStoreReadsLikeAStoppedOne) {
  EXPECT_EQ(Output({"db", "get", "color", kDb}), "color\nblue\n");
  const std::vector<Line> lines = {
      {"db", "keys", "--data-dir", kData},
      {"db", "keys", "--prefix", "a/", "--from", "a/2", "--limit", "1", kData},
      {"db", "keys", "--prefix", "a/", "--from", "b", kData},
      {"db", "keys", "--rev", "5", kDb},
      {"db", "get", "color", "--rev", "4", "-w", "json", kData},
      {"db", "history", "color", kData},
      {"db", "hash", kData}};
  std::vector<std::string> running;
  running.reserve(lines.size());
  for (const Line& line : lines) running.push_back(Output(line));
  ASSERT_EQ(db_->Close(), Status::Ok());
  for (size_t i = 0; i < lines.size(); ++i) {
    EXPECT_EQ(running[i], Output(lines[i])) << i;
  }
  const std::string offline = Output({"hashkv", kData});
  const std::string hash = offline.substr(0, offline.find(','));
  EXPECT_NE(running.back().find(" " + hash + "\n"), std::string::npos)
      << running.back() << offline;
}

TEST_F(LiveTest, HistoryKeepsTheValueAtTheCompactedRevision) {
  ASSERT_EQ(db_->Compact(Revision(7)), Status::Ok());
  const std::string history = Output({"db", "history", "color", kData});
  EXPECT_NE(history.find("blue"), std::string::npos) << history;
  EXPECT_EQ(history.find("red"), std::string::npos) << history;
}

TEST_F(LiveTest, StatusIncludesTheLog) {
  const std::string status = Output({"db", "status", "-w", "json", kData});
  EXPECT_TRUE(status.starts_with(
      R"({"revision":7,"compact_revision":0,"keys":5,"leases":0,)"))
      << status;
}

TEST_F(LiveTest, SnapshotSaveIncludesTheLog) {
  Output({"snapshot", "save", "live.db", "--data-dir", kData});
  Output({"snapshot", "status", "live.db"});
  Output({"snapshot", "restore", "live.db", "--data-dir", "restored",
          "--keep-revision"});
  EXPECT_EQ(Output({"db", "hash", "restored"}), Output({"db", "hash", kData}));
  EXPECT_NE(RunLine(&env_, {"snapshot", "save", "live.db"}).code, 0);
}

TEST_F(LiveTest, OtherCommandsSayWhatToDo) {
  const LineResult check = RunLine(&env_, {"db", "check", kData});
  EXPECT_EQ(check.code, 1);
  EXPECT_NE(check.err.find("stop that process"), std::string::npos)
      << check.err;
  EXPECT_EQ(RunLine(&env_, {"hashkv", "--timeout=1ms", kData}).code, 1);
}

TEST(SharedStoreTest, PutAndDelJoinIt) {
  const std::string data = testing::TempDir() + "/shared-store";
  ASSERT_EQ(Env::Posix()->RemoveAll(data), Status::Ok());
  const auto db = Db::Open(data, {.quota_bytes = 8 << 20,
                                  .auto_compaction = {.keep_revisions = 100},
                                  .file_mode = 0660,
                                  .shared = true});
  ASSERT_EQ(db.status(), Status::Ok());
  const LineResult put =
      RunLine(Env::Posix(), {"db", "put", "k", "v", "--ttl", "1h", data});
  ASSERT_EQ(put.out, "OK\n") << put.err;
  const auto found = (*db)->GetWithDeadline("k").value();
  ASSERT_TRUE(found.has_value());
  EXPECT_EQ(found->record->value, "v");
  EXPECT_TRUE(found->deadline.has_value());
  // The file's mode need not be the store's option.
  ASSERT_EQ(chmod((data + "/member/snap/db").c_str(), 0666), 0);
  EXPECT_EQ(RunLine(Env::Posix(), {"db", "del", "k", data}).out, "1\n");
  EXPECT_FALSE((*db)->Get("k").value().has_value());
}

}  // namespace
}  // namespace strata::utl
