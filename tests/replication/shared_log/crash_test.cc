#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "tests/replication/shared_log/fixture.h"

// Power loss of an instance, at each operation of its disk.
namespace strata {
namespace {

// Runs `work` with the power failing ever later, until it gets through. Calls
// `check` after each loss.
template <typename Work, typename Check>
void AtEachCrashPoint(FakeEnv* env, const Work& work, const Check& check) {
  for (uint64_t point = 1;; ++point) {
    SCOPED_TRACE(point);
    const auto disk = env->AfterPowerLoss(PowerLoss::Nothing());
    disk->PowerOffAt(point);
    work(disk.get());
    if (!disk->powered_off()) {
      EXPECT_GT(point, 10u);
      return;
    }
    check(disk->AfterPowerLoss(PowerLoss::Random(point)).get());
  }
}

class SharedLogCrashTest : public SharedLogTest {
 protected:
  StatusOr<Instance> OpenOn(Env* disk) {
    DbOptions options = Options();
    options.env = disk;
    options.batch_changes = 4;
    options.on_fatal = [](const Status&) {};
    return TryOpen("a", options);
  }
};

TEST_F(SharedLogCrashTest, EachEntryIsAppliedExactlyOnce) {
  int64_t acknowledged = 0;
  AtEachCrashPoint(
      &env_,
      [&](Env* disk) {
        log_ = std::make_shared<MemoryLog>();
        acknowledged = 0;
        const StatusOr<Instance> a = OpenOn(disk);
        while (a.ok() && acknowledged < 8 && (*a)->Put("k", "v").ok()) {
          ++acknowledged;
        }
      },
      [&](Env* disk) {
        const StatusOr<Instance> a = OpenOn(disk);
        ASSERT_EQ(a.status(), Status::Ok());
        const int64_t puts = (*a)->revision().value() - 1;
        EXPECT_GE(puts, acknowledged);
        const auto& entries = log_->content().entries;
        EXPECT_EQ(puts, std::ranges::count_if(entries, [](const auto& entry) {
                    return entry.find("\x0a\x01k\x12\x01v") != entry.npos;
                  }));
      });
}

TEST_F(SharedLogCrashTest, InstallingASnapshotResumes) {
  for (const bool empty : {true, false}) {
    log_ = std::make_shared<MemoryLog>();
    if (!empty) Open("a");
    Instance other = OpenTrimming(empty ? "first" : "second");
    TrimAll(*other);
    const Revision last = other->revision();
    other = {};
    AtEachCrashPoint(
        &env_, [&](Env* disk) { OpenOn(disk).status().IgnoreError(); },
        [&](Env* disk) { EXPECT_EQ(OpenOn(disk).value()->revision(), last); });
  }
}

TEST_F(SharedLogCrashTest, SeedingResumes) {
  CHECK_OK(Db::Open("a", Options()).value()->Put("k", "v"));
  AtEachCrashPoint(
      &env_,
      [&](Env* disk) {
        log_ = std::make_shared<MemoryLog>();
        OpenOn(disk).status().IgnoreError();
      },
      [&](Env* disk) {
        EXPECT_EQ(ValueOf(*OpenOn(disk).value(), "k"), "v");
        DbOptions options = Options();
        options.in_memory = true;
        EXPECT_EQ(ValueOf(*Open("", options), "k"), "v");
      });
}

TEST_F(SharedLogCrashTest, AWriteDoesNotTouchTheLocalDisk) {
  DbOptions options = Options();
  options.batch_interval = std::chrono::hours(1);
  const Instance a = Open("a", options);
  const uint64_t before = env_.operations();
  for (int i = 0; i < 100; ++i) CHECK_OK(a->Put("k", "v"));
  EXPECT_LT(env_.operations() - before, 20u);
}

}  // namespace
}  // namespace strata
