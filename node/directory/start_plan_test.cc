#include "node/directory/start_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include "node/state/removed.h"

namespace strata::node {
namespace {

using enum StartPlan::Action;
using enum StartPlan::Cause;
using Fact = void (*)(StartFacts*);

constexpr ClusterId kCluster(7);

// A log whose last entry is a committed write.
LogSummary LogUpTo(uint64_t index) {
  const LogSummary::Point last = {Term(2), LogIndex(index)};
  return {
      .cluster = kCluster, .last = last, .write = last, .commit = last.index};
}

void AddPeer(StartFacts* facts, const StartFacts::Peer& peer) {
  if (!facts->peers) facts->peers.emplace();
  facts->peers->push_back(peer);
}

// The flags of member "a".
void Rejoins(StartFacts* f) { f->flags.auto_rejoin = true; }
void Joins(StartFacts* f) { f->flags.join_existing = true; }
void Follows(StartFacts* f) { f->flags.has_source = true; }
void Forces(StartFacts* f) { f->flags.force = true; }
void FromB(StartFacts* f) {
  f->flags.auto_rejoin = f->flags.new_recovery_id = true;
  f->flags.recover_from = "b";
}
void FromA(StartFacts* f) {
  FromB(f);
  f->flags.recover_from = "a";
}
void UsedId(StartFacts* f) { f->flags.new_recovery_id = false; }
void Discards(StartFacts* f) { f->flags.discard_later_commits = true; }
void Archives(StartFacts* f) { f->flags.archive = "file:///archive"; }
void RestoresOwn(StartFacts* f) { f->flags.restore_archive = true; }
void RestoresGiven(StartFacts* f) { f->flags.restore_flags = true; }
void NotFirst(StartFacts* f) { f->flags.restorer = "0"; }

// Its disk.
void Log(StartFacts* f) {
  f->disk.contents = Contents::kLog;
  f->disk.log = LogUpTo(10);
  f->disk.data = {
      {.id = 0xa, .origin = Origin::kFounded, .base = 1, .family = 0xa},
      Revision(7),
      6};
}
void JustRestored(StartFacts* f) {
  f->disk.data->lineage = {
      .parent = 0xc, .origin = Origin::kRestored, .base = 2};
}
void WasForced(StartFacts* f) {
  f->disk.data->lineage = {
      .id = 0xd, .origin = Origin::kForced, .family = 0xb, .forcings = 1};
}
void Remains(StartFacts* f) { f->disk.contents = Contents::kRemains; }
void HadId(StartFacts* f) { f->disk.had_id = true; }
void NewId(StartFacts* f) { f->disk.has_new_id = true; }
void Broke(StartFacts* f) { f->disk.failure = DataLossError("broken"); }
void Removed(StartFacts* f) { f->disk.failure = MemberRemovedError(); }
void Agreed(StartFacts* f) { f->disk.replacement_agreed = true; }
void Forgetful(StartFacts* f) { f->disk.forgetful = true; }
void LeftBehind(StartFacts* f) {
  f->disk.superseded = f->disk.replacement_agreed = true;
}
void WasDamaged(StartFacts* f) { f->disk.damage = "broken"; }

// Its peers.
void Silent(StartFacts* f) { AddPeer(f, {.name = "silent"}); }
void Blank(StartFacts* f) { AddPeer(f, {.name = "blank", .responds = true}); }
void Equal(StartFacts* f) {
  AddPeer(f, {.name = "equal", .responds = true, .log = LogUpTo(10)});
}
void Later(StartFacts* f) {
  AddPeer(f, {.name = "later", .responds = true, .log = LogUpTo(11)});
}
void LatestStopped(StartFacts* f) {
  AddPeer(f, {.name = "latest", .log = LogUpTo(12)});
}
void Foreign(StartFacts* f) {
  AddPeer(f, {.name = "b", .responds = true, .cluster = ClusterId(8)});
}
void Electing(StartFacts* f) {
  AddPeer(f, {.responds = true, .cluster = kCluster, .may_elect = true});
}
void Leading(StartFacts* f) {
  AddPeer(f,
          {.name = "b", .responds = true, .cluster = kCluster, .leads = true});
}
void Recovered(StartFacts* f) {
  Leading(f);
  f->peers->back().used_recovery_id = true;
}
void RecoveredWithA(StartFacts* f) {
  Recovered(f);
  f->peers->back().has_this_member = true;
}
void MovedEqual(StartFacts* f) {
  Recovered(f);
  f->peers->back().moved_log = LogUpTo(10);
}
void MovedEarlier(StartFacts* f) {
  Recovered(f);
  f->peers->back().moved_log = LogUpTo(9);
}
void OldRelease(StartFacts* f) {
  AddPeer(f, {.name = "old", .responds = true, .hides_log = true});
}
// These change the last peer.
void SameData(StartFacts* f) { f->peers->back().data = f->disk.data; }
void OtherData(StartFacts* f) {
  f->peers->back().data = {
      {.id = 0xb, .origin = Origin::kFounded, .base = 1, .family = 0xb},
      Revision(2),
      1};
}
void Adopted(StartFacts* f) {
  f->peers->back().data = DataSummary{{.id = 0xb, .parent = 0xa}};
}
void Cloned(StartFacts* f) {
  f->peers->back().data =
      DataSummary{{.id = 0xb, .parent = 0xa, .origin = Origin::kCloned}};
}
void FromBackup(StartFacts* f) {
  f->peers->back().data->lineage.origin = Origin::kRestored;
}
void NoWrite(StartFacts* f) { f->peers->back().log->write = {}; }

void PeerRestores(StartFacts* f) { f->restoring_peers = {"b"}; }
void PeersFounded(StartFacts* f) { f->peers_founded = true; }
void Waited(StartFacts* f) { f->peers_had_time = true; }
void AllEmpty(StartFacts* f) { f->flags.auto_rejoin = f->all_empty = true; }

// Its archive.
void NoneArchived(StartFacts* f) {
  Archives(f);
  f->archive = StartFacts::Archive();
}
void Archived(StartFacts* f) {
  NoneArchived(f);
  f->archive->has_data = true;
}
void ArchivedAndNamed(StartFacts* f) {
  Archived(f);
  f->flags.restore_flags = f->archive->is_named = true;
}
void ArchivedByPeer(StartFacts* f) {
  Archived(f);
  f->archive->peer_runs = true;
}
void Unreadable(StartFacts* f) {
  NoneArchived(f);
  f->archive->error = UnavailableError("away");
}

StartFacts FactsOf(const std::vector<Fact>& list) {
  StartFacts facts{.flags = {.name = "a", .restorer = "a"}};
  for (const Fact fact : list) fact(&facts);
  return facts;
}

struct StartCase {
  std::vector<Fact> facts;
  StartPlan::Action action;
  StartPlan::Cause cause;
  std::string says = {};  // empty: nothing
};

void CheckCases(const std::vector<StartCase>& cases) {
  for (const StartCase& each : cases) {
    SCOPED_TRACE("row " + std::to_string(&each - cases.data() + 1));
    const StartPlan plan = DecideStart(FactsOf(each.facts));
    EXPECT_EQ(plan.action, each.action);
    EXPECT_EQ(plan.cause, each.cause);
    EXPECT_EQ(plan.status.ok(), each.says.empty()) << plan.status;
    EXPECT_THAT(plan.status.message(), ::testing::HasSubstr(each.says));
    EXPECT_EQ(plan.status.reason() == Reason::kLaterCommits,
              plan.cause == kLaterCommits || plan.cause == kOtherLineage ||
                  plan.cause == kUnknownLog);
  }
}

TEST(StartPlanTest, ADirectoryThatHasHadData) {
  CheckCases({
      {{Log}, kOpen, kHasData},
      {{Log, Joins, Archived, RestoresOwn}, kOpen, kHasData},
      {{Log, RestoresGiven}, kOpen, kHasData, "not restoring"},
      {{Log, Rejoins, WasDamaged}, kOpen, kHasData},
      {{Log, Broke}, kRefuse, kFailed, "broken"},
      {{Log, Rejoins, Broke}, kJoin, kDamaged},
      {{Log, Rejoins, Agreed}, kJoin, kDamaged},
      {{Log, Rejoins, Forgetful}, kJoin, kDamaged},
      {{Log, Rejoins, Removed}, kRefuse, kFailed, "removed"},
      {{Log, Rejoins, Removed, Agreed}, kJoin, kDamaged},
      {{Log, Rejoins, Removed, LeftBehind}, kJoin, kSuperseded},
      {{Log, Rejoins, NewId, Forces}, kJoin, kHasNewId},
      {{Log, Forces, Later, Archived}, kForce, kForceFlag, "compares no logs"},
      {{Log, Forces, Rejoins, Agreed}, kForce, kForceFlag, "compares no logs"},
      {{Log, Forces, Rejoins, Broke}, kRefuse, kFailed, "broken"},
      {{Remains, RestoresGiven}, kOpen, kIncomplete},
      {{Remains, AllEmpty, RestoresGiven}, kJoin, kDamaged, "not restoring"},
      {{HadId, AllEmpty}, kJoin, kDamaged},
  });
}

TEST(StartPlanTest, ARecovery) {
  CheckCases({
      {{Log, FromA}, kWait, kNeedsPeers},
      {{Log, FromA, UsedId}, kOpen, kHasData},
      {{Log, FromA, Broke}, kJoin, kDamaged},
      {{Log, FromA, Equal}, kForce, kRecovery},
      {{Log, FromA, Equal, Unreadable}, kForce, kRecovery},
      {{Log, FromA, Equal, Blank}, kForce, kRecovery, "reached only blank"},
      {{Log, FromA, Silent}, kWait, kSilentPeers, "silent may have"},
      {{Log, FromA, Silent, Waited}, kForce, kRecovery, "reached only silent"},
      {{Log, FromA, Silent, Discards}, kForce, kRecovery, "only silent"},
      {{Log, FromA, Later, Waited}, kWait, kLaterCommits, "member later has"},
      {{Log, FromA, Later, LatestStopped}, kWait, kLaterCommits, "from latest"},
      {{Log, FromA, Later, Discards}, kForce, kRecovery, "of member later"},
      {{Log, FromA, Equal, WasDamaged}, kRefuse, kNamedIsDamaged, "broken"},
      {{Log, FromA, Electing, Discards}, kWait, kMayElect, "may yet elect"},
      {{Log, FromA, Foreign, Discards}, kWait, kOtherCluster, "cluster 8"},
      {{Log, FromA, Leading}, kOpen, kNoRecoveryNeeded, "no effect"},
      {{Log, FromA, Recovered}, kJoin, kSuperseded},
      {{Log, FromB, Equal, Discards}, kWait, kNotNamed, "member b has not"},
      {{Log, FromB, Recovered}, kJoin, kSuperseded},
      {{Log, FromB, RecoveredWithA}, kOpen, kNoRecoveryNeeded, "no effect"},
      {{Log, FromB, MovedEqual}, kJoin, kSuperseded},
      {{Log, FromB, MovedEarlier}, kWait, kLaterCommits, "member a has"},
      {{Log, FromB, MovedEarlier, Discards}, kJoin, kSuperseded},
      {{FromA}, kJoin, kEmpty},
      {{FromA, AllEmpty}, kWait, kNothingToRecover, "all members are empty"},
  });
}

TEST(StartPlanTest, LogsThatCannotBeCompared) {
  CheckCases({
      {{Log, FromA, Later, OtherData},
       kWait,
       kOtherLineage,
       "a has lineage a (founded) at revision 7, with 6 keys, and member later "
       "has lineage b (founded) at revision 2, with 1 key."},
      {{Log, FromA, Equal, OtherData}, kWait, kOtherLineage, "Choose one"},
      {{Log, JustRestored, FromA, Later, OtherData},
       kWait,
       kOtherLineage,
       "a new lineage (restored)"},
      {{Log, FromA, Later, OtherData, Discards}, kForce, kRecovery, "gives up"},
      {{Log, FromA, Later, OtherData, NoWrite}, kForce, kRecovery},
      {{Log, FromA, Equal, OtherData, NoWrite, FromBackup},
       kWait,
       kOtherLineage,
       "(restored)"},
      {{Log, WasForced, FromA, Later, OtherData}, kForce, kRecovery},
      {{Log, FromA, Equal, SameData}, kForce, kRecovery},
      {{Log, JustRestored, FromA, Equal, SameData}, kForce, kRecovery},
      {{Log, FromA, Later, SameData}, kWait, kLaterCommits, "from later"},
      {{Log, FromA, Equal, Adopted}, kForce, kRecovery},
      {{Log, FromB, MovedEqual, Cloned}, kJoin, kSuperseded},
      {{Log, JustRestored, FromB, MovedEqual, Cloned},
       kWait,
       kOtherLineage,
       "(cloned)"},
      {{Log, FromA, OldRelease, Waited}, kWait, kUnknownLog, "old runs"},
      {{Log, FromA, OldRelease, Discards}, kForce, kRecovery, "only old"},
  });
}

TEST(StartPlanTest, MembersThatDisagreeAboutRestoring) {
  CheckCases({
      {{AllEmpty, PeerRestores}, kWait, kPeerRestores, "b may have a backup"},
      {{AllEmpty, PeerRestores, NoneArchived, RestoresOwn},
       kWait,
       kPeerRestores,
       "same --restore-*"},
      {{AllEmpty, PeerRestores, RestoresGiven}, kRestore, kRestoreFlags},
      {{AllEmpty, RestoresGiven, NotFirst}, kWait, kNotRestorer, "same flags"},
      {{AllEmpty, PeersFounded, PeerRestores}, kFound, kLateFounder},
      {{AllEmpty, PeersFounded, RestoresGiven}, kWait, kPeersFounded, "empty"},
  });
}

TEST(StartPlanTest, AnEmptyDirectory) {
  CheckCases({
      {{}, kFound, kNoBackup},
      {{Forces}, kFound, kNoBackup},
      {{Follows, Archived}, kOpen, kHasSource},
      {{Joins, Archived, RestoresGiven}, kJoin, kEmpty, "not restoring"},
      {{Rejoins, RestoresGiven}, kJoin, kEmpty},
      {{AllEmpty, Joins}, kJoin, kEmpty},
      {{AllEmpty}, kFound, kNoBackup},
      {{Archives}, kWait, kNeedsArchive},
      {{NoneArchived, RestoresOwn}, kFound, kNoBackup},
      {{Archived}, kRefuse, kArchiveHasData, "has data"},
      {{Archived, AllEmpty}, kWait, kArchiveHasData, "has data"},
      {{ArchivedByPeer}, kFound, kLateFounder},
      {{Archived, RestoresOwn}, kRestore, kOwnArchive},
      {{Archived, RestoresOwn, AllEmpty, NotFirst}, kWait, kNotRestorer, "0"},
      {{RestoresGiven}, kRestore, kRestoreFlags},
      {{RestoresGiven, NoneArchived, FromB, AllEmpty}, kRestore, kRestoreFlags},
      {{ArchivedAndNamed, RestoresOwn}, kRestore, kRestoreFlags},
      {{Archived, RestoresGiven, RestoresOwn},
       kRefuse,
       kRestoreFlagsOutdated,
       "outdated"},
      {{Unreadable}, kRefuse, kArchiveUnreadable, "bootstrap=ignore"},
      {{Unreadable, RestoresOwn}, kRefuse, kArchiveUnreadable, "away"},
      {{Unreadable, RestoresGiven}, kRefuse, kArchiveUnreadable, "away"},
      {{Unreadable, AllEmpty}, kWait, kArchiveUnreadable, "away"},
  });
}

// Whether `plan` gives up only data that is damaged, or that an operator has.
bool KeepsTheRule(const StartFacts& facts, const StartPlan& plan) {
  const StartFacts::Disk& disk = facts.disk;
  switch (plan.action) {
    case kFound:
    case kRestore:
      return disk.contents == Contents::kNothing;
    case kForce:
      return facts.flags.force || facts.flags.recover_from == "a";
    case kJoin:
      return disk.contents != Contents::kLog || !disk.failure.ok() ||
             disk.replacement_agreed || facts.flags.new_recovery_id;
    case kRefuse:
      return !plan.status.ok();
    default:
      return true;
  }
}

TEST(StartPlanTest, NoCombinationGivesUpDataWithoutAReason) {
  constexpr Fact kFacts[] = {Remains,  Log,         Broke,        Agreed,
                             Joins,    Forces,      FromB,        FromA,
                             Later,    Recovered,   AllEmpty,     Archived,
                             Discards, RestoresOwn, RestoresGiven};
  for (uint32_t set = 0; set < 1U << std::size(kFacts); ++set) {
    StartFacts facts = FactsOf({});
    for (size_t i = 0; i < std::size(kFacts); ++i) {
      if ((set >> i & 1) != 0) kFacts[i](&facts);
    }
    ASSERT_TRUE(KeepsTheRule(facts, DecideStart(facts))) << set;
  }
}

}  // namespace
}  // namespace strata::node
