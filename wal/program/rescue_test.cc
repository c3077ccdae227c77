#include "wal/program/rescue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "strata/wal.h"
#include "wal/log_files.h"
#include "wal/wal.h"

namespace strata::wal {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Range = RescueReport::Range;

constexpr uint64_t kRecords = 150;

std::unique_ptr<WriteAheadLog> OpenLog(Env* env, const std::string& path) {
  return WriteAheadLog::Open(path, {.segment_bytes = 64 << 10, .env = env})
      .value();
}

StatusOr<RescueReport> Rescue(Env* env, const std::string& to = "/new") {
  return RescueProgramLog(env, "/log/wal", to, [](uint64_t, uint64_t) {});
}

class RescueTest : public testing::Test {
 protected:
  // Some records are copies of another log, with the same positions.
  RescueTest() {
    const auto other = OpenLog(&env_, "/other");
    for (uint64_t i = 1; i <= kRecords; ++i) {
      CHECK_OK(other->Append("foreign"));
      CHECK_OK(other->Sync());
    }
    copy_ = ReadFile(&env_, "/other/wal/" + SegmentName().ToString(), 1 << 20)
                .value();
    copy_.resize(copy_.find_last_not_of('\0') + 2);
    const auto log = OpenLog(&env_, "/log");
    for (uint64_t i = 1; i <= kRecords; ++i) {
      records_.push_back("<" + std::to_string(i) + ">" +
                         std::string(600 + i, 'x') + (i % 5 == 0 ? copy_ : ""));
      CHECK_OK(log->Append(records_.back()));
      if (i % 2 == 0) CHECK_OK(log->Sync());
    }
    CHECK_OK(log->DropBefore(3));
    files_ = ListLog(&env_, "/log/wal").value();
  }

  // Returns the positions of the empty records. All others must be right.
  std::vector<uint64_t> CheckRescued(Env* env, const RescueReport& report) {
    const auto log = OpenLog(env, "/new");
    EXPECT_EQ(log->first(), report.first);
    EXPECT_EQ(log->next(), kRecords + 1);
    std::vector<uint64_t> empty;
    CHECK_OK(log->Replay(log->first(), [&](uint64_t position, auto record) {
      if (record.empty()) empty.push_back(position);
      EXPECT_TRUE(record.empty() || record == records_[position - 1])
          << position;
      return Status::Ok();
    }));
    std::vector<uint64_t> reported;
    for (const auto& [first, last] : report.lost) {
      for (uint64_t i = std::max(first, report.first); i <= last; ++i) {
        reported.push_back(i);
      }
    }
    EXPECT_EQ(empty, reported);
    return empty;
  }

  FakeEnv env_{{.file_bytes_max = 128 << 20}};
  std::string copy_;
  std::vector<std::string> records_;
  LogFiles files_;
};

TEST_F(RescueTest, AnIntactLogIsCopiedWithoutItsDroppedRecords) {
  const RescueReport report = Rescue(&env_).value();
  EXPECT_TRUE(report.complete());
  EXPECT_EQ(report.first, 3U);
  EXPECT_EQ(report.rescued, kRecords - 2);
  CheckRescued(&env_, report);
}

TEST_F(RescueTest, AFlippedBitCostsOneRecord) {
  const std::string path = files_.PathOf(files_.names[0]);
  env_.FlipBit(path, ReadFile(&env_, path, 1 << 20)->find("<10>"), 0);
  const RescueReport report = Rescue(&env_).value();
  EXPECT_THAT(report.lost, ElementsAre(Range{10, 10}));
  EXPECT_THAT(report.faults, ElementsAre(HasSubstr(path + " offset ")));
  CheckRescued(&env_, report);
}

TEST_F(RescueTest, AZeroedSectorCostsFewRecordsAndAddsNoForeignOne) {
  for (const SegmentName& name : files_.names) {
    const std::string path = files_.PathOf(name);
    const std::string bytes = ReadFile(&env_, path, 1 << 20).value();
    // The sectors with the start of a record are the hard ones.
    for (uint64_t position = 5; position <= kRecords; position += 5) {
      const size_t at = bytes.find("<" + std::to_string(position) + ">x");
      if (at == std::string::npos) continue;
      const auto env = env_.AfterPowerLoss(PowerLoss::Everything());
      CHECK_OK(env->Open(path, OpenMode::kReadWrite)
                   .value()
                   ->WriteAt(at / 512 * 512, std::string(512, '\0')));
      const auto lost = CheckRescued(env.get(), Rescue(env.get()).value());
      EXPECT_THAT(lost, testing::Contains(position));
      EXPECT_LE(lost.size(), 3U) << position;
    }
  }
}

TEST_F(RescueTest, ThePositionsOfAMissingFileAreNotUsedAgain) {
  ASSERT_GE(files_.names.size(), 3U);
  for (const SegmentName& name : files_.names) {
    const auto env = env_.AfterPowerLoss(PowerLoss::Everything());
    CHECK_OK(env->Remove(files_.PathOf(name)));
    const RescueReport report = Rescue(env.get()).value();
    ASSERT_EQ(report.lost.size(), 1U);
    EXPECT_EQ(report.lost[0].first,
              std::max<uint64_t>(name.first_index.value(), 3));
    CheckRescued(env.get(), report);
  }
}

// As after release 1.4.0 has continued the log, or after a power loss.
TEST(RescueOfUnmarkedTest, TheRecordsAfterTheSyncedPlaceAreKeptToo) {
  FakeEnv env({.file_bytes_max = 128 << 20});
  auto log = OpenLog(&env, "/log");
  CHECK_OK(log->Append("first"));
  CHECK_OK(log->Sync());
  const std::string stale = ReadFile(&env, "/log/wal/0.synced", 1000).value();
  for (int i = 0; i < 50; ++i) CHECK_OK(log->Append(std::string(1000, 'x')));
  log.reset();
  CHECK_OK(WriteFileAtomically(&env, "/log/wal/0.synced", stale));
  CHECK_OK(
      env.Open("/log/wal/" + SegmentName().ToString(), OpenMode::kReadWrite)
          .value()
          ->WriteAt(4096, std::string(1024, '\0')));
  const RescueReport report = Rescue(&env).value();
  EXPECT_FALSE(report.complete());
  EXPECT_EQ(report.next, 52U);
  EXPECT_GE(report.rescued, 48U);
}

TEST_F(RescueTest, ASegmentWithoutItsOnlyMarkAddsNoForeignRecord) {
  CHECK_OK(env_.RemoveAll("/log"));
  records_.clear();
  auto log = OpenLog(&env_, "/log");
  for (uint64_t i = 1; i <= kRecords; ++i) {
    records_.push_back(std::string(600 + i, 'x') + (i <= 8 ? copy_ : ""));
    CHECK_OK(log->Append(records_.back()));
  }
  log.reset();
  const LogFiles files = ListLog(&env_, "/log/wal").value();
  const std::string path = files.PathOf(files.names.back());
  // Zeros take the only mark, and the head of each record that has a copy.
  const std::string bytes = ReadFile(&env_, path, 1 << 20).value();
  size_t at = 0;
  for (int i = 0; i < 8; ++i, at += copy_.size()) {
    at = bytes.find(std::string(600, 'x'), at);
    CHECK_OK(env_.Open(path, OpenMode::kReadWrite)
                 .value()
                 ->WriteAt(at - 32, std::string(512, '\0')));
  }
  EXPECT_GE(CheckRescued(&env_, Rescue(&env_).value()).size(), 8U);
}

TEST_F(RescueTest, MistakesAreRefused) {
  EXPECT_THAT(Rescue(&env_, "/log").ToString(), HasSubstr("has a log"));
  EXPECT_THAT(Rescue(&env_, "/").ToString(), HasSubstr("empty directory"));
  CHECK_OK(Wal::Create(&env_, "/store", "id", {}, Logger::Null()));
  EXPECT_THAT(
      RescueProgramLog(&env_, "/store", "/new", [](uint64_t, uint64_t) {})
          .ToString(),
      HasSubstr("db repair"));
  EXPECT_FALSE(env_.Exists("/new"));
  const auto in_use = OpenLog(&env_, "/log");
  EXPECT_EQ(Rescue(&env_).status().reason(), Reason::kLockHeld);
}

}  // namespace
}  // namespace strata::wal
