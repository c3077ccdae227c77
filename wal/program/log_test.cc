#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "strata/wal.h"
#include "tests/harness/eventually.h"
#include "wal/wal.h"

namespace strata {
namespace {

using testing::HasSubstr;

constexpr char kFirstSegment[] =
    "/log/wal/0000000000000000-0000000000000000.wal";

StatusOr<std::unique_ptr<WriteAheadLog>> OpenOn(Env* env) {
  return WriteAheadLog::Open("/log/", {.segment_bytes = 64 << 10, .env = env});
}

// Returns the record for a position, always the same one. Some records are
// empty, and some are larger than a segment.
std::string RecordAt(uint64_t position) {
  Random random(position);
  const uint64_t bytes = random.OneIn(40) ? 70'000 : random.Below(9000);
  return std::string(random.OneIn(10) ? 0 : bytes,
                     static_cast<char>(position % 256));
}

void ExpectRecordsFrom(WriteAheadLog* log, uint64_t expected) {
  EXPECT_EQ(log->Replay(expected,
                        [&](uint64_t position, std::string_view record) {
                          EXPECT_EQ(position, expected++);
                          EXPECT_TRUE(record == RecordAt(position)) << position;
                          return Status::Ok();
                        }),
            Status::Ok());
  EXPECT_EQ(expected, log->next());
}

// The bounds within which the log's first() and next() must be after a power
// loss.
struct Promises {
  uint64_t least_first = 1;
  uint64_t most_first = 1;
  uint64_t least_next = 1;
  uint64_t most_next = 1;
};

Status Step(WriteAheadLog* log, Random* random, Promises* promised) {
  const uint64_t any = random->Between(log->first(), log->next());
  if (random->OneIn(12)) {
    promised->most_first = std::max(promised->most_first, any);
    RETURN_IF_ERROR(log->DropBefore(any));
    EXPECT_EQ(promised->least_first = any, log->first());
  } else if (random->OneIn(4)) {
    RETURN_IF_ERROR(log->Sync());
    promised->least_next = log->next();
  } else {
    const uint64_t position = promised->most_next++;
    ASSIGN_OR_RETURN(const uint64_t given, log->Append(RecordAt(position)));
    EXPECT_EQ(given, position);
  }
  return Status::Ok();
}

TEST(ProgramLogTest, SyncedRecordsAndDropsSurvivePowerLosses) {
  int torn_ends = 0;
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    FakeEnv env({.file_bytes_max = 16 << 20});
    Promises promised;
    for (int life = 0; life < 10; ++life) {
      auto log = OpenOn(&env).value();
      torn_ends += log->torn_end().empty() ? 0 : 1;
      ASSERT_GE(log->first(), promised.least_first);
      ASSERT_LE(log->first(), promised.most_first);
      ASSERT_GE(log->next(), promised.least_next);
      ASSERT_LE(log->next(), promised.most_next);
      ExpectRecordsFrom(log.get(), random.Between(log->first(), log->next()));
      ExpectRecordsFrom(log.get(), log->first());
      promised = {log->first(), log->first(), log->next(), log->next()};
      env.PowerOffAt(random.Between(1, 80));
      while (Step(log.get(), &random, &promised).ok()) {
      }
      EXPECT_FALSE(log->Append("after a failure").ok());
      log = nullptr;
      env.Crash(PowerLoss::Random(random.Next()));
    }
    EXPECT_LT(env.List("/log/wal")->size(), 20u) << "dropped files stay";
  }
  EXPECT_GT(torn_ends, 5);
}

TEST(ProgramLogTest, DamageIsNoTornEnd) {
  FakeEnv env;
  auto log = OpenOn(&env).value();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(log->Append(std::string(1000, 'a')).ok());
    ASSERT_EQ(log->Sync(), Status::Ok());
  }
  env.FlipBit(kFirstSegment, 5000, 0);
  const Status replayed =
      log->Replay(1, [](uint64_t, auto) { return Status::Ok(); });
  log = nullptr;
  for (const Status& status : {replayed, OpenOn(&env).status()}) {
    EXPECT_EQ(status.code(), Code::kDataLoss);
    EXPECT_THAT(status.message(),
                HasSubstr(std::string(kFirstSegment) + " offset 4"));
  }
}

TEST(ProgramLogTest, DamageThatHidesADropIsReportedWhereItIs) {
  FakeEnv env;
  auto log = OpenOn(&env).value();
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(log->Append(std::string(1000, 'a')).ok());
    ASSERT_EQ(log->Sync(), Status::Ok());
  }
  ASSERT_EQ(log->DropBefore(95), Status::Ok());
  log = nullptr;
  ASSERT_FALSE(env.Exists(kFirstSegment));
  const std::string last = "/log/wal/" + env.List("/log/wal")->back();
  env.FlipBit(last, 5000, 0);
  const Status status = OpenOn(&env).status();
  EXPECT_EQ(status.code(), Code::kDataLoss);
  EXPECT_THAT(status.message(), HasSubstr(last + " offset 4"));
}

TEST(ProgramLogTest, AMissingSegmentIsALossAndNoNewLog) {
  FakeEnv env;
  auto log = OpenOn(&env).value();
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(log->Append(std::string(40'000, 'a')).ok());
    ASSERT_EQ(log->Sync(), Status::Ok());
  }
  log = nullptr;
  const std::vector<std::string> names = env.List("/log/wal").value();
  for (const std::string& name : names) {
    if (!name.ends_with(".wal")) continue;
    ASSERT_EQ(env.Remove("/log/wal/" + name), Status::Ok());
    EXPECT_EQ(OpenOn(&env).status().code(), Code::kDataLoss) << name;
  }
}

TEST(ProgramLogTest, ThreadsThatWaitShareOneSync) {
  constexpr uint64_t kThreads = 8;
  FakeEnv env;
  std::atomic<int> syncs = -1000;
  std::promise<void> release;
  env.SetObserver(
      [&, released = release.get_future().share()](const DiskAccess& access) {
        if (access.operation == DiskOperation::kSync &&
            access.path == kFirstSegment && ++syncs == 1) {
          released.wait();
        }
      });
  const auto log = OpenOn(&env).value();
  syncs = 0;
  std::vector<std::jthread> threads;
  for (uint64_t i = 0; i < kThreads; ++i) {
    threads.emplace_back([&] {
      EXPECT_TRUE(log->Append("record").ok());
      EXPECT_EQ(log->Sync(), Status::Ok());
    });
  }
  EXPECT_TRUE(Eventually([&] { return log->next() == kThreads + 1; }));
  release.set_value();
  threads.clear();
  EXPECT_LE(syncs, 2);
}

TEST(ProgramLogTest, AReplayOutlastsADropAndEndsAtAnError) {
  FakeEnv env;
  const auto log = OpenOn(&env).value();
  for (uint64_t i = 1; i <= 100; ++i) {
    ASSERT_TRUE(log->Append(RecordAt(i)).ok());
    ASSERT_EQ(log->Sync(), Status::Ok());
  }
  const Status enough = InternalError("enough");
  EXPECT_EQ(log->Replay(1,
                        [&](uint64_t position, std::string_view record) {
                          EXPECT_TRUE(record == RecordAt(position));
                          EXPECT_EQ(log->DropBefore(101), Status::Ok());
                          return position == 99 ? enough : Status::Ok();
                        }),
            enough);
}

TEST(ProgramLogTest, MistakesAreRefused) {
  FakeEnv env;
  const auto log = OpenOn(&env).value();
  EXPECT_EQ(OpenOn(&env).status().reason(), Reason::kLockHeld);
  ASSERT_TRUE(log->Append("a").ok());
  ASSERT_EQ(log->DropBefore(2), Status::Ok());
  EXPECT_EQ(log->DropBefore(1), Status::Ok());
  EXPECT_EQ(log->DropBefore(3).code(), Code::kOutOfRange);
  for (const uint64_t position : {0, 1, 3})
    EXPECT_EQ(log->Replay(position, nullptr).code(), Code::kOutOfRange);
  EXPECT_EQ(log->Append(std::string(WriteAheadLog::kMaxRecordBytes + 1, 'a'))
                .status()
                .code(),
            Code::kInvalidArgument);
  ASSERT_TRUE(
      Wal::Create(&env, "/store/wal", "other", {}, Logger::Null()).ok());
  EXPECT_THAT(WriteAheadLog::Open("/store", {.env = &env}).ToString(),
              HasSubstr("is the log of a store"));
  EXPECT_THAT(WriteAheadLog::Open("/", {.env = &env}).ToString(),
              HasSubstr("choose an empty directory"));
}

}  // namespace
}  // namespace strata
