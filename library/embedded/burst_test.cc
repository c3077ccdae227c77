#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"

// Fast writes without durability, during which the log is not synced.
namespace strata::embed {
namespace {

class BurstTest : public testing::TestWithParam<Level> {
 protected:
  static constexpr char kMarker[] = "data/member/wal/unsynced";

  static DbOptions OptionsOn(Env* env) {
    return {.level = GetParam(),
            .btree = {.initial_mmap_bytes = 1 << 20},
            .batch_changes = 16,
            .durability = {.mode = DurabilityMode::kNone},
            .env = env,
            .on_fatal = [](const Status&) {}};
  }
  static std::string ValueOf(int64_t i) {
    return std::to_string(i) + std::string(30'000 + i * 37 % 3000, 'v');
  }

  void Put(bool sync = false) {
    CHECK_OK(
        db_->Put(std::to_string(puts_ % 10), ValueOf(puts_), {.sync = sync}));
    ++puts_;
  }
  // The disk after a crash in a burst that has lasted for `puts` puts.
  std::unique_ptr<FakeEnv> CrashInBurst(const PowerLoss& loss, int puts = 40) {
    for (;;) {
      while (!env_.Exists(kMarker)) Put();
      for (int i = 0; i < puts; ++i) Put();
      auto after = env_.AfterPowerLoss(loss);
      if (after->Exists(kMarker)) return after;
    }
  }
  // How many puts the store has. They must be a prefix.
  static int64_t CountPuts(Db* db) {
    const int64_t puts = db->revision().value() - 1;
    for (int64_t i = 0; i < puts; ++i) {
      const auto record = db->Get(std::to_string(i % 10), Revision(i + 2));
      CHECK((*record.value())->value == ValueOf(i)) << i;
    }
    return puts;
  }
  // A reader and a writer must find the same, and the store must go on working.
  static int64_t Recover(FakeEnv* env) {
    DbOptions reading = OptionsOn(env);
    reading.read_only = true;
    const int64_t puts = CountPuts(Db::Open("data", reading).value().get());
    const auto db = Db::Open("data", OptionsOn(env)).value();
    EXPECT_EQ(CountPuts(db.get()), puts);
    EXPECT_FALSE(env->Exists(kMarker));
    CHECK_OK(db->Put(std::to_string(puts % 10), ValueOf(puts), {.sync = true}));
    const auto again = env->AfterPowerLoss(PowerLoss::Nothing());
    EXPECT_EQ(CountPuts(Db::Open("data", OptionsOn(again.get())).value().get()),
              puts + 1);
    return puts;
  }

  FakeEnv env_;
  std::unique_ptr<Db> db_ = Db::Open("data", OptionsOn(&env_)).value();
  int64_t puts_ = 0;
};

TEST_P(BurstTest, AKilledProcessLosesNothing) {
  const auto after = CrashInBurst(PowerLoss::Everything());
  EXPECT_EQ(Recover(after.get()), puts_);
}

TEST_P(BurstTest, APowerLossLeavesAPrefixWithTheSyncedWrites) {
  for (const PowerLoss& loss : {PowerLoss::Nothing(), PowerLoss::Random(1)}) {
    Put(/*sync=*/true);
    const int64_t synced = puts_;
    EXPECT_GE(Recover(CrashInBurst(loss).get()), synced);
  }
}

TEST_P(BurstTest, ASyncedWriteEndsIt) {
  CrashInBurst(PowerLoss::Nothing());
  Put(/*sync=*/true);
  const auto after = env_.AfterPowerLoss(PowerLoss::Nothing());
  EXPECT_FALSE(after->Exists(kMarker));
  EXPECT_EQ(Recover(after.get()), puts_);
}

TEST_P(BurstTest, CloseEndsIt) {
  CrashInBurst(PowerLoss::Nothing(), /*puts=*/100);
  ASSERT_EQ(db_->Close(), Status::Ok());
  const auto after = env_.AfterPowerLoss(PowerLoss::Nothing());
  EXPECT_FALSE(after->Exists(kMarker));
  EXPECT_EQ(Recover(after.get()), puts_);
}

TEST_P(BurstTest, APauseEndsIt) {
  CrashInBurst(PowerLoss::Nothing());
  while (env_.Exists(kMarker)) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_EQ(Recover(env_.AfterPowerLoss(PowerLoss::Nothing()).get()), puts_);
}

TEST_P(BurstTest, AFullDiskDoesNotKeepTheStoreClosed) {
  const auto after = CrashInBurst(PowerLoss::Everything());
  after->SetCapacity(after->UsedBytes());
  const auto db = Db::Open("data", OptionsOn(after.get())).value();
  EXPECT_EQ(CountPuts(db.get()), puts_);
}

// Only real files are mapped, which gives a burst's entries a path of their
// own.
TEST(MappedBurstTest, AKilledProcessLosesNothing) {
  const std::string directory = testing::TempDir() + "/mapped_burst";
  const DbOptions options = {.durability = {.mode = DurabilityMode::kNone}};
  const auto value_of = [](int64_t i) {
    return std::to_string(i) + std::string(i * 37 % 9000, 'v');
  };
  std::filesystem::remove_all(directory);
  auto* const acknowledged = static_cast<std::atomic<int64_t>*>(
      mmap(nullptr, sizeof(int64_t), PROT_READ | PROT_WRITE,
           MAP_SHARED | MAP_ANONYMOUS, -1, 0));
  const pid_t child = fork();
  ASSERT_GE(child, 0);
  if (child == 0) {
    const auto db = Db::Open(directory, options).value();
    for (int in_burst = 0; in_burst < 1000; ++*acknowledged) {
      CHECK_OK(db->Put("key", value_of(*acknowledged)));
      in_burst +=
          std::filesystem::exists(directory + "/member/wal/unsynced") ? 1 : 0;
    }
    raise(SIGKILL);
  }
  int status = 0;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  ASSERT_EQ(WTERMSIG(status), SIGKILL);
  const auto db = Db::Open(directory, options).value();
  ASSERT_EQ(db->revision().value() - 1, *acknowledged);
  for (int64_t i = 0; i < *acknowledged; ++i) {
    ASSERT_EQ((*db->Get("key", Revision(i + 2)).value())->value, value_of(i));
  }
  munmap(acknowledged, sizeof(int64_t));
}

// A database of level 3.4 stores neither the term nor the voters.
INSTANTIATE_TEST_SUITE_P(Levels, BurstTest,
                         testing::Values(Level::V3_4(), Level::V3_5()));

}  // namespace
}  // namespace strata::embed
