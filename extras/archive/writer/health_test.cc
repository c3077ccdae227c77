#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "extras/archive/restore/plan.h"
#include "extras/archive/writer/testing/sim_fixture.h"

namespace strata::archive {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

class HealthTest : public testing::Test, protected ArchiveSim {
 protected:
  void Start() {
    member_.Start();
    Pass(0s);
    Load(5);
  }
  node::ArchiveStats Stats() const { return member_.progress().stats; }
  BaseName NewestBase() const { return Timelines().back().bases.back(); }
  void DeleteNewest(const std::string& suffix, int skip = 0) {
    const auto objects = bucket.objects();
    auto object = objects.rbegin();
    while (!object->first.ends_with(suffix) || skip-- > 0) ++object;
    CHECK_OK(store->Delete(object->first));
  }
  // The archiver says that it is broken for as long as it can upload no base.
  void ExpectRepair(const std::string& problem) {
    const BaseName before = NewestBase();
    member_.damage = DataLossError("no base for now");
    ASSERT_TRUE(world.RunUntil([&] { return Stats().broken; }, 3min))
        << problem;
    Load(3);
    EXPECT_EQ(Stats().revision, Revision());
    EXPECT_GE(Stats().lag, 3s);
    member_.damage = {};
    Load(10);
    EXPECT_EQ(Stats().error, Status::Ok());
    EXPECT_NE(NewestBase(), before);
    EXPECT_EQ(PlanRestore(reader, *ReadCatalog(reader), {})->end.index,
              LogIndex(log.size()));
  }
  void Fill() {
    uint64_t bytes = 0;
    for (const auto& object : bucket.objects()) bytes += object.second.size();
    bucket.SetCapacity(bytes);
  }

  SimMember& member_ = AddAlone();
};

TEST_F(HealthTest, AMissingObjectIsReportedAndLeadsToABase) {
  Start();
  for (const std::string suffix : {".seg", ".part", "/timeline"}) {
    DeleteNewest(suffix, suffix == ".seg" ? 2 : 0);
    ExpectRepair(suffix);
  }
  EXPECT_EQ(Stats().breaks, 3U);
}

TEST_F(HealthTest, ALongChainIsCheckedInBoundedSteps) {
  Start();
  const TimelineId id = Timelines()[0].id();
  for (uint64_t i = log.size() + 1; i < 7000; ++i) {
    const SegmentName name = {id, LogIndex(i), {.index = LogIndex(i)}};
    if (i != 6500) CHECK_OK(store->Put(name.ToString(), "x"));
  }
  const TimelineEnd end = *ReadEnd(reader, id, std::nullopt);
  ChainCheck check(&reader);
  const uint64_t calls = bucket.calls();
  CHECK_OK(check.Step(end));
  EXPECT_LE(bucket.calls() - calls, 12U);
  EXPECT_EQ(check.Problem(end), Status::Ok());
  CHECK_OK(check.Step(end));
  EXPECT_THAT(check.Problem(end).message(), HasSubstr("entry 6500"));
}

TEST_F(HealthTest, AFailedVerificationLeadsToOneBase) {
  Start();
  CHECK_OK(
      reader.PutVerifyFailure({.time = 5, .bases = NewestBase().ToString()}));
  ExpectRepair("verification");
  member_.Stop();
  member_.Start();
  Pass(5min);
  EXPECT_EQ(Timelines()[0].bases.size(), 2U);
  EXPECT_TRUE(Stats().verify_failed);
  CHECK_OK(reader.PutVerified({.time = 6}));
  Pass(61s);
  EXPECT_FALSE(Stats().verify_failed);
}

TEST_F(HealthTest, ObjectsOfOtherUsersStopNothing) {
  Start();
  CHECK_OK(reader.PutTimeline({.id = TimelineId(2)}));
  for (const std::string& name :
       {std::string("verif"), TimelineName(TimelineId(2))}) {
    bucket.Inject({.call = StoreCall::kGet,
                   .name_part = name,
                   .status = Status(Code::kPermissionDenied, "root's")});
    Load(65);
    EXPECT_EQ(member_.progress().restorable, LogIndex(log.size()));
  }
}

TEST_F(HealthTest, AFollowerTakesABaseOnRequest) {
  member_.alone = false;
  SimMember& follower = Add();
  follower.Start();
  Start();
  Archiver* const archiver = follower.archiver();
  uint64_t ticket = archiver->RequestBase(0)->ticket;
  EXPECT_EQ(archiver->RequestBase(ticket)->timeline, "");
  Pass(2s);
  EXPECT_EQ(archiver->RequestBase(ticket)->revision, 11);
  EXPECT_EQ(NewestBase().position.revision, Revision(11));
  follower.SetCutOff(true);
  ticket = archiver->RequestBase(0)->ticket;
  Pass(2s);
  EXPECT_THAT(archiver->RequestBase(ticket).status().message(),
              HasSubstr("cut off"));
}

TEST_F(HealthTest, AFullDestinationRecoversOnceRetentionAllows) {
  member_.options.base_interval = 5s;
  member_.options.retention = 60s;
  Start();
  Load(30);
  Fill();
  Load(1);
  Pass(20s);
  EXPECT_EQ(Stats().error.code(), Code::kResourceExhausted);
  EXPECT_EQ(bucket.calls(StoreCall::kDelete), 0U);
  Pass(60s);
  EXPECT_EQ(Stats().error, Status::Ok());
  EXPECT_THAT(Ranges(), testing::EndsWith("-" + Last()));
}

TEST_F(HealthTest, AFullDestinationKeepsTheChainBeforeADamagedBase) {
  member_.options.base_interval = 10s;
  member_.options.retention = 60s;
  Start();
  Load(7);
  std::string part = *store->Get(NewestBase().PartName(0));
  part.back() ^= 1;
  CHECK_OK(store->Put(NewestBase().PartName(0), part));
  Fill();
  Load(1);
  Pass(5min);
  EXPECT_EQ(Timelines()[0].bases.size(), 2U);
}

TEST_F(HealthTest, ABucketMayForbidOverwritingAndDeleting) {
  bucket.MakeWriteOnce();
  member_.options.base_interval = 5s;
  member_.options.retention = {};
  for (const char* name : {"/timeline", ".seg"}) {
    bucket.Inject({.call = StoreCall::kPut,
                   .name_part = name,
                   .count = 1,
                   .response_lost = true});
  }
  Start();
  const uint64_t errors = Stats().errors;
  for (const int64_t time : {1, 2, 3})
    CHECK_OK(reader.PutVerified({.time = time}));
  Load(65);
  EXPECT_EQ(Stats().errors, errors);
  EXPECT_EQ(Stats().last_verified_time, 3);
  EXPECT_THAT(Ranges(), testing::MatchesRegex("[0-9]-" + Last()));
}

TEST_F(HealthTest, EveryMemberThatSeesWritesNoticesAPromotionAtOnce) {
  Start();
  SimMember& follower = Add();
  follower.Start();
  Load(5);
  CHECK_OK(reader.PutPromotion(Timelines()[0].id()));
  Write(&log);
  Pass(member_.options.interval);
  EXPECT_THAT(Stats().replaced.message(), HasSubstr("promoted-"));
  EXPECT_EQ(follower.progress().stats.replaced, Stats().replaced);
}

TEST_F(HealthTest, AMemberThatSeesWritesNoticesARestoreInTenSeconds) {
  Start();
  const TimelineInfo first = Timelines()[0];
  CHECK_OK(reader.PutTimeline(
      {.id = TimelineId(2), .number = 2, .parent = {first.id(), first.End()}}));
  Load(11);
  EXPECT_THAT(Stats().replaced.message(),
              HasSubstr(TimelineText(TimelineId(2))));
}

TEST_F(HealthTest, OnlyALaterRestoreOfTheSameHistoryReplacesARestoredCluster) {
  const Origin origin = {.timeline = TimelineId(1),
                         .position = {.index = LogIndex(1), .time = 1},
                         .new_revision = Revision(2000),
                         .cluster = member_.cluster()};
  const auto put = [&](uint64_t id, uint64_t number, const Origin& parent) {
    CHECK_OK(reader.PutTimeline({.id = TimelineId(id),
                                 .number = number,
                                 .cluster = member_.cluster(),
                                 .parent = parent}));
    Pass(61s);
    return Stats().replaced.message();
  };
  Origin other = origin;
  other.new_revision = Revision(1000);
  CHECK_OK(reader.PutTimeline(
      {.id = TimelineId(2), .number = 2, .parent = other}));  // an earlier one
  CHECK_OK(member_.env.MakeDirs("data/member"));
  CHECK_OK(WriteOrigin(&member_.env, "data", origin));
  Start();
  ASSERT_EQ(Timelines().back().record.parent, origin);
  other = origin;
  other.end = LogIndex(5);
  EXPECT_EQ(put(3, 4, other), "") << "another member of this cluster";
  other.timeline = TimelineId(99);
  EXPECT_EQ(put(4, 5, other), "") << "a restore of an unrelated cluster";
  other.timeline = TimelineId(2);
  EXPECT_THAT(put(5, 6, other), HasSubstr(TimelineText(TimelineId(5))));
}

TEST_F(HealthTest, AReplacedPrimarySaysSoAndDeletesNoOtherTimeline) {
  member_.options.retention = 100s;
  Start();
  const TimelineInfo first = Timelines()[0];
  CHECK_OK(reader.PutPromotion(first.id()));
  Pass(61s);
  EXPECT_THAT(Stats().replaced.message(), HasSubstr("promoted-"));
  CHECK_OK(store->Delete(PromotionName(first.id())));
  Pass(61s);
  EXPECT_EQ(Stats().error, Status::Ok());
  CHECK_OK(reader.PutTimeline(
      {.id = TimelineId(2), .number = 2, .parent = {first.id(), first.End()}}));
  member_.Stop();
  const SimLog older(log.begin(), log.begin() + 3);
  member_.SetLog(&older, 3);
  member_.Start();
  Pass(5min);
  EXPECT_THAT(Stats().replaced.message(),
              HasSubstr(TimelineText(TimelineId(2))));
  EXPECT_EQ(Timelines().size(), 3U);
}

}  // namespace

}  // namespace strata::archive
