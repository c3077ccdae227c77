// Which timeline a member continues, and when it begins one.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <string>

#include "extras/archive/format/expire.h"
#include "extras/archive/restore/plan.h"
#include "extras/archive/writer/testing/sim_fixture.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;

class LocatorTest : public testing::Test, protected ArchiveSim {
 protected:
  // Leaves entries 1 to 5 in the archive.
  SimMember& StartAlone() {
    SimMember& member = AddAlone();
    member.Start();
    Pass(0s);
    Load(2);
    return member;
  }

  // A follower begins a timeline, and a new leader does not see it in time.
  void RaceToBegin(Duration leaders_clock_error) {
    Add().leads = false;
    members[0].Start();
    Load(5);
    SimMember& leader = Add();
    leader.leads = true;
    leader.clock_error = leaders_clock_error;
    leader.ListTooEarly();
    leader.Start();
    Load(70);
  }

  // Writes the record of another member, which has uploaded nothing yet.
  TimelineId PutRecord(uint64_t number, int64_t created) {
    const TimelineId id(number);
    CHECK_OK(reader.PutTimeline({id, number, created, ClusterId(7)}));
    return id;
  }

  void ExpectRestorableWithoutAChoice() {
    const Catalog catalog = *ReadCatalog(reader);
    const StatusOr<RestorePlan> plan = PlanRestore(reader, catalog, {});
    ASSERT_TRUE(plan.ok()) << plan.status();
    EXPECT_EQ(plan->end.index, LogIndex(log.size()));
    EXPECT_EQ(plan->timeline, catalog.timelines.back().id());
    EXPECT_THAT(plan->warnings, testing::IsEmpty());
  }
};

TEST_F(LocatorTest, AfterACrashTheLogFillsIn) {
  SimMember& member = StartAlone();
  member.SetCutOff(true);
  Load(3);
  member.Kill();
  member.SetCutOff(false);
  CHECK_OK(member.env.Remove("data/member/archive-bookmark"));
  member.Start();
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-11");
}

TEST_F(LocatorTest, TheBookmarkProvesWhatTheLogNoLongerHas) {
  SimMember& member = StartAlone();
  member.Stop();
  member.TrimLog();
  member.Start();
  Load(1);
  EXPECT_EQ(Ranges(), "1-7");
}

TEST_F(LocatorTest, WithoutAnyProofATimelineBegins) {
  SimMember& member = StartAlone();
  member.Stop();
  member.TrimLog();
  member.env.FlipBit("data/member/archive-bookmark", 33, 0);
  member.Start();
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-5 | 5-5");
}

TEST_F(LocatorTest, TheRunningChecksumProvesOrDisprovesWithoutALog) {
  SimLog other = log;
  SimMember& member = AddAlone();
  member.has_checksums = true;
  member.Start();
  Pass(0s);
  Load(2);
  member.Stop();
  member.TrimLog();
  CHECK_OK(member.env.Remove("data/member/archive-bookmark"));
  member.Start();
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-5");
  member.Stop();
  for (int i = 0; i < 4; ++i) Write(&other);
  member.SetLog(&other, 5);  // with a bookmark that claims these entries
  member.Start();
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-5 | 5-5");
  EXPECT_EQ(Timelines()[1].record.parent.position.index, LogIndex());
}

TEST_F(LocatorTest, ACloneDoesNotContinueTheOriginalsTimeline) {
  SimMember& member = StartAlone();
  member.history = {.id = 9, .copied = true};
  for (int i = 0; i < 2; ++i) {
    member.Stop();
    member.forced = i == 0;
    member.Start();
    Load(1);
  }
  EXPECT_EQ(Ranges(), "1-5 | 5-9");
  EXPECT_FALSE(Timelines()[1].record.forced);
  EXPECT_EQ(Timelines()[1].record.parent, Origin());
}

TEST_F(LocatorTest, ARestoredEmptyStoreLosesNoWriteToAShortOutage) {
  SimMember& member = AddAlone();
  CHECK_OK(WriteOrigin(&member.env, "data",
                       {TimelineId(5), {LogIndex(1), Revision(1), 1}}));
  member.SetCutOff(true);
  member.Start();
  Load(1);
  member.SetCutOff(false);
  Pass(20s);
  EXPECT_EQ(Ranges(), "1-3");
}

TEST_F(LocatorTest, ASkipOfRevisionsInAnotherLineageIsNoDivergence) {
  SimMember& old = AddAlone();
  old.history = {.id = 1};
  old.Start();
  Load(2);
  old.Stop();
  // With peers, its first segment repeats entry 5, at the new revision.
  SimMember& restored = Add();
  restored.leads = true;
  restored.history = {.id = 2, .copied = true};
  restored.revision_offset = 1000;
  restored.Start();
  Pass(20s);
  restored.Stop();
  old.Start();
  Pass(20s);
  EXPECT_EQ(old.progress().stats.error, Status::Ok());
  EXPECT_EQ(old.progress().stats.timeline, TimelineText(Timelines()[0].id()));

  // Within one lineage it is one.
  restored.revision_offset = 2000;
  CHECK_OK(restored.env.Remove("data/member/archive-bookmark"));
  restored.Start();
  Pass(20s);
  EXPECT_EQ(restored.progress().stats.error.code(), Code::kDataLoss);
}

TEST_F(LocatorTest, WritesWithoutTheArchiveLeaveAGap) {
  SimMember& member = StartAlone();
  member.Stop();
  for (int i = 0; i < 4; ++i) Write(&log);
  member.SetLog(&log, 9);
  member.TrimLog();
  member.Start();
  Pass(1s);
  Load(1);
  EXPECT_EQ(Ranges(), "1-5 9-11");
}

TEST_F(LocatorTest, EqualEmptyEntriesAreNoProof) {
  SimLog other = log;
  SimMember& member = AddAlone();
  member.Start();
  Pass(0s);
  Write(&log);
  NewTerm(&log);
  Pass(1s);
  member.Stop();
  Write(&other);
  NewTerm(&other);
  AddAlone(&other).Start();
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-3 | 3-3");
}

TEST_F(LocatorTest, AnOlderCopyDoesNotTakeTheArchivesRevisionsForItsOwn) {
  SimMember& member = StartAlone();
  member.Stop();
  SimLog copy(log.begin(), log.begin() + 3);
  member.SetLog(&copy, 3);
  member.Start();
  Pass(1s);
  EXPECT_LE(member.progress().stats.revision, Revision(3));
  Write(&copy);
  Pass(2s);
  EXPECT_EQ(Ranges(), "1-5 | 3-4");
  EXPECT_EQ(Timelines()[1].record.parent.timeline, Timelines()[0].id());
}

TEST_F(LocatorTest, AnEmptiedArchiveIsNoticedEvenWhileIdle) {
  StartAlone();
  for (const auto& [name, _] : bucket.objects()) CHECK_OK(store->Delete(name));
  Pass(62s);
  EXPECT_EQ(Ranges(), "5-5");
  for (const auto& [name, _] : bucket.objects()) CHECK_OK(store->Delete(name));
  Load(2);
  EXPECT_THAT(Ranges(), testing::MatchesRegex("[6-9]-9"));
}

TEST_F(LocatorTest, AForcedClusterIsRememberedUntilItsTimelineBegins) {
  SimMember& member = StartAlone();
  member.Stop();
  member.forced = true;
  member.SetCutOff(true);
  member.Start();
  Pass(1s);
  member.Kill();
  member.forced = false;
  member.SetCutOff(false);
  member.Start();
  Pass(1s);
  EXPECT_EQ(Ranges(), "1-5 | 5-5");
}

TEST_F(LocatorTest, ARecoveryReplacesItsTimelineAlsoIfAnOldMemberReturns) {
  SimMember& survivor = StartAlone();
  survivor.Stop();
  SimLog old = log;
  Write(&old);  // in no archive
  log.resize(3);
  survivor.SetLog(&log, 3);
  survivor.forced = survivor.recovering = true;
  survivor.SetCutOff(true);
  survivor.Start();
  Pass(1s);
  survivor.Kill();
  survivor.forced = survivor.recovering = false;
  survivor.SetCutOff(false);
  survivor.Start();
  Load(1);
  ExpectRestorableWithoutAChoice();

  SimMember& returning = AddAlone(&old);
  returning.partitioned = true;
  returning.Start();
  Pass(30s);
  ExpectRestorableWithoutAChoice();
  // With a quorum it is a second cluster, whose writes must not be hidden.
  returning.partitioned = false;
  Pass(70s);
  EXPECT_EQ(PlanRestore(reader, *ReadCatalog(reader), {}).status().reason(),
            Reason::kTimelineRequired);
}

TEST_F(LocatorTest, AMissingKeyIsAnErrorAndBeginsNothing) {
  SimMember& member = AddAlone();
  member.keys = *Keys::Parse(std::string(64, 'a'), "old");
  member.Start();
  Pass(1s);
  member.Stop();
  const auto objects = bucket.objects();
  member.keys = *Keys::Parse(std::string(64, 'b'), "new");
  member.Start();
  Load(5);
  EXPECT_EQ(member.progress().stats.error.code(), Code::kFailedPrecondition);
  EXPECT_EQ(bucket.objects(), objects);
}

TEST_F(LocatorTest, ARollingStartOfAnIdleClusterBeginsOneTimeline) {
  Write(&log);
  NewTerm(&log);
  for (int i = 0; i < 3; ++i) {
    if (i == 2) NewTerm(&log);
    SimMember& member = Add();
    member.leads = i == 2;
    member.Start();
    Pass(30s);
    EXPECT_EQ(member.progress().stats.lag, 0s);
  }
  Load(10);
  EXPECT_EQ(Ranges(), "3-" + Last());
}

TEST_F(LocatorTest, MembersThatBeginConcurrentlyLeaveOneTimeline) {
  RaceToBegin(0s);
  ExpectRestorableWithoutAChoice();
  EXPECT_EQ(Timelines().size(), 1U);
}

TEST_F(LocatorTest, AnOlderRecordGivesWayToATimelineWithData) {
  RaceToBegin(-5s);
  ExpectRestorableWithoutAChoice();
  EXPECT_EQ(Timelines().size(), 1U);
}

TEST_F(LocatorTest, AWithdrawnRecordThatCannotBeDeletedIsHarmless) {
  bucket.MakeWriteOnce();
  RaceToBegin(0s);
  ExpectRestorableWithoutAChoice();
}

TEST_F(LocatorTest, AFailedWithdrawalIsRepeated) {
  bucket.Inject({.call = StoreCall::kPut, .name_part = "expired/", .count = 2});
  RaceToBegin(0s);
  EXPECT_EQ(Timelines().size(), 1U);
}

TEST_F(LocatorTest, TheOlderOfTwoRecordsWaitsForTheOthersWithdrawal) {
  const TimelineId other = PutRecord(1, INT64_MAX);
  Add().ListTooEarly();
  members[0].Start();
  Pass(5s);
  EXPECT_EQ(Timelines().size(), 2U);
  EXPECT_EQ(Ranges(), "");
  CHECK_OK(ExpireBefore(reader, other, kWholeTimeline));
  Pass(2s);
  ExpectRestorableWithoutAChoice();
  EXPECT_EQ(Timelines().size(), 1U);
}

TEST_F(LocatorTest, AMemberThatGaveWayBeginsIfTheOtherNeverUploads) {
  PutRecord(1, 0);
  Add().ListTooEarly();
  members[0].Start();
  Pass(8s);
  EXPECT_EQ(Timelines().size(), 1U);
  Pass(8s);
  ExpectRestorableWithoutAChoice();
}

TEST_F(LocatorTest, EachNewRecordGetsTimeForItsFirstSegment) {
  PutRecord(1, 0);
  Add().Start();
  Pass(8s);
  PutRecord(2, 0);
  Pass(8s);
  EXPECT_EQ(Timelines().size(), 2U);
}

TEST_F(LocatorTest, AWrongKeyShowsInTheStatsFromTheStart) {
  StartAlone().Stop();
  SimMember& follower = Add();
  follower.keys = *Keys::Parse(std::string(64, 'b'), "wrong");
  follower.Start();
  Pass(0s);
  for (uint64_t second = 0; second < 70; ++second, Pass(1s)) {
    const node::ArchiveStats stats = follower.progress().stats;
    ASSERT_EQ(stats.error.code(), Code::kFailedPrecondition) << second;
    ASSERT_GT(stats.errors, second);
    ASSERT_EQ(stats.lag, std::chrono::seconds(second));
  }
}

TEST_F(LocatorTest, ARetiredKeyOfAnEndedTimelineStopsNothing) {
  StartAlone().Stop();
  Pass(1s);
  SimLog other;
  Write(&other);
  SimMember& member = AddAlone(&other);
  const std::string key(64, 'a');
  for (const std::string& keys : {key + "\nunencrypted", key}) {
    member.keys = *Keys::Parse(keys, "keys");
    member.forced = true;
    member.Start();
    Pass(2s);
    EXPECT_EQ(member.progress().restorable, LogIndex(1)) << keys;
    member.Stop();
  }
}

// Stores are copied, set back and restarted, and all write to one URL.
TEST(LocatorSimulationTest, NoTimelineMixesTwoHistories) {
  for (uint64_t seed = 1; seed <= 15; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    ArchiveSim sim(seed);
    std::deque<SimLog> histories(2, sim.log);
    std::vector<SimLog*> current = {&histories[0], &histories[1]};
    for (const SimLog* history : current) sim.AddAlone(history).Start();
    for (int step = 0; step < 40; ++step) {
      const size_t which = random.Below(2);
      SimMember& member = sim.members[which];
      if (random.OneIn(3)) {
        member.Kill();
        SimLog& copy = histories.emplace_back(*current[random.Below(2)]);
        copy.resize(copy.size() -
                    random.Below(std::min<size_t>(4, copy.size())));
        ArchiveSim::NewTerm(&copy);
        // A copy of another directory comes without this one's bookmark.
        member.env.Remove("data/member/archive-bookmark").IgnoreError();
        current[which] = &copy;
        member.SetLog(&copy, copy.size());
        member.Start();
      }
      member.SetCutOff(random.OneIn(4));
      for (uint64_t n = random.Below(3); n > 0; --n) sim.Write(current[which]);
      sim.Pass(std::chrono::milliseconds(random.Below(1500)));
    }
    for (SimMember& member : sim.members) member.SetCutOff(false);
    sim.Pass(5s);
    for (const TimelineInfo& timeline : sim.Timelines()) {
      ASSERT_TRUE(std::ranges::any_of(histories, [&](const SimLog& history) {
        return sim.IsPartOf(timeline, history);
      }));
    }
    for (size_t i = 0; i < 2; ++i) {
      ASSERT_EQ(sim.members[i].progress().restorable.value(),
                current[i]->size());
    }
  }
}

}  // namespace
}  // namespace strata::archive
