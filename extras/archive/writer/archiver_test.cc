// Tests which member uploads, and failures of the destination or a member.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "extras/archive/writer/testing/sim_fixture.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;
using testing::EndsWith;
using testing::HasSubstr;
using testing::MatchesRegex;

class ArchiverTest : public testing::Test, protected ArchiveSim {
 protected:
  void StartThree() {
    for (int i = 0; i < 3; ++i) Add().Start();
    Pass(0s);
    Load(10);
  }
  std::string Uploaders() const {
    std::string text;
    for (const SimMember& member : members) {
      text += member.running() && member.progress().stats.uploading ? "1" : "0";
    }
    return text;
  }
};

TEST_F(ArchiverTest, OnlyTheLeaderUploadsAndTheOthersTrimTheirBacklog) {
  StartThree();
  Load(30, 50'000);
  EXPECT_EQ(Uploaders(), "100");
  EXPECT_EQ(members[1].progress().stats.uploaded_bytes, 0U);
  EXPECT_LE(members[0].progress().stats.lag, 1s);
  EXPECT_LE(members[1].progress().stats.lag, 5s);
  EXPECT_LT(members[1].backlog_bytes(), 1'000'000U);
  EXPECT_EQ(Ranges(), "1-" + Last());
}

TEST_F(ArchiverTest, AnIdleClusterWritesNothingAndHasNoLag) {
  StartThree();
  Pass(30s);
  const uint64_t puts = bucket.calls(StoreCall::kPut);
  const uint64_t calls = bucket.calls();
  Pass(10min);
  EXPECT_EQ(bucket.calls(StoreCall::kPut), puts);
  EXPECT_LT(bucket.calls() - calls, 3U * 10 * 16);
  for (const SimMember& member : members) {
    EXPECT_EQ(member.progress().stats.lag, 0s);
    EXPECT_EQ(member.progress().stats.backlog_bytes, 0U);
    EXPECT_EQ(member.progress().restorable, LogIndex(log.size()));
  }
}

TEST_F(ArchiverTest, ANewLeaderContinuesWithinAnInterval) {
  StartThree();
  Write(&log);
  members[0].Kill();
  members[1].leads = true;
  NewTerm(&log);
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-" + Last());
  members[0].leads = false;
  members[0].Start();
  Load(20);
  EXPECT_EQ(Uploaders(), "010");
}

TEST_F(ArchiverTest, AFollowerTakesOverWhileTheLeaderIsCutOff) {
  StartThree();
  members[0].SetCutOff(true);
  Load(20);
  EXPECT_EQ(Ranges(), "1-" + Last());
  EXPECT_THAT(members[0].progress().stats.error.message(),
              HasSubstr("cut off"));
  EXPECT_GE(members[0].progress().stats.lag, 19s);
  members[0].SetCutOff(false);
  Load(20);
  EXPECT_EQ(Uploaders(), "100");
  EXPECT_TRUE(members[0].progress().stats.error.ok());
}

TEST_F(ArchiverTest, ALoneLearnerArchivesEachEntryWithinAnInterval) {
  SimMember& learner = Add();
  learner.leads = false;
  learner.Start();
  Load(6);
  for (int i = 0; i < 40; ++i) {
    if (i % 10 == 0) Pass(5min);
    Write(&log);
    Pass(1s);
    ASSERT_EQ(learner.progress().restorable, LogIndex(log.size()));
  }
}

TEST_F(ArchiverTest, AnOverflowLeavesAGapThatABaseCloses) {
  SimMember& member = AddAlone();
  member.options.max_backlog_bytes = 64 << 10;
  member.Start();
  Pass(1s);
  bucket.Inject({});
  for (int i = 0; i < 50; ++i) {
    Load(1, 2000);
    ASSERT_LE(member.backlog_bytes(), 64U << 10);
  }
  bucket.ClearFaults();
  bucket.Inject({.call = StoreCall::kPut, .name_part = "parts/"});
  Load(5);
  // Segments alone do not end the alert.
  EXPECT_GE(member.progress().stats.lag, 50s);
  EXPECT_EQ(member.progress().stats.gaps, 1U);
  EXPECT_EQ(Ranges(), "1-15");
  bucket.ClearFaults();
  Load(10);
  EXPECT_THAT(Ranges(), MatchesRegex("1-15 [0-9]+-" + Last()));
  EXPECT_LE(member.progress().stats.lag, 1s);
}

TEST_F(ArchiverTest, AnEntryLargerThanTheBacklogIsCoveredByABase) {
  SimMember& member = AddAlone();
  member.options.max_backlog_bytes = 64 << 10;
  member.Start();
  Pass(1s);
  Write(&log, 100'000);
  Pass(2s);
  EXPECT_EQ(member.progress().restorable, LogIndex(2));
  Load(2);
  EXPECT_THAT(Ranges(), EndsWith("-" + Last()));
  EXPECT_EQ(Timelines().size(), 1U);
}

TEST_F(ArchiverTest, AFollowerFillsWhatTheLeaderGotOnlyAsASnapshot) {
  StartThree();
  bucket.Inject({});
  for (int i = 0; i < 5; ++i) Write(&log);
  members[0].InstallSnapshot();
  Load(10);
  bucket.ClearFaults();
  Load(20);
  EXPECT_EQ(Ranges(), "1-" + Last());
  EXPECT_TRUE(Timelines().front().gaps.empty());
}

TEST_F(ArchiverTest, ADamagedMemberUploadsEntriesButNoBase) {
  SimMember& member = AddAlone();
  member.options.base_interval = 5s;
  member.Start();
  Pass(1s);
  member.damage = DataLossError("bad page");
  Load(20);
  EXPECT_EQ(Timelines().front().bases.size(), 1U);
  EXPECT_EQ(Ranges(), "1-" + Last());
  EXPECT_EQ(member.progress().stats.error, member.damage);
  member.damage = {};
  Load(70);
  EXPECT_GT(Timelines().front().bases.size(), 1U);
}

TEST_F(ArchiverTest, AMemberWithOtherRevisionsUploadsNothing) {
  StartThree();
  members[1].revision_offset = 1;
  Load(2);
  members[0].Kill();
  members[2].Kill();
  members[1].leads = true;
  const auto objects = bucket.objects();
  Load(30);
  EXPECT_EQ(bucket.objects(), objects);
  EXPECT_THAT(members[1].progress().stats.error.message(),
              HasSubstr("has diverged"));
}

TEST_F(ArchiverTest, ChangesThatOutgrowTheDatabaseLeadToABase) {
  AddAlone().Start();
  Pass(1s);
  Load(7, 4 << 20);
  EXPECT_EQ(Timelines().front().bases.size(), 1U);
  Load(3, 4 << 20);
  EXPECT_EQ(Timelines().front().bases.size(), 2U);
}

TEST_F(ArchiverTest, OtherSettingsLeadToOneBase) {
  SimMember& member = AddAlone();
  for (const int64_t ttl : {2, 2, 9, 9}) {
    member.apply_settings.min_lease_ttl_seconds = ttl;
    member.Start();
    Pass(3min);
    const BaseName newest = Timelines().front().bases.back();
    EXPECT_EQ(reader.GetManifest(newest)->settings.min_lease_ttl_seconds, ttl);
    member.Stop();
  }
  EXPECT_EQ(Timelines().front().bases.size(), 2U);
}

void InjectRandomFault(ArchiveSim* sim, Random* random) {
  SimMember& member = sim->members[random->Below(3)];
  switch (random->Below(7)) {
    case 0:
      member.Kill();
      break;
    case 1:
      for (SimMember& each : sim->members) each.leads = &each == &member;
      ArchiveSim::NewTerm(&sim->log);
      break;
    case 2:
      member.SetCutOff(random->OneIn(2));
      break;
    case 3:
      sim->bucket.Inject({.skip = random->Below(10),
                          .count = random->Below(10),
                          .response_lost = random->OneIn(2)});
      break;
    case 4:
      if (member.running()) member.Stop();
      break;
    default:
      if (!member.running()) member.Start();
  }
}

TEST(ArchiverSimulationTest, NoFaultLosesAnEntryOrBeginsATimeline) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    ArchiveSim sim(seed);
    for (int i = 0; i < 3; ++i) {
      sim.Add().options.base_interval = 20s;
      sim.members.back().Start();
    }
    sim.Pass(0s);
    sim.Load(2);
    for (int step = 0; step < 40; ++step) {
      InjectRandomFault(&sim, &random);
      sim.Load(static_cast<int>(random.Below(3)));
    }
    sim.bucket.ClearFaults();
    for (SimMember& member : sim.members) {
      member.SetCutOff(false);
      if (!member.running()) member.Start();
    }
    sim.Pass(15s);
    ASSERT_EQ(sim.Ranges(), "1-" + sim.Last());
    ASSERT_TRUE(sim.IsPartOf(sim.Timelines().front(), sim.log));
    for (const SimMember& member : sim.members) {
      ASSERT_EQ(member.progress().stats.lag, 0s);
    }
  }
}

}  // namespace
}  // namespace strata::archive
