#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "strata/bulk_loader.h"
#include "strata/db.h"

// WriteOptions::sync and BulkLoader, on a disk that loses power.
namespace strata::embed {
namespace {

// Nothing is flushed, and so synced, unless a test causes it.
DbOptions QuietOptions(Env* env, DurabilityMode mode) {
  return {.btree = {.initial_mmap_bytes = 1 << 20},
          .batch_interval = std::chrono::hours(1),
          .durability = {.mode = mode, .interval = std::chrono::hours(1)},
          .env = env,
          .on_fatal = [](const Status&) {}};
}

std::unique_ptr<Db> OpenQuiet(
    Env* env, DurabilityMode mode = DurabilityMode::kEachWrite) {
  return Db::Open("data", QuietOptions(env, mode)).value();
}

// Not in key order.
std::string NumberedKey(int64_t i) {
  return std::to_string(i % 7) + "/" + std::to_string(i);
}
std::string NumberedValue(int64_t i) {
  return std::to_string(i) + std::string(i * 37 % 700, 'v');
}

void WriteNumbered(Db* db, int64_t i, std::optional<bool> sync) {
  WriteBatch batch;
  batch.Put(NumberedKey(i), NumberedValue(i));
  CHECK_OK(db->Write(batch, {.sync = sync}));
}

// How many keys the store has. They must be those from number 0 on.
int64_t CountNumbered(Db* db) {
  const int64_t count =
      db->Range({.range = {"0", "9"}, .count_only = true}).value().count;
  for (int64_t i = 0; i < count; ++i) {
    const auto record = db->Get(NumberedKey(i)).value();
    CHECK(record.has_value()) << i << " of " << count;
    CHECK_EQ((*record)->value, NumberedValue(i));
  }
  return count;
}

int64_t Survivors(const FakeEnv& env, const PowerLoss& loss) {
  const auto after = env.AfterPowerLoss(loss);
  return CountNumbered(OpenQuiet(after.get()).get());
}

class WriteSyncTest : public testing::TestWithParam<DurabilityMode> {};

TEST_P(WriteSyncTest, OverridesTheMode) {
  FakeEnv env;
  const auto db = OpenQuiet(&env, GetParam());
  for (int64_t i = 0; i < 10; ++i) WriteNumbered(db.get(), i, /*sync=*/false);
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()), 0);
  EXPECT_LE(Survivors(env, PowerLoss::Random(1)), 10);
  EXPECT_EQ(Survivors(env, PowerLoss::Everything()), 10);
  WriteNumbered(db.get(), 10, /*sync=*/true);
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()), 11);
  WriteNumbered(db.get(), 11, std::nullopt);
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()),
            GetParam() == DurabilityMode::kEachWrite ? 12 : 11);
}

TEST_P(WriteSyncTest, AnEmptyBatchSyncsEarlierWrites) {
  FakeEnv env;
  const auto db = OpenQuiet(&env, GetParam());
  WriteNumbered(db.get(), 0, /*sync=*/false);
  const Revision before = db->revision();
  EXPECT_EQ(db->Write(WriteBatch(), {.sync = true}).value().revision, before);
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()), 1);
}

// A database that is ahead of its log would not open.
TEST_P(WriteSyncTest, TheLogIsSyncedBeforeTheDatabase) {
  FakeEnv env;
  const auto db = OpenQuiet(&env, GetParam());
  WriteNumbered(db.get(), 0, /*sync=*/true);
  WriteNumbered(db.get(), 1, /*sync=*/false);
  ASSERT_EQ(db->Close(), Status::Ok());
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()), 2);
}

TEST_P(WriteSyncTest, AFinishedLoadIsDurable) {
  FakeEnv env;
  const auto db = OpenQuiet(&env, GetParam());
  BulkLoader loader(db.get(), {.batch_puts = 10});
  for (int64_t i = 0; i < 50; ++i) {
    ASSERT_EQ(loader.Put(NumberedKey(i), NumberedValue(i)), Status::Ok());
  }
  EXPECT_EQ(loader.written(), 40u);
  EXPECT_EQ(CountNumbered(db.get()), 40);
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()), 0);
  EXPECT_EQ(Survivors(env, PowerLoss::Random(2)) % 10, 0);
  EXPECT_EQ(Survivors(env, PowerLoss::Everything()), 40);
  EXPECT_EQ(loader.Finish().value(), Revision(1 + 5));
  EXPECT_EQ(loader.written(), 50u);
  EXPECT_EQ(Survivors(env, PowerLoss::Nothing()), 50);
  EXPECT_EQ(loader.Put("k", "v").code(), Code::kFailedPrecondition);
  EXPECT_EQ(loader.Finish().status().code(), Code::kFailedPrecondition);
}

INSTANTIATE_TEST_SUITE_P(Modes, WriteSyncTest,
                         testing::Values(DurabilityMode::kEachWrite,
                                         DurabilityMode::kInterval,
                                         DurabilityMode::kNone));

TEST(BulkLoaderTest, TheLastPutWinsInAStoreThatIsInUse) {
  FakeEnv env;
  const auto db = OpenQuiet(&env);
  ASSERT_TRUE(db->Put("a", "old").ok());
  const auto watch = db->Watch({.range = {"a", "z"}}).value();
  BulkLoader loader(db.get(), {.batch_puts = 3});
  for (std::string value : {"1", "2", "3", "4", "5"}) {
    ASSERT_EQ(loader.Put("a", value), Status::Ok());
    value = "x";
  }
  EXPECT_EQ(watch->Next(Duration::max()).value()->changes.back().kv->value,
            "3");
  ASSERT_TRUE(db->Put("b", "other").ok());
  ASSERT_TRUE(loader.Finish().ok());
  EXPECT_EQ((*db->Get("a").value())->value, "5");
  EXPECT_EQ((*db->Get("b").value())->value, "other");
}

TEST(BulkLoaderTest, TheDefaultBatchesFitTheDefaultLimits) {
  FakeEnv env;
  const auto db = OpenQuiet(&env);
  BulkLoader loader(db.get());
  for (int i = 0; i < 300; ++i) {
    const size_t bytes = i < 2 ? 1'200'000 : i < 6 ? 500'000 : 1;
    ASSERT_EQ(loader.Put(NumberedKey(i), std::string(bytes, 'v')),
              Status::Ok());
  }
  EXPECT_EQ(loader.Finish().status(), Status::Ok());
  EXPECT_EQ(loader.written(), 300u);
}

TEST(BulkLoaderTest, AnErrorEndsTheLoadAndLeavesAPrefix) {
  FakeEnv env;
  const auto db = OpenQuiet(&env);
  BulkLoader loader(db.get(), {.batch_puts = 10});
  Status status;
  for (int64_t i = 0; status.ok(); ++i) {
    status = loader.Put(i == 25 ? "" : NumberedKey(i), NumberedValue(i));
  }
  EXPECT_EQ(status.message(), "etcdserver: key is not provided");
  EXPECT_EQ(loader.Put(NumberedKey(31), "v"), status);
  EXPECT_EQ(loader.Finish().status(), status);
  EXPECT_EQ(loader.written(), 20u);
  EXPECT_EQ(CountNumbered(db.get()), 20);
}

TEST(BulkLoaderTest, DestroyingItDiscardsWhatIsNotWritten) {
  FakeEnv env;
  const auto db = OpenQuiet(&env);
  EXPECT_EQ(BulkLoader(db.get()).Put(NumberedKey(0), "v"), Status::Ok());
  EXPECT_EQ(BulkLoader(db.get()).Finish().value(), Revision(1));
  EXPECT_EQ(CountNumbered(db.get()), 0);
}

TEST(BulkLoaderTest, MisuseIsAnError) {
  EXPECT_EQ(BulkLoader(nullptr).Put("k", "v").code(), Code::kInvalidArgument);
  FakeEnv env;
  const auto db = OpenQuiet(&env);
  BulkLoader loader(db.get(), {.batch_puts = 0, .batch_bytes = 0});
  ASSERT_EQ(loader.Put("a", "v"), Status::Ok());
  ASSERT_EQ(loader.Put("b", "v"), Status::Ok());
  ASSERT_EQ(db->Close(), Status::Ok());
  EXPECT_EQ(loader.Finish().status().code(), Code::kUnavailable);
  EXPECT_EQ(loader.written(), 1u);
}

}  // namespace
}  // namespace strata::embed
