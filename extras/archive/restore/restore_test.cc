#include "extras/archive/restore/restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "extras/archive/format/cursor.h"
#include "extras/archive/restore/scratch_store.h"
#include "extras/archive/restore/testing/source.h"
#include "extras/archive/restore/verify.h"
#include "extras/archive/store/testing/memory_store.h"
#include "node/testing/requests.h"
#include "snapshot/db_snapshot.h"

namespace strata::archive {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr int64_t kSecond = TestSource::kSecond;

class RestoreTest : public ::testing::Test {
 protected:
  RestoreTest() { source_.Base(); }

  StatusOr<RestorePlan> Plan(const Target& target) {
    return PlanRestore(archive_, *ReadCatalog(archive_), target);
  }
  StatusOr<std::unique_ptr<ScratchStore>> Open(const Target& target) {
    ASSIGN_OR_RETURN(const RestorePlan plan, Plan(target));
    return ScratchStore::Open(archive_, plan, "tmp", options_);
  }
  // The state, or the error.
  std::string StateAt(const Target& target) {
    const auto scratch = Open(target);
    return scratch.ok() ? StateText((*scratch)->store()) : scratch.ToString();
  }
  std::string Latest() const { return source_.states().rbegin()->second; }
  std::string Problems() {
    const TimelineInfo info = *ReadTimeline(archive_, source_.timeline().id);
    std::string text;
    for (const Status& problem :
         VerifyTimeline(archive_, info, "tmp", options_).value().problems) {
      text += problem.message() + "\n";
    }
    return text;
  }
  SegmentName PutAndCut(const std::string& key) {
    source_.Put(key, "v");
    return source_.Cut();
  }

  MemoryBucket bucket_;
  const std::unique_ptr<ObjectStore> store_ = bucket_.NewStore();
  const Archive archive_{store_.get(), Keys()};
  TestSource source_{&archive_};
  FakeEnv env_;
  std::string warnings_;
  ReplayOptions options_{.env = &env_, .warn = [this](const Status& bad) {
                           warnings_ += bad.message();
                         }};
  const node::RestoreOptions member_{
      .data_dir = "data",
      .initial_cluster = "default=http://new:2380",
      .initial_advertise_peer_urls = {"http://new:2380"}};
};

TEST_F(RestoreTest, EveryRevisionComesBackEvenIfCompactedLater) {
  for (uint64_t round = 0; round < 8; ++round) {
    source_.Churn(round, 9);
    if (round % 3 == 2) source_.Base();  // in the middle of a segment
    source_.Churn(round + 100, 6);
    const SegmentName cut = source_.Cut();
    source_.Upload(cut.first + 2, cut.last.index - 1);
  }
  ASSERT_GT(source_.store()->compact_revision(), Revision(10));
  for (const auto& [revision, state] : source_.states()) {
    EXPECT_EQ(StateAt({.revision = revision}), state) << revision;
  }
  options_.resident_bytes = 1;
  EXPECT_EQ(Problems(), "");
  EXPECT_EQ(StateAt({}), Latest());
  EXPECT_EQ(warnings_, "");
  EXPECT_THAT(*env_.List("tmp"), IsEmpty());
}

TEST_F(RestoreTest, RevisionsNeedNotBeRecordedForEachEntry) {
  for (const char* key : {"a", "b", "c", "d"}) source_.Put(key, "v");
  for (const uint64_t i : {2, 3, 4}) source_.entry(LogIndex(i)).revision = {};
  source_.Cut();
  for (const auto& [revision, state] : source_.states()) {
    EXPECT_EQ(StateAt({.revision = revision}), state) << revision;
  }
}

TEST_F(RestoreTest, ATimeIsTheLastEntryUpToIt) {
  for (const char* key : {"a", "b", "c"}) source_.Put(key, "v");
  source_.Cut();
  const int64_t time = source_.entry(LogIndex(3)).time;
  EXPECT_EQ(Plan({.time = time})->end.revision, Revision(3));
  EXPECT_EQ(Plan({.time = time - 1})->end.revision, Revision(2));
  EXPECT_EQ(StateAt({.time = time + 3600 * kSecond}), Latest());
  EXPECT_THAT(StateAt({.time = TestSource::kCreated - 1}),
              HasSubstr("the earliest point"));
  EXPECT_THAT(StateAt({.revision = Revision(5)}),
              HasSubstr("can be restored is revision 4 "));
}

// etcd-backup-restore#1046
TEST_F(RestoreTest, NoLeaseExpiresDuringAReplay) {
  source_.Grant(1, 2);
  source_.Put("held", "v", 1);
  source_.Cut();
  source_.Put("later", "v");
  source_.entry(source_.position().index).time += 3600 * kSecond;
  const SegmentName slow = source_.Cut();
  const RestorePlan plan = *Plan({});
  bucket_.Inject({.call = StoreCall::kGet,
                  .name_part = slow.ToString(),
                  .delay = std::chrono::milliseconds(2600),
                  .status = Status()});
  const auto scratch = *ScratchStore::Open(archive_, plan, "tmp", options_);
  EXPECT_EQ(scratch->store().revision(), Revision(3));
  EXPECT_THAT(StateText(scratch->store()), HasSubstr("held=v mod 2 lease 1"));
}

TEST_F(RestoreTest, AlarmsAndPermissionsRefuseWhatTheyRefusedBefore) {
  etcdserverpb::InternalRaftRequest user, role, grant, enable;
  source_.Propose(requests::Alarm(etcdserverpb::NOSPACE, 7));
  source_.Cut();
  source_.Base();
  source_.Put("no space", "v");
  source_.Propose(requests::Alarm(etcdserverpb::NOSPACE, 7,
                                  etcdserverpb::AlarmRequest::DEACTIVATE));
  source_.Put("allowed", "v");
  user.mutable_auth_user_add()->set_name("root");
  role.mutable_auth_role_add()->set_name("root");
  grant.mutable_auth_user_grant_role()->set_user("root");
  grant.mutable_auth_user_grant_role()->set_role("root");
  enable.mutable_auth_enable();
  for (const auto& request : {user, role, grant, enable}) {
    source_.Propose(request);
  }
  PutAndCut("no user");
  ASSERT_EQ(source_.position().revision, Revision(2));
  EXPECT_EQ(StateAt({}), Latest());
  source_.Base();
  PutAndCut("still no user");
  EXPECT_EQ(StateAt({}), Latest());
  EXPECT_EQ(Problems(), "");
}

TEST_F(RestoreTest, KeepsHistoryUnlessATransactionDependsOnItsLoss) {
  for (const char* key : {"a", "b", "c"}) source_.Put(key, "v");
  source_.Compact(Revision(3));
  source_.Cut();
  options_.keep_history = true;
  EXPECT_LE((*Open({}))->store().compact_revision(), Revision(0));
  etcdserverpb::InternalRaftRequest request;
  auto* const range =
      request.mutable_txn()->add_success()->mutable_request_range();
  range->set_key("a");
  range->set_revision(2);
  request.mutable_txn()->add_success()->mutable_request_put()->set_key("d");
  source_.Propose(request);
  source_.Cut();
  EXPECT_EQ(StateAt({}), Latest());
  EXPECT_LE((*Open({}))->store().compact_revision(), Revision(0));
}

// etcd-backup-restore#1044
TEST_F(RestoreTest, ABaseIsCheckedAgainstItsName) {
  const Position earlier = PutAndCut("a").last;
  PutAndCut("b");
  const std::string name = source_.Base(earlier).name.ToString();
  EXPECT_EQ(StateAt({}), Latest());
  EXPECT_THAT(warnings_,
              AllOf(HasSubstr(name), HasSubstr("used an older base")));
  EXPECT_THAT(Problems(), HasSubstr(name + " is foreign"));
}

TEST_F(RestoreTest, AReplayThatDivergesIsAnError) {
  PutAndCut("a");
  source_.Put("b", "v");
  source_.entry(LogIndex(3)).entry.data.clear();
  source_.Cut();
  EXPECT_THAT(StateAt({}), AllOf(HasSubstr("cannot replay entry 3"),
                                 HasSubstr("restored is revision 2 ")));
}

TEST_F(RestoreTest, VerifyComparesKeysWithLaterBasesAndHashes) {
  source_.Put("a", "true");
  std::string& data = source_.entry(LogIndex(2)).entry.data;
  data.replace(data.find("true"), 4, "fake");
  source_.Cut();
  source_.Base();
  EXPECT_THAT(Problems(), HasSubstr("the keys differ"));
  source_.Compact(Revision(2));
  source_.Cut();
  EXPECT_THAT(Problems(), HasSubstr("at the compaction of revision 2"));
}

TEST_F(RestoreTest, VerifyAcceptsAnOfflineCompaction) {
  PutAndCut("a");
  const Position last = PutAndCut("a").last;
  ASSERT_TRUE(source_.store()->Compact(last.revision, nullptr).ok());
  source_.store()->EndEntry(last.index, Term(2));
  source_.Base();
  PutAndCut("b");
  EXPECT_EQ(Problems(), "");
}

TEST_F(RestoreTest, VerifyComparesUsersAndLeases) {
  etcdserverpb::InternalRaftRequest user;
  user.mutable_auth_user_add()->set_name("ann");
  source_.Propose(user);
  source_.entry(LogIndex(2)).entry.data.clear();
  source_.Cut();
  source_.Base();
  EXPECT_THAT(Problems(), HasSubstr("the users or roles differ"));
  source_.Grant(1, 60);
  source_.entry(LogIndex(3)).entry.data.clear();
  source_.Cut();
  source_.Base();
  EXPECT_THAT(Problems(), HasSubstr("the leases differ"));
}

TEST_F(RestoreTest, AGapEndsARangeAndABaseBeginsTheNext) {
  PutAndCut("a");
  source_.Put("b", "v");
  source_.Put("c", "v");
  const std::string gap = source_.Drop().ToString();
  PutAndCut("d");
  const auto refusal =
      AllOf(HasSubstr(gap), HasSubstr("restored is revision 2 "));
  EXPECT_THAT(StateAt({}), refusal);
  source_.Base();
  EXPECT_EQ(StateAt({}), Latest());
  EXPECT_EQ(StateAt({.revision = Revision(2)}),
            source_.states().at(Revision(2)));
  EXPECT_THAT(StateAt({.revision = Revision(3)}), refusal);
  EXPECT_THAT(StateAt({.time = source_.entry(LogIndex(4)).time}), refusal);
  EXPECT_EQ(Problems(), "");
}

TEST_F(RestoreTest, TheLastPointThatAnErrorNamesCanBeRestored) {
  PutAndCut("a");
  const std::string state = Latest();
  source_.Grant(1, 60);  // the same revision
  const std::string damaged = source_.Cut().ToString();
  PutAndCut("b");
  ASSERT_TRUE(store_->Put(damaged, "x").ok());
  EXPECT_THAT(StateAt({}),
              AllOf(HasSubstr(damaged), HasSubstr("restored is revision 2 ")));
  EXPECT_EQ(StateAt({.revision = Revision(2)}), state);
  EXPECT_THAT(warnings_, HasSubstr(damaged));
}

TEST_F(RestoreTest, ARestoreSucceedsItsParentUntilThatIsWrittenAgain) {
  const Position fork = source_.position();
  PutAndCut("a");
  const Position end = PutAndCut("b").last;
  const int64_t later = TestSource::kCreated + 100 * kSecond;
  const TimelineId old = source_.timeline().id;
  Timeline record = {.id = TimelineId(0xb2),
                     .number = 2,
                     .created = later,
                     .parent = {old, fork}};
  TestSource next(&archive_, record);
  EXPECT_THAT(Plan({})->warnings, ElementsAre(HasSubstr("has no base")));
  next.Base();
  next.Put("c", "v");
  next.Cut();
  EXPECT_EQ(Plan({})->timeline, record.id);
  EXPECT_EQ(Plan({.time = later - 1})->timeline, old);
  EXPECT_EQ(Plan({.revision = Revision(1)})->timeline, old);
  EXPECT_EQ(Plan({.revision = Revision(3)})->timeline, old);
  const auto refusal = AllOf(HasSubstr("restored or promoted from " +
                                       TimelineText(old) + " after revision 1"),
                             HasSubstr(PositionText(next.position())),
                             HasSubstr("choose one with --timeline"));
  EXPECT_THAT(Plan({.revision = Revision(2)}).ToString(), refusal);
  EXPECT_THAT(Plan({.index = LogIndex(2)}).ToString(), refusal);
  // Only the records of earlier releases need the clocks to show that.
  record.parent.end = end.index;
  ASSERT_TRUE(archive_.PutTimeline(record).ok());
  PutAndCut("d");
  EXPECT_THAT(Plan({}).ToString(), refusal);
  record.parent.end = {};
  ASSERT_TRUE(archive_.PutTimeline(record).ok());
  source_.Put("e", "v");
  source_.entry(source_.position().index).time = later + 1;
  source_.Cut();
  EXPECT_THAT(Plan({}).ToString(), refusal);
  EXPECT_EQ(StateAt({.timeline = TimelineText(old)}), Latest());
}

TEST_F(RestoreTest, AnotherTimelineSucceedsOnlyAParentOfWhichItHasAll) {
  const Position end = PutAndCut("a").last;
  const TimelineId old = source_.timeline().id;
  Timeline record = {TimelineId(0xb2), 2, TestSource::kCreated * 2};
  TestSource next(&archive_, record);
  next.Put("a", "v");
  next.Put("b", "v");
  next.Cut();
  const auto with_parent = [&](const Origin& parent) {
    record.parent = parent;
    EXPECT_TRUE(archive_.PutTimeline(record).ok());
    return Plan({});
  };
  EXPECT_THAT(with_parent({old, {end.index}}).ToString(),
              HasSubstr("b2 has no base yet"));
  next.Base();
  EXPECT_THAT(with_parent({}).ToString(), HasSubstr("2 lineages"));
  EXPECT_THAT(with_parent({old, {end.index - 1}}).ToString(),
              HasSubstr("2 lineages"));
  EXPECT_EQ(with_parent({old, {end.index}})->timeline, record.id);
  EXPECT_THAT(Plan({.time = end.time})->warnings, IsEmpty());
  EXPECT_THAT(
      Plan({.time = end.time + 1}).ToString(),
      AllOf(HasSubstr("between revision 2 "), HasSubstr("and revision 3 ")));
}

TEST_F(RestoreTest, ARecoveryRecordOfAnEarlierReleaseIsAnUnknownInterval) {
  const Position before = PutAndCut("a").last;
  const Position late = PutAndCut("b").last;
  PutAndCut("c");
  ASSERT_TRUE(
      archive_
          .PutJump({source_.timeline().id, late.index, before.time, late.time})
          .ok());
  EXPECT_THAT(
      Plan({.time = late.time - 1}).ToString(),
      AllOf(HasSubstr("between revision 2 "), HasSubstr("and revision 3 ")));
  EXPECT_EQ(Plan({.time = late.time})->end, late);
}

TEST_F(RestoreTest, ClearsAndNamesTheOldAlarms) {
  for (const auto type : {etcdserverpb::NOSPACE, etcdserverpb::CORRUPT}) {
    source_.Propose(requests::Alarm(type, 7));
  }
  source_.Cut();
  EXPECT_THAT(RestoreSnapshotFile(archive_, *Plan({}), {}, "file", options_)
                  ->cleared_alarms,
              ElementsAre("NOSPACE of member 7", "CORRUPT of member 7"));
  node::RestoreOptions member = member_;
  member.snapshot = "file";
  EXPECT_THAT(
      node::RestoreSnapshot(&env_, member, Logger::Null())->cleared_alarms,
      IsEmpty());
}

TEST_F(RestoreTest, ABaseWithAWrongTimeGivesNoLaterState) {
  const Position wanted = PutAndCut("a").last;
  const std::string state = Latest();
  source_.Put("b", "v");
  Position early = source_.position();
  early.time = TestSource::kCreated;
  source_.Base(early);
  PutAndCut("c");
  EXPECT_EQ(StateAt({.time = wanted.time}), state);
}

TEST_F(RestoreTest, AGapAtTheEndIsReported) {
  const Position last = PutAndCut("a").last;
  source_.Put("lost", "v");
  const std::string gap = source_.Drop().ToString();
  const auto refusal =
      AllOf(HasSubstr(gap), HasSubstr("restored is revision 2 "));
  EXPECT_THAT(StateAt({}), refusal);
  EXPECT_THAT(StateAt({.time = source_.position().time}), refusal);
  EXPECT_TRUE(Open({.revision = last.revision}).ok());
  Cursor cursor(&archive_, {.timeline = source_.timeline().id, .after = last});
  EXPECT_THAT(cursor.CheckEnd().message(), HasSubstr(gap));
  source_.Base();
  EXPECT_EQ(StateAt({}), Latest());
}

TEST_F(RestoreTest, TwoCopiesThatBothAppendedAreReported) {
  TestSource copy(&archive_);
  for (TestSource* each : {&source_, &copy}) {
    each->Put("shared", "v");
    each->Cut();
  }
  const std::string shared = Latest();
  const std::string mine = PutAndCut("mine").ToString();
  // The copy's segment ends at the same entry, and then there is a longer one.
  for (int i = 0; i < 2; ++i) {
    copy.Put("theirs", "v");
    copy.Upload(LogIndex(3), copy.position().index);
    const auto report = AllOf(HasSubstr(mine), HasSubstr("3 it disagrees"),
                              HasSubstr("restored is revision 2 "));
    EXPECT_THAT(StateAt({}), report);
    EXPECT_THAT(StateAt({.revision = Revision(3)}), report);
    EXPECT_THAT(Problems(), report);
    EXPECT_EQ(StateAt({.revision = Revision(2)}), shared);
  }
}

// kubernetes#118501
TEST_F(RestoreTest, TheNewRevisionIsBeyondAnyThatWasGivenOut) {
  EXPECT_EQ(node::RevisionBeyond(Revision(5)), Revision(2'000'000'000));
  EXPECT_EQ(node::RevisionBeyond(Revision(2'999'999'999)),
            Revision(4'000'000'000));
  ASSERT_TRUE(store_->Delete(PutAndCut("a").ToString()).ok());
  EXPECT_EQ(ReadCatalog(archive_)->HighestRevision(), Revision(2));
  const TestSource restored(
      &archive_,
      {.id = TimelineId(2), .parent = {.new_revision = Revision(9)}});
  EXPECT_EQ(ReadCatalog(archive_)->HighestRevision(), Revision(9));
}

TEST_F(RestoreTest, ACanceledRestoreLeavesNothing) {
  PutAndCut("a");
  const RestorePlan plan = *Plan({});
  for (const bool snapshot : {false, true}) {
    const std::vector<std::string> before = *env_.List(".");
    int steps = 0;
    for (;; ++steps) {
      options_.progress = [left = steps](const Progress&) mutable {
        return left-- == 0 ? Status(Code::kCanceled, "stop") : Status::Ok();
      };
      const StatusOr<Restored> restored =
          snapshot ? RestoreSnapshotFile(archive_, plan, {}, "file", options_)
                   : RestoreDataDir(archive_, plan, {}, member_, options_);
      if (restored.ok()) break;
      ASSERT_EQ(restored.status().code(), Code::kCanceled) << restored.status();
      EXPECT_EQ(*env_.List("."), before);
    }
    EXPECT_GE(steps, 4);
  }
  EXPECT_THAT(*env_.List("."), ElementsAre("data", "file"));
  EXPECT_TRUE(snapshot::VerifyDbSnapshotFile(&env_, "file").ok());
  EXPECT_EQ((*ReadOrigin(&env_, "data"))->position, source_.position());
}

TEST_F(RestoreTest, RemovesOnlyWhatAKilledProcessLeft) {
  const auto running = *Open({});
  for (const char* left : {"tmp/strata-scratch-1", "data/.restoring"}) {
    ASSERT_TRUE(env_.MakeDirs(JoinPath(left, "store")).ok());
    ASSERT_TRUE(
        WriteFileAtomically(&env_, JoinPath(left, "strata-scratch.lock"), "")
            .ok());
  }
  ASSERT_TRUE(env_.MakeDirs("file.restoring/precious").ok());
  ASSERT_TRUE(Open({}).ok());
  EXPECT_EQ(env_.List("tmp")->size(), 1u);
  EXPECT_FALSE(env_.Exists("tmp/strata-scratch-1"));
  node::RestoreOptions member = member_;
  member.wal_dir = "wal";
  ASSERT_TRUE(RestoreDataDir(archive_, *Plan({}), {}, member, options_).ok());
  EXPECT_THAT(*env_.List("data"), ElementsAre("member"));
  EXPECT_FALSE(env_.List("wal")->empty());
  EXPECT_FALSE(
      RestoreSnapshotFile(archive_, *Plan({}), {}, "file", options_).ok());
  EXPECT_TRUE(env_.Exists("file.restoring/precious"));
}

}  // namespace
}  // namespace strata::archive
