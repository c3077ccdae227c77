// A wrong clock deletes no history, and no restore by time is silently wrong.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "extras/archive/restore/plan.h"
#include "extras/archive/writer/testing/sim_fixture.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::IsEmpty;

// The parameter is the clock's error in seconds.
class ClockTest : public testing::TestWithParam<int>, protected ArchiveSim {
 protected:
  struct Moment {
    int64_t time = 0;
    LogIndex index = {};
  };

  ClockTest() {
    member_.options.base_interval = 10s;
    member_.options.retention = 120s;
    member_.Start();
    Pass(0s);
  }

  // By the true clock, just after the last write.
  Moment Now() const {
    return {SimOptions().wall_start_ns + world.Now().count() - 1,
            LogIndex(log.size())};
  }
  RestorePlan PlanFor(const Moment& moment) const {
    return PlanRestore(reader, *ReadCatalog(reader), {.time = moment.time})
        .value();
  }
  std::string RefusalOf(const Moment& moment) const {
    return PlanRestore(reader, *ReadCatalog(reader), {.time = moment.time})
        .status()
        .message();
  }
  static auto Between(LogIndex first, LogIndex last) {
    return testing::ContainsRegex(
        "between revision " + std::to_string(first.value()) +
        " .* and revision " + std::to_string(last.value()) + " ");
  }
  // As Load, by a proposer whose clock is wrong by `error`.
  void LoadWithTimes(int seconds, Duration error = {}) {
    for (int i = 0; i < 2 * seconds; ++i) {
      Write(&log);
      etcdserverpb::InternalRaftRequest request;
      ASSERT_TRUE(request.ParseFromString(log.back().data));
      request.mutable_header()->set_time_micros(
          (Now().time + error.count()) / 1000 + 1);
      log.back().data = request.SerializeAsString();
      Pass(500ms);
    }
  }
  void SetClockWrong() {
    member_.clock_error = std::chrono::seconds(GetParam());
  }
  void Restart() {
    member_.Stop();
    member_.Start();
  }
  // Checks after each second that the last 120 are restorable, and at the end
  // that older ones expire again.
  void ExpectRetention(int restarts) {
    for (int second = 0; second < 170; ++second) {
      if (second < restarts) Restart();
      if (second == 25) member_.clock_error = {};
      Load(1);
      ASSERT_GE(log.size() - std::stoul(Ranges()), 2U * 120) << second;
    }
    EXPECT_LE(log.size() - std::stoul(Ranges()), 2U * 150);
  }

  SimMember& member_ = AddAlone();
};

INSTANTIATE_TEST_SUITE_P(Errors, ClockTest,
                         testing::Values(30'000'000, -30'000'000));

TEST_P(ClockTest, AJumpDeletesNothingEarly) {
  Load(125);
  SetClockWrong();
  ExpectRetention(/*restarts=*/0);
}

TEST_P(ClockTest, StartsWithAWrongClockDeleteNothingEarly) {
  Load(125);
  SetClockWrong();
  ExpectRetention(/*restarts=*/28);
}

TEST_P(ClockTest, TimesBeforeAndAfterAWrongClockAreFound) {
  Load(15);
  const Moment before = Now();
  Load(3);
  EXPECT_THAT(PlanFor(before).warnings, IsEmpty());
  const LogIndex last_right = Now().index;
  SetClockWrong();
  Load(3);
  const Moment during = Now();
  Load(2);
  Write(&log);
  Pass(100ms);  // both clocks within one interval
  const LogIndex last_wrong = Now().index;
  EXPECT_THAT(RefusalOf(during), HasSubstr("clock jumped"));
  member_.clock_error = {};
  Load(14);
  const Moment after = Now();
  Load(3);
  EXPECT_EQ(PlanFor(before).end.index, before.index);
  EXPECT_EQ(PlanFor(after).end.index, after.index);
  EXPECT_THAT(RefusalOf(during), Between(last_right, last_wrong));
}

TEST_P(ClockTest, ChangesThatWereRecoveredFromTheLogHaveNoExactTime) {
  for (const int writes : {1, 5}) {
    Load(3);
    const Moment archived = Now();
    Load(2);
    member_.SetCutOff(true);
    for (int i = 0; i < writes; ++i) Write(&log);
    Pass(20s);
    const Moment outage = Now();
    Pass(20s);
    member_.Kill();
    member_.SetCutOff(false);
    member_.Start();
    Load(2);
    EXPECT_THAT(RefusalOf(outage),
                Between(outage.index - writes, outage.index));
    EXPECT_THAT(PlanFor(archived).warnings, IsEmpty());
    EXPECT_TRUE(PlanFor(Now()).after_end);
  }
}

TEST_P(ClockTest, APartitionedMemberKnowsThatItsTimesAreLate) {
  member_.alone = member_.leads = false;
  Load(3);
  const Moment before = Now();
  Load(1);
  const LogIndex last_timely = Now().index;
  member_.partitioned = true;
  Load(5);
  const Moment during = Now();
  Load(5);
  const LogIndex last_late = Now().index;
  member_.partitioned = false;
  Pass(1s);
  Load(1);
  const Moment after = Now();
  Load(2);
  EXPECT_EQ(PlanFor(before).end.index, before.index);
  EXPECT_THAT(RefusalOf(during), Between(last_timely, last_late));
  EXPECT_EQ(PlanFor(after).end.index, after.index);
}

TEST_P(ClockTest, TheEntriesOwnTimesDecideUnlessTheyAreImplausible) {
  member_.alone = member_.leads = false;
  LoadWithTimes(3);
  const LogIndex last_timely = Now().index;
  member_.partitioned = true;
  LoadWithTimes(3);
  const Moment right = Now();
  LoadWithTimes(3);
  LoadWithTimes(3, std::chrono::seconds(GetParam()));
  const Moment wrong = Now();
  LoadWithTimes(3);
  const LogIndex last_late = Now().index;
  member_.partitioned = false;
  Pass(1s);
  LoadWithTimes(3);
  EXPECT_EQ(PlanFor(right).end.index, right.index);
  EXPECT_THAT(RefusalOf(wrong), Between(last_timely, last_late));
}

}  // namespace
}  // namespace strata::archive
