// A program's log on a full disk, with few descriptors, and beside a second
// open.

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <atomic>
#include <cstdlib>
#include <memory>
#include <string>
#include <thread>

#include "base/testing/fake_env.h"
#include "strata/wal.h"
#include "wal/program/place_index.h"

namespace strata {
namespace {

std::string Numbered(uint64_t position, size_t bytes = 1000) {
  std::string record = std::to_string(position);
  record.resize(bytes, '.');
  return record;
}

Status Add(WriteAheadLog* log, size_t bytes = 1000) {
  RETURN_IF_ERROR(log->Append(Numbered(log->next(), bytes)).status());
  return log->Sync();
}

// Returns the position after the last one that was visited.
uint64_t ReplayFrom(WriteAheadLog* log, uint64_t next,
                    Code expected = Code::kOk) {
  const Status status = log->Replay(next, [&](uint64_t position, auto record) {
    EXPECT_EQ(position, next++);
    EXPECT_TRUE(record == Numbered(position, record.size())) << position;
    return Status::Ok();
  });
  EXPECT_EQ(status.code(), expected) << status;
  return next;
}

// The parameter is the size of a segment: less than the disk has, or more.
class FullLogTest : public testing::TestWithParam<uint64_t> {
 protected:
  void Open() {
    log_.reset();
    log_ =
        WriteAheadLog::Open("/log", {.segment_bytes = GetParam(), .env = &env_})
            .value();
  }
  // Returns the position of the record that the disk has refused.
  uint64_t Fill() {
    Status status;
    while ((status = Add(log_.get())).ok()) {
    }
    EXPECT_EQ(status.reason(), Reason::kDiskFull) << status;
    env_.SetCapacity(env_.UsedBytes());  // another program takes the rest
    return log_->next() - 1;
  }

  FakeEnv env_{{.capacity_bytes = 1 << 20, .file_bytes_max = 128 << 20}};
  std::unique_ptr<WriteAheadLog> log_;
};

TEST_P(FullLogTest, ADropFreesTheDiskWithoutANewOpen) {
  Open();
  for (int round = 0; round < 3; ++round) {
    const uint64_t first = log_->first();
    const uint64_t refused = Fill();
    EXPECT_GT(refused - first, 500U);
    EXPECT_EQ(ReplayFrom(log_.get(), first, Code::kResourceExhausted), refused);
    ASSERT_EQ(log_->DropBefore(refused), Status::Ok());
    ASSERT_EQ(log_->Sync(), Status::Ok());
    EXPECT_EQ(ReplayFrom(log_.get(), refused), refused + 1);
  }
}

TEST_P(FullLogTest, ADropFreesTheDiskAfterANewOpen) {
  Open();
  const uint64_t refused = Fill();
  Open();
  ASSERT_EQ(log_->next(), refused);
  ASSERT_EQ(log_->DropBefore(refused), Status::Ok());
  env_.Crash(PowerLoss::Nothing());
  Open();
  EXPECT_EQ(log_->first(), refused);
  EXPECT_GT(Fill(), refused + 500);
}

TEST_P(FullLogTest, AnyNumberOfSmallDropsFits) {
  Open();
  const uint64_t refused = Fill();
  for (uint64_t position = 2; position <= refused + 1; ++position) {
    env_.SetCapacity(std::max<uint64_t>(env_.UsedBytes(), 256 << 10));
    ASSERT_EQ(log_->DropBefore(position), Status::Ok()) << position;
  }
  Open();
  EXPECT_EQ(log_->first(), refused + 1);
}

TEST_P(FullLogTest, APowerLossInTheDropLeavesALogThatOpens) {
  for (uint64_t point = 1;; ++point) {
    env_.SetCapacity(256 << 10);
    Open();
    const uint64_t first = log_->first();
    const uint64_t refused = Fill();
    env_.PowerOffAt(point);
    const bool dropped = log_->DropBefore(refused).ok();
    const bool was_interrupted = env_.powered_off();
    env_.Crash(PowerLoss::Random(point));
    Open();
    EXPECT_TRUE(log_->first() == refused ||
                (!dropped && log_->first() == first));
    EXPECT_GE(ReplayFrom(log_.get(), log_->first()), refused);
    ASSERT_EQ(log_->DropBefore(log_->next()), Status::Ok());
    if (!was_interrupted) break;
  }
}

INSTANTIATE_TEST_SUITE_P(Segments, FullLogTest,
                         testing::Values(64 << 10, 64 << 20));

TEST(LogLimitsTest, OpenReadsInBlocksAndReplayBeginsNearItsPosition) {
  constexpr uint64_t kRecords = 12'000;
  FakeEnv env;
  std::atomic<uint64_t> total = 0;
  std::atomic<uint64_t> largest = 0;
  env.SetObserver([&](const DiskAccess& access) {
    if (access.operation != DiskOperation::kRead) return;
    total += access.size;
    largest = std::max<uint64_t>(largest, access.size);
  });
  auto log = WriteAheadLog::Open("/log", {.env = &env}).value();
  for (uint64_t i = 1; i <= kRecords; ++i) {
    ASSERT_TRUE(log->Append(Numbered(i)).ok());
    ASSERT_TRUE(i % 10 != 0 || log->Sync().ok());
  }
  for (int life = 0; life < 2; ++life) {
    for (const uint64_t position : {uint64_t{777}, kRecords / 2, kRecords}) {
      total = 0;
      const Status enough = InternalError("enough");
      EXPECT_EQ(log->Replay(position,
                            [&](uint64_t found, std::string_view record) {
                              EXPECT_TRUE(record == Numbered(position))
                                  << found;
                              return enough;
                            }),
                enough);
      EXPECT_LT(total, 256U << 10) << position;
    }
    log.reset();
    log = WriteAheadLog::Open("/log", {.env = &env}).value();
  }
  EXPECT_LE(largest, 256U << 10);
}

TEST(LogLimitsTest, TheIndexStaysCorrectWhenItIsThinned) {
  wal::PlaceIndex places;
  for (uint64_t i = 1; i <= 100'000; ++i) {
    places.Add({.offset = i << 16, .last_index = LogIndex(i)});
  }
  places.DropBefore(LogIndex(500));
  for (const uint64_t index : {500, 501, 50'000, 100'000}) {
    const wal::LogPlace place = places.Before({}, LogIndex(index)).value();
    EXPECT_LT(place.last_index.value(), index);
    EXPECT_GE(place.last_index.value(), index - 16);
  }
  EXPECT_NE(places.Before({}, LogIndex(50'003)),
            (wal::LogPlace{.offset = uint64_t{50'002} << 16,
                           .last_index = LogIndex(50'002)}));
}

std::string RealDirectory(const char* name) {
  return JoinPath(std::getenv("TEST_TMPDIR"), name);
}

TEST(LogLimitsTest, ManyFilesNeedFewDescriptors) {
  const WriteAheadLogOptions options = {.segment_bytes = 64 << 10};
  rlimit before;
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  const rlimit few = {40, before.rlim_max};
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
  auto log = WriteAheadLog::Open(RealDirectory("many"), options).value();
  for (int i = 0; i < 100; ++i) ASSERT_EQ(Add(log.get(), 40'000), Status::Ok());
  log.reset();
  log = WriteAheadLog::Open(RealDirectory("many"), options).value();
  EXPECT_EQ(ReplayFrom(log.get(), 1), 101U);
  EXPECT_EQ(log->DropBefore(101), Status::Ok());
  setrlimit(RLIMIT_NOFILE, &before);
}

TEST(LogLimitsTest, AReplayKeepsItsFilesOnlyUntilItHasReadThem) {
  FakeEnv env;
  const auto log =
      WriteAheadLog::Open("/log", {.segment_bytes = 64 << 10, .env = &env})
          .value();
  for (int i = 0; i < 50; ++i) ASSERT_EQ(Add(log.get(), 40'000), Status::Ok());
  const auto files = [&] { return env.List("/log/wal")->size(); };
  EXPECT_EQ(log->Replay(1,
                        [&](uint64_t position, std::string_view) {
                          if (position > 30) return Status::Ok();
                          RETURN_IF_ERROR(log->DropBefore(51));
                          EXPECT_LE(files(), 56 - position);
                          return Status::Ok();
                        }),
            Status::Ok());
  EXPECT_LE(files(), 4U);
}

TEST(LogLimitsTest, ASecondOpenReportsTheLockWhileFilesComeAndGo) {
  const std::string directory = RealDirectory("busy");
  const auto log =
      WriteAheadLog::Open(directory, {.segment_bytes = 64 << 10}).value();
  std::atomic<bool> done = false;
  const std::jthread owner([&] {
    for (int i = 0; i < 200; ++i) {
      EXPECT_EQ(Add(log.get(), 40'000), Status::Ok());
      EXPECT_EQ(log->DropBefore(log->next() - 1), Status::Ok());
    }
    done = true;
  });
  while (!done) {
    const Status status = WriteAheadLog::Open(directory).status();
    ASSERT_EQ(status.reason(), Reason::kLockHeld) << status;
  }
}

}  // namespace
}  // namespace strata
