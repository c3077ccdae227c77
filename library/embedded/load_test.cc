#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "strata/bulk_loader.h"
#include "strata/db.h"
#include "strata/prefixed.h"
#include "strata/repair.h"

// Sorted loads, which the store writes to its files without the log.
namespace strata::embed {
namespace {

// With 128 puts in a batch, the first 2,176 of these go through the log.
constexpr int64_t kLoadPuts = 50 * 128;
constexpr KeyRange kLoadKeys = {"k", "l"};
constexpr char kLoadDatabase[] = "/data/member/snap/db";

std::string SortedKey(int64_t i) { return "k" + std::to_string(1'000'000 + i); }
std::string SortedValue(int64_t i) { return "<" + std::to_string(i) + ">"; }

DbOptions LoadOptions(Env* env) {
  return {.btree = {.initial_mmap_bytes = 1 << 20},
          .batch_interval = std::chrono::hours(1),
          .env = env,
          .on_fatal = [](const Status&) {}};
}

Status PutSorted(BulkLoader* loader, int64_t begin, int64_t end) {
  for (int64_t i = begin; i < end; ++i) {
    RETURN_IF_ERROR(loader->Put(SortedKey(i), SortedValue(i)));
  }
  return Status::Ok();
}

Revision LoadSorted(Db* db, int64_t begin = 0, int64_t end = kLoadPuts) {
  BulkLoader loader(db);
  CHECK_OK(PutSorted(&loader, begin, end));
  const Revision last = loader.Finish().value();
  CHECK_EQ(loader.written(), static_cast<uint64_t>(end - begin));
  return last;
}

// How many keys the store has. They must be the first ones.
int64_t CountSorted(Db* db) {
  const int64_t count =
      db->Range({.range = kLoadKeys, .count_only = true})->count;
  for (int64_t i = count - 1; i >= 0; i -= 61) {
    CHECK((*db->Get(SortedKey(i)).value())->value == SortedValue(i)) << i;
  }
  return count;
}

std::string ContentsOf(Env* env, const std::string& path) {
  const auto file = env->Open(path, OpenMode::kReadOnly).value();
  const uint64_t size = file->Size().value();
  return {file->Map(size, {}).value()->data(), size};
}

// The disk after a crash, with `contents` in place of the database.
std::unique_ptr<FakeEnv> WithDatabase(FakeEnv* env,
                                      const std::string& contents) {
  auto after = env->AfterPowerLoss(PowerLoss::Everything());
  CHECK_OK(after->Remove(kLoadDatabase));
  CHECK_OK(after->Open(kLoadDatabase, OpenMode::kCreateNew)
               .value()
               ->WriteAt(0, contents));
  return after;
}

class SortedLoadTest : public testing::Test {
 protected:
  std::unique_ptr<Db> Open(Env* env, bool read_only = false) {
    DbOptions options = LoadOptions(env);
    options.read_only = read_only;
    return Db::Open("/data", options).value();
  }
  bool LogHas(int64_t i) {
    const std::string wal = "/data/member/wal/";
    const auto names = env_.List(wal).value();
    return std::ranges::any_of(names, [&](const std::string& name) {
      return name.ends_with(".wal") &&
             ContentsOf(&env_, wal + name).contains(SortedKey(i));
    });
  }

  FakeEnv env_;
};

TEST_F(SortedLoadTest, WatchersAndHistorySeeEachBatchThatTheLogLacks) {
  const auto db = Open(&env_);
  const LeaseId lease = db->GrantLease(600).value();
  const std::string old = "p/" + SortedKey(5000);
  CHECK_OK(db->Put({.key = old, .value = "old", .lease = lease}));
  const auto watch = db->Watch({.range = {"p/", "p0"}}).value();
  const auto prefixed = Prefixed(db.get(), "p/");
  const auto authored = prefixed->By("importer");
  EXPECT_EQ(LoadSorted(authored.get()), Revision(2 + 50));
  EXPECT_FALSE(LogHas(kLoadPuts - 1));
  for (int64_t seen = 0; seen < kLoadPuts;) {
    const auto next = watch->Next(std::chrono::minutes(1)).value().value();
    for (const WatchedChange& change : next.changes) {
      ASSERT_EQ(change.kv->key, "p/" + SortedKey(seen));
      ASSERT_EQ(change.kv->mod_revision, Revision(3 + seen++ / 128));
      ASSERT_TRUE(change.time.has_value());
      ASSERT_EQ(change.by, "importer");
    }
  }
  CHECK_OK(db->RevokeLease(lease));
  const Record record = db->Get(old).value().value();
  EXPECT_EQ(record->version, 2);
  EXPECT_EQ(record->create_revision, Revision(2));
  EXPECT_EQ(db->History(old).value().size(), 2u);
}

TEST_F(SortedLoadTest, AKeyOutOfOrderFollowsThePiece) {
  const auto db = Open(&env_);
  BulkLoader loader(db.get());
  CHECK_OK(PutSorted(&loader, 0, kLoadPuts + 5));
  EXPECT_EQ(loader.written(), static_cast<uint64_t>(CountSorted(db.get())));
  CHECK_OK(loader.Put(SortedKey(4000), "last"));
  EXPECT_EQ(loader.Finish().value(), Revision(1 + 51));
  EXPECT_EQ((*db->Get(SortedKey(4000)).value())->value, "last");
  EXPECT_FALSE(LogHas(3999));
}

TEST_F(SortedLoadTest, ATooLargePutEndsTheLoadAfterThePutsBeforeIt) {
  DbOptions options = LoadOptions(&env_);
  options.max_request_bytes = 1 << 20;
  const auto db = Db::Open("/data", options).value();
  BulkLoader loader(db.get());
  CHECK_OK(PutSorted(&loader, 0, kLoadPuts));
  CHECK_OK(loader.Put(SortedKey(kLoadPuts), std::string(4 << 20, 'v')));
  EXPECT_FALSE(loader.Finish().ok());
  EXPECT_EQ(loader.written(), static_cast<uint64_t>(kLoadPuts));
  EXPECT_EQ(CountSorted(db.get()), kLoadPuts);
}

TEST_F(SortedLoadTest, OthersWriteAndRefreshMeanwhile) {
  const auto db = Open(&env_);
  const auto reader = Open(&env_, /*read_only=*/true);
  std::atomic<bool> done = false;
  std::thread writer([&] {
    while (!done) {
      // The value tells how many keys the store had at an earlier revision.
      const auto all = db->Range({.range = kLoadKeys, .count_only = true});
      CHECK_OK(db->Put("count", std::to_string(all->count), {.sync = false}));
    }
  });
  std::thread refresher([&] {
    while (!done) {
      CHECK_OK(reader->Refresh());
      const auto count = reader->Get("count").value();
      if (!count.has_value()) continue;
      EXPECT_GE(CountSorted(reader.get()),
                std::stoll(std::string((*count)->value)));
    }
  });
  for (int64_t i = 0; i < 3; ++i) {
    LoadSorted(db.get(), i * kLoadPuts, (i + 1) * kLoadPuts);
  }
  done = true;
  writer.join();
  refresher.join();
  CHECK_OK(reader->Refresh());
  EXPECT_EQ(reader->revision(), db->revision());
  EXPECT_EQ(CountSorted(reader.get()), 3 * kLoadPuts);
}

TEST_F(SortedLoadTest, AReaderTakesNoWriteThatFollowsALoadItLacks) {
  // Lets the test write after a reader has opened the database.
  struct PausingEnv : FakeEnv {
    StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                         OpenMode mode) override {
      if (mode == OpenMode::kReadOnly && path.ends_with(".wal") &&
          armed.exchange(false))
        before_log();
      return FakeEnv::Open(path, mode);
    }
    std::atomic<bool> armed = false;
    std::function<void()> before_log;
  } env;
  const auto db = Open(&env);
  CHECK_OK(db->Put("a", "before"));
  env.before_log = [&] {
    LoadSorted(db.get());
    CHECK_OK(db->Put("a", "after"));
  };
  env.armed = true;
  const auto reader = Open(&env, /*read_only=*/true);
  ASSERT_FALSE(env.armed);
  EXPECT_EQ((*reader->Get("a").value())->value,
            CountSorted(reader.get()) == kLoadPuts ? "after" : "before");
  CHECK_OK(reader->Refresh());
  EXPECT_EQ(reader->revision(), db->revision());
  EXPECT_EQ(CountSorted(reader.get()), kLoadPuts);
}

TEST_F(SortedLoadTest, ACrashAtAnyPointLeavesAPrefix) {
  for (uint64_t point = 1;; ++point) {
    FakeEnv env;
    const auto db = Open(&env);
    const std::string empty = ContentsOf(&env, kLoadDatabase);
    BulkLoader loader(db.get());
    CHECK_OK(PutSorted(&loader, 0, kLoadPuts));
    env.PowerOffAt(point);
    const bool finished = loader.Finish().ok();
    const auto killed = env.AfterPowerLoss(PowerLoss::Everything());
    const auto dark = env.AfterPowerLoss(PowerLoss::Random(point));
    for (FakeEnv* const after : {killed.get(), dark.get()}) {
      const auto reopened = Open(after);
      const int64_t count = CountSorted(reopened.get());
      EXPECT_EQ(reopened->revision(), Revision(1 + count / 128)) << point;
      if (after == killed.get() || finished) {
        EXPECT_GE(static_cast<uint64_t>(count), loader.written()) << point;
      }
      // The log says that it needs the loaded rows.
      CHECK_OK(reopened->Put("a", "after"));
      const auto stale = WithDatabase(after, empty);
      if (const auto old = Db::Open("/data", LoadOptions(stale.get()));
          old.ok()) {
        EXPECT_EQ(CountSorted(old->get()), count) << point;
      }
    }
    if (finished && !env.powered_off()) break;
  }
}

TEST_F(SortedLoadTest, ADatabaseFromBeforeTheLoadIsRefusedAndRepaired) {
  auto db = Open(&env_);
  CHECK_OK(db->Put("a", "before"));
  CHECK_OK(db->Close());
  const std::string before = ContentsOf(&env_, kLoadDatabase);
  db = Open(&env_);
  LoadSorted(db.get());
  CHECK_OK(db->Put("a", "after"));
  const auto after = WithDatabase(&env_, before);
  EXPECT_FALSE(Db::Open("/data", LoadOptions(after.get())).ok());
  const RepairReport report =
      RepairStore("/data", "/new", {.env = after.get()}).value();
  EXPECT_FALSE(report.complete);
  EXPECT_TRUE(std::ranges::any_of(report.warnings, [](const auto& warning) {
    return warning.contains("a bulk load wrote them");
  })) << testing::PrintToString(report.warnings);
}

TEST_F(SortedLoadTest, ARepairOfAnIntactStoreKeepsTheLoad) {
  const auto db = Open(&env_);
  LoadSorted(db.get());
  CHECK_OK(db->Put("a", "after"));
  const auto after = env_.AfterPowerLoss(PowerLoss::Everything());
  const RepairReport report =
      RepairStore("/data", "/new", {.env = after.get()}).value();
  EXPECT_TRUE(report.complete);
  EXPECT_EQ(report.keys, static_cast<uint64_t>(kLoadPuts + 1));
}

}  // namespace
}  // namespace strata::embed
