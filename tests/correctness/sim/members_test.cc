#include <gtest/gtest.h>

#include <optional>

#include "base/check.h"
#include "engine/store/lease_table.h"
#include "engine/watch/event.h"
#include "node/common/errors.h"
#include "node/testing/requests.h"
#include "raft/shell/leadership/log_holds.h"
#include "tests/correctness/sim/cluster.h"
#include "tests/correctness/sim/members_fixture.h"

// Tests membership changes, leaders, snapshots and leases without faults,
// including etcd's error messages.
namespace strata::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_F(MembersTest, ALearnerJoinsAndIsPromoted) {
  Fill(20);
  const auto added = Add(/*is_learner=*/true, 3);
  ASSERT_TRUE(added.ok()) << added.status().ToString();
  Member* const fresh = cluster_.AddNew(0, added->id, Cluster::UrlsOf(3));
  EXPECT_EQ(Promote(Follower(), added->id).message(),
            "etcdserver: can only promote a learner member which is in sync "
            "with leader");
  CHECK_OK(fresh->Start());
  cluster_.RunFor(seconds(3));
  EXPECT_EQ(ReadHere(fresh, "k19"), "19");
  EXPECT_EQ(fresh->node()->membership(), cluster_.member(0)->membership());
  CHECK_OK(Promote(Follower(), added->id));
  cluster_.RunFor(seconds(1));
  EXPECT_FALSE(fresh->node()->membership().members.at(added->id).is_learner);
  EXPECT_EQ(fresh->node()->membership().members.at(added->id).name, "m3");
  // It votes and may lead.
  CHECK_OK(cluster_.Wait([&](const std::function<void(Status)>& done) {
    cluster_.Leader()->node()->MoveLeader(added->id, done);
  }));
  EXPECT_EQ(cluster_.Leader(), fresh);
  CHECK_OK(cluster_.Put(fresh, "a", "b"));
  // It is still a member after a restart.
  fresh->LosePower(3);
  ASSERT_NE(cluster_.WaitForLeader(), nullptr);
  CHECK_OK(cluster_.Put(cluster_.Leader(), "a", "c"));
  CHECK_OK(fresh->Start());
  cluster_.RunFor(seconds(2));
  EXPECT_EQ(ReadHere(fresh, "a"), "c");
}

// Also for a member that had a database before it had applied an entry.
TEST(MembersTable, GetsWhatTheLogSays) {
  Cluster cluster({});
  Member& first = cluster.member(0);
  CHECK_OK(first.Start());
  cluster.RunFor(milliseconds(20));  // its database has no entry yet
  first.Kill();
  ASSERT_TRUE(first.SpoilMembersTable(/*ghosts=*/true));
  CHECK_OK(cluster.StartAll());
  CHECK(cluster.WaitForLeader() != nullptr);
  cluster.RunFor(seconds(2));
  const auto rows = first.node()->store()->List(engine::Table::kMembers);
  ASSERT_TRUE(rows.ok());
  EXPECT_EQ(rows->size(), 3U);
}

TEST_F(MembersTest, RefusalsAreEtcds) {
  EXPECT_EQ(Add(true, 0).status().message(),
            "etcdserver: Peer URLs already exists");
  EXPECT_EQ(Remove(MemberId(1)).message(), "etcdserver: member not found");
  EXPECT_EQ(Promote(cluster_.Leader(), cluster_.member(0).id()).message(),
            "etcdserver: can only promote a learner member");
  const auto first = Add(true, 7);
  ASSERT_TRUE(first.ok());
  EXPECT_EQ(Add(true, 8).status().message(),
            "etcdserver: too many learner members in cluster");
  // Three started members are a quorum of four. They are also one of five, but
  // only while all three are up.
  const auto fourth = Add(false, 9);
  ASSERT_TRUE(fourth.ok());
  cluster_.RunFor(seconds(2));
  Follower()->Kill();
  EXPECT_EQ(Add(false, 10).status().message(), "etcdserver: unhealthy cluster");
  EXPECT_EQ(Remove(cluster_.Leader()->id()).message(),
            "etcdserver: unhealthy cluster");
}

TEST_F(MembersTest, ARemovedMemberStopsAndDoesNotComeBack) {
  Member* const gone = Follower();
  CHECK_OK(Remove(gone->id()));
  cluster_.RunFor(seconds(4));
  EXPECT_EQ(gone->fatal().message(),
            "the member has been permanently removed from the cluster");
  gone->Kill();
  EXPECT_EQ(gone->Start().message(),
            "the member has been permanently removed from the cluster");
  CHECK_OK(cluster_.Put(cluster_.Leader(), "a", "1"));
}

TEST_F(MembersTest, ALeaderRemovesItself) {
  Member* const first = cluster_.Leader();
  CHECK_OK(Remove(first->id()));
  cluster_.RunUntil([&] { return AnotherLeads(first); }, seconds(10));
  Member* const next = cluster_.Leader();
  ASSERT_NE(next, nullptr);
  CHECK_OK(cluster_.Put(next, "a", "1"));
  EXPECT_EQ(next->node()->membership().members.size(), 2U);
}

TEST_F(MembersTest, LeadershipMovesOnRequest) {
  Member* const to = Follower();
  CHECK_OK(cluster_.Wait([&](const std::function<void(Status)>& done) {
    cluster_.Leader()->node()->MoveLeader(to->id(), done);
  }));
  EXPECT_EQ(cluster_.Leader(), to);
  const Status wrong =
      cluster_.Wait([&](const std::function<void(Status)>& done) {
        Follower()->node()->MoveLeader(to->id(), done);
      });
  EXPECT_EQ(wrong.message(), "etcdserver: not leader");
}

// A leader with a stalled disk transfers leadership, and writes do not wait for
// it.
TEST_F(MembersTest, ALeaderWithAStalledDiskHandsOver) {
  Member* const first = cluster_.Leader();
  first->StallDisk(seconds(20));
  const Time begin = cluster_.world().Now();
  const auto put = cluster_.Put(Follower(), "a", "1");
  ASSERT_TRUE(put.ok()) << put.status().ToString();
  // The others were a quorum without it.
  cluster_.RunUntil([&] { return AnotherLeads(first); }, seconds(5));
  EXPECT_NE(cluster_.Leader(), first);
  EXPECT_LT(cluster_.world().Now() - begin, seconds(8));
}

// So does one whose disk is full; the cluster continues without an alarm.
TEST_F(MembersTest, ALeaderWithAFullDiskHandsOver) {
  Member* const first = cluster_.Leader();
  first->env()->SetCapacity(first->env()->UsedBytes());
  Status last;
  for (int i = 0; i < 300; ++i) {
    last = cluster_.Put(Follower(), "a", std::string(1000, 'x')).status();
  }
  ASSERT_TRUE(last.ok()) << last.ToString();
  cluster_.RunUntil([&] { return AnotherLeads(first); }, seconds(5));
  EXPECT_NE(cluster_.Leader(), first);
  EXPECT_TRUE(first->fatal().ok()) << first->fatal().ToString();
  EXPECT_TRUE(cluster_.Leader()->node()->alarms().empty());
  // Once it has space again, it catches up.
  first->env()->SetCapacity(UINT64_MAX);
  cluster_.RunFor(seconds(10));
  EXPECT_EQ(first->node()->store()->revision(),
            cluster_.Leader()->node()->store()->revision());
}

// --- the first election after a start ---

// The time of the first vote request after all members have restarted.
Duration FirstCampaign(uint64_t seed, bool advance) {
  ClusterOptions options;
  options.seed = seed;
  options.node.initial_election_tick_advance = advance;
  Cluster cluster(options);
  CHECK_OK(cluster.StartAll());
  CHECK(cluster.WaitForLeader() != nullptr);
  for (size_t i = 0; i < cluster.size(); ++i) cluster.member(i).Kill();
  const Time start = cluster.world().Now();
  std::optional<Duration> first;
  cluster.network().SetObserver([&](const raft::Message& message, Time sent) {
    if (message.type == raft::MessageType::kPreVote && !first) {
      first = sent - start;
    }
  });
  CHECK_OK(cluster.StartAll());
  CHECK(cluster.RunUntil([&] { return first.has_value(); }, seconds(10)));
  return *first;
}

// With --initial-election-tick-advance, all but two ticks of the election
// timeout are skipped once a quorum is connected; without it, the whole timeout
// passes. The timeout is randomized, and a member that has not yet applied the
// membership changes in its log skips one election.
TEST(ElectionTickAdvance, IsMadeOnlyIfAskedFor) {
  const node::NodeOptions defaults;
  constexpr uint64_t kSeeds = 10;
  uint64_t early = 0;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    const Duration waited = FirstCampaign(seed, /*advance=*/false);
    EXPECT_GE(waited, defaults.election_timeout) << "seed " << seed;
    EXPECT_LE(waited, 2 * defaults.election_timeout) << "seed " << seed;
    const Duration advanced = FirstCampaign(seed, /*advance=*/true);
    EXPECT_GE(advanced, defaults.heartbeat_interval) << "seed " << seed;
    early += advanced < defaults.election_timeout ? 1 : 0;
  }
  EXPECT_GE(early, kSeeds / 2);
}

// --- the cluster's version ---

class VersionTest : public MembersTest {
 protected:
  VersionTest() : MembersTest(Options()) {}
  static ClusterOptions Options() {
    ClusterOptions options;
    options.node.level = Level::V3_5();
    return options;
  }
  Status Validate(const std::string& target) {
    return cluster_.Wait([&](const std::function<void(Status)>& done) {
      Follower()->node()->ValidateDowngrade(target, done);
    });
  }
  Status Enable(const std::string& target) {
    return cluster_.Wait([&](const std::function<void(Status)>& done) {
      Follower()->node()->EnableDowngrade(target, done);
    });
  }
  Status Cancel() {
    return cluster_.Wait([&](const std::function<void(Status)>& done) {
      Follower()->node()->CancelDowngrade(done);
    });
  }
  std::string Version() {
    return cluster_.Leader()->node()->membership().cluster_version;
  }
  // Restarts the members one by one, at another level.
  void RestartAllAt(Level level) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Member& member = cluster_.member(i);
      member.Kill();
      member.options().level = level;
      CHECK_OK(member.Start());
      CHECK(cluster_.WaitForLeader() != nullptr);
      cluster_.RunFor(seconds(2));
    }
  }
};

TEST_F(VersionTest, DowngradesAreRefusedInEtcdsWords) {
  EXPECT_EQ(Version(), "3.5.0");
  CHECK_OK(Validate("3.4"));
  CHECK_OK(Validate("3.4.0"));
  for (const char* text : {"", "3", "x.y", "3.4.", "3.4.0.1", "-3.4"}) {
    EXPECT_EQ(Validate(text).message(),
              "etcdserver: wrong downgrade target version format")
        << text;
  }
  for (const char* target : {"3.5", "3.3", "3.6.0", "2.4.0"}) {
    EXPECT_EQ(Enable(target).message(),
              "etcdserver: invalid downgrade target version")
        << target;
  }
  EXPECT_EQ(Cancel().message(), "etcdserver: no inflight downgrade job");
  CHECK_OK(Enable("3.4"));
  cluster_.RunFor(seconds(6));
  EXPECT_EQ(Version(), "3.4.0");
  EXPECT_TRUE(Follower()->node()->downgrade().enabled);
  EXPECT_EQ(Enable("3.3").message(),
            "etcdserver: cluster has a downgrade job in progress");
  CHECK_OK(Cancel());
  cluster_.RunFor(seconds(6));
  EXPECT_EQ(Version(), "3.5.0");
}

TEST_F(VersionTest, FollowsTheLevelsOfAllMembers) {
  CHECK_OK(Enable("3.4"));
  cluster_.RunFor(seconds(6));
  RestartAllAt(Level::V3_4());
  EXPECT_EQ(Version(), "3.4.0");
  EXPECT_EQ(Follower()->node()->level(), Level::V3_4());
  // The version rises again when the last member has restarted.
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.member(i).options().level = Level::V3_5();
  }
  Member& last = cluster_.member(2);
  for (size_t i = 0; i < 2; ++i) {
    cluster_.member(i).Kill();
    CHECK_OK(cluster_.member(i).Start());
    CHECK(cluster_.WaitForLeader() != nullptr);
    cluster_.RunFor(seconds(6));
    EXPECT_EQ(Version(), "3.4.0");
  }
  CHECK_OK(Cancel());
  last.Kill();
  CHECK_OK(last.Start());
  CHECK(cluster_.WaitForLeader() != nullptr);
  cluster_.RunFor(seconds(12));
  EXPECT_EQ(Version(), "3.5.0");
}

class BoundsTest : public MembersTest {
 protected:
  static constexpr uint64_t kMemtableBytes = 100'000;
  BoundsTest() : MembersTest(Options()) {}
  static ClusterOptions Options() {
    ClusterOptions options;
    // Less than a leader sends to a member that acknowledges nothing.
    options.node.max_applied_gap = 5;
    options.node.max_memtable_bytes = kMemtableBytes;
    return options;
  }
};

// A member with many committed but unapplied entries rejects requests.
TEST_F(BoundsTest, AMemberThatIsBehindRefusesRequests) {
  // Deliver in order, as a connection does. An append that is rejected because
  // its predecessor is missing is resent only after the member's disk has
  // responded.
  cluster_.network().SetFaults(
      {.delay_min = milliseconds(1), .delay_max = milliseconds(1)});
  cluster_.RunFor(seconds(1));
  Member* const behind = Follower();
  behind->StallDisk(seconds(5));
  Fill(30);
  cluster_.RunFor(milliseconds(500));  // it learns the commit index
  EXPECT_EQ(cluster_.Put(behind, "a", "1").status().message(),
            "etcdserver: too many requests");
  cluster_.RunFor(seconds(6));
  CHECK_OK(cluster_.Put(behind, "a", "1"));
}

// Changes that its backend cannot store do not pile up in memory.
TEST_F(BoundsTest, AMemberWhoseBackendIsFullAppliesNoMore) {
  Member* const full = cluster_.Leader();
  full->env()->SetCapacity(full->env()->UsedBytes());
  Status last;
  for (int i = 0; i < 300 && last.ok(); ++i) {
    last = cluster_.Put(Follower(), "a", std::string(1000, 'x')).status();
    EXPECT_LT(full->node()->store()->memtable_bytes(), 2 * kMemtableBytes);
  }
  ASSERT_TRUE(last.ok()) << last.ToString();
  cluster_.RunUntil([&] { return AnotherLeads(full); }, seconds(5));
  EXPECT_NE(cluster_.Leader(), full);
  full->env()->SetCapacity(UINT64_MAX);
  cluster_.RunFor(seconds(10));
  EXPECT_EQ(full->node()->store()->revision(),
            cluster_.Leader()->node()->store()->revision());
}

class SnapshotTest : public MembersTest {
 protected:
  SnapshotTest() : MembersTest(Options()) {}
  static ClusterOptions Options() {
    ClusterOptions options;
    options.node.snapshot_count = 30;
    options.node.snapshot_catch_up_entries = 5;
    options.node.wal_segment_bytes = 16 << 10;
    return options;
  }
};

TEST_F(SnapshotTest, AMemberThatIsFarBehindGetsTheDatabase) {
  Member* const behind = Follower();
  // Its watcher must miss none of the uncompacted events.
  std::vector<int64_t> seen;
  const auto stream = behind->node()->watch_hub()->NewStream([] {});
  stream->Watch({.range = {.key = "w", .end = {}}, .start = Revision(1)});
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (&cluster_.member(i) == behind) cluster_.Isolate(i);
  }
  CHECK_OK(cluster_.Put(cluster_.Leader(), "w", "1"));
  Fill(200);
  CHECK_OK(cluster_.Put(cluster_.Leader(), "w", "2"));
  cluster_.network().Heal();
  cluster_.RunFor(seconds(5));
  EXPECT_GT(cluster_.network().snapshots(), 0U);
  EXPECT_EQ(ReadHere(behind, "k99"), "199");
  EXPECT_EQ(behind->node()->store()->revision(),
            cluster_.Leader()->node()->store()->revision());
  while (const auto response = stream->Next()) {
    for (const auto& event : response->events) {
      seen.push_back(event->revision().value());
    }
  }
  EXPECT_EQ(seen.size(), 2U);
  const node::NodeStats stats = behind->node()->stats();
  EXPECT_GT(stats.received_save.counts.front(), 0U);
  EXPECT_FALSE(stats.installing);
  // It keeps working.
  CHECK_OK(cluster_.Put(behind, "a", "1"));
}

TEST_F(SnapshotTest, AWatcherWhoseChangesWereCompactedMeanwhileIsTold) {
  Member* const behind = Follower();
  const auto stream = behind->node()->watch_hub()->NewStream([] {});
  stream->Watch({.range = {.key = "w", .end = {}}});
  EXPECT_TRUE(stream->Next()->created);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (&cluster_.member(i) == behind) cluster_.Isolate(i);
  }
  Member* const leader = cluster_.Leader();
  CHECK_OK(cluster_.Put(leader, "w", "1"));
  Fill(100);
  const Revision revision = leader->node()->store()->revision();
  CHECK_OK(cluster_.Propose(leader, requests::Compact(revision.value())));
  Fill(100);
  cluster_.network().Heal();
  cluster_.RunFor(seconds(5));
  ASSERT_EQ(ReadHere(behind, "k99"), "99");
  const auto response = stream->Next();
  ASSERT_TRUE(response.has_value());
  EXPECT_TRUE(response->canceled);
  EXPECT_EQ(response->compact_revision, revision);
}

TEST_F(SnapshotTest, ANewMemberGetsTheDatabaseAndVotes) {
  Fill(200);
  const auto added = Add(/*is_learner=*/false, 3);
  ASSERT_TRUE(added.ok()) << added.status().ToString();
  Member* const fresh = cluster_.AddNew(0, added->id, Cluster::UrlsOf(3));
  CHECK_OK(fresh->Start());
  cluster_.RunFor(seconds(5));
  EXPECT_GT(cluster_.network().snapshots(), 0U);
  EXPECT_EQ(ReadHere(fresh, "k99"), "199");
  EXPECT_EQ(fresh->node()->membership().members.size(), 4U);
}

// The database includes the users and their permissions.
TEST_F(SnapshotTest, ADatabaseBringsItsUsers) {
  Member* const behind = Follower();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (&cluster_.member(i) == behind) cluster_.Isolate(i);
  }
  cluster_.Leader()->node()->store()->PutRecord(
      engine::Table::kAuth, "authEnabled", std::string(1, '\1'));
  Fill(200);
  cluster_.network().Heal();
  cluster_.RunFor(seconds(5));
  EXPECT_GT(cluster_.network().snapshots(), 0U);
  EXPECT_EQ(ReadHere(behind, "k99"), "199");
  EXPECT_TRUE(behind->node()->auth()->store().enabled());
}

// Power is lost at each disk operation after a snapshot transfer has begun. The
// member must reopen and catch up.
TEST_F(SnapshotTest, ACrashWhileASnapshotIsInstalledLosesNothing) {
  uint64_t installed = 0;
  for (uint64_t point = 1; point <= 60; point += 2) {
    Member* const behind = Follower();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (&cluster_.member(i) == behind) cluster_.Isolate(i);
    }
    Fill(50);
    behind->LosePowerAt(point);
    const uint64_t before = cluster_.network().snapshots();
    cluster_.network().Heal();
    cluster_.RunUntil([&] { return behind->powered_off(); }, seconds(4));
    behind->LosePower(point);
    const Status opened = behind->Start();
    ASSERT_TRUE(opened.ok()) << "point " << point << ": " << opened.ToString();
    ASSERT_NE(cluster_.WaitForLeader(), nullptr);
    cluster_.RunFor(seconds(5));
    ASSERT_TRUE(behind->fatal().ok()) << behind->fatal().ToString();
    ASSERT_EQ(behind->node()->store()->revision(),
              cluster_.Leader()->node()->store()->revision())
        << "point " << point;
    // In the next round, too, the log must not reach back far enough.
    cluster_.RunFor(raft::LogHolds::kAfterwards);
    installed += cluster_.network().snapshots() - before;
  }
  EXPECT_GT(installed, 20U);
}

class LeaseTest : public MembersTest {
 protected:
  explicit LeaseTest(ClusterOptions options = {}) : MembersTest(options) {}

  void Grant(int64_t id, int64_t ttl) {
    CHECK_OK(cluster_.Propose(cluster_.Leader(), requests::Grant(id, ttl)));
  }
  Status Renew(Member* member, int64_t id) {
    return cluster_.Renew(member, LeaseId(id));
  }
};

TEST_F(LeaseTest, FollowersAskTheLeaderAndANewLeaderGivesTheFullTime) {
  Grant(7, 4);
  for (int i = 0; i < 5; ++i) {
    cluster_.RunFor(seconds(2));
    CHECK_OK(Renew(Follower(), 7));
  }
  cluster_.RunFor(seconds(3));
  cluster_.Leader()->Kill();
  ASSERT_NE(cluster_.WaitForLeader(), nullptr);
  cluster_.RunFor(seconds(3));
  // Under the old leader it would have expired by now.
  EXPECT_EQ(Follower()->node()->Leases().size(), 1U);
  CHECK_OK(Renew(Follower(), 7));
  cluster_.RunFor(seconds(7));
  EXPECT_TRUE(Follower()->node()->Leases().empty());
  EXPECT_EQ(Renew(Follower(), 7).code(), Code::kNotFound);
}

TEST_F(LeaseTest, ARenewalWaitsForTheNextLeader) {
  Grant(7, 60);
  Member* const follower = Follower();
  cluster_.Leader()->Kill();
  CHECK_OK(Renew(follower, 7));
}

// As in etcd, after five seconds and two election timeouts.
TEST_F(LeaseTest, WithoutALeaderARenewalIsGivenUpInTheEnd) {
  Grant(7, 60);
  Member* const left = Follower();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (&cluster_.member(i) != left) cluster_.member(i).Kill();
  }
  std::optional<Status> answer;
  left->node()->RenewLease(
      LeaseId(7), [&](const StatusOr<int64_t>& ttl) { answer = ttl.status(); });
  cluster_.RunFor(milliseconds(6900));
  EXPECT_FALSE(answer.has_value());
  cluster_.RunFor(seconds(4));
  EXPECT_EQ(answer, errors::NoLeader());
}

// The follower's own applied state does not matter.
TEST_F(LeaseTest, AFollowerDescribesALeaseAsItsLeaderKnowsIt) {
  Grant(7, 60);
  std::optional<StatusOr<node::LeaseDescription>> answer;
  Follower()->node()->DescribeLease(
      LeaseId(7), /*with_keys=*/true,
      [&](StatusOr<node::LeaseDescription> lease) {
        answer = std::move(lease);
      });
  cluster_.RunFor(seconds(1));
  ASSERT_TRUE(answer.has_value());
  CHECK_OK(answer->status());
  EXPECT_EQ((*answer)->ttl_seconds, 60);
  EXPECT_GE((*answer)->left_seconds, 58);
  EXPECT_TRUE((*answer)->keys.empty());
}

TEST_F(LeaseTest, ALeaderThatIsCutOffRenewsNothing) {
  Grant(7, 4);
  Member* const old = cluster_.Leader();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (&cluster_.member(i) == old) cluster_.Isolate(i);
  }
  EXPECT_FALSE(Renew(old, 7).ok());
}

// Simulates the holder of a lease of 3 s. Like etcd's client, it has at most
// one renewal in flight.
class RenewingHolderTest : public LeaseTest {
 protected:
  RenewingHolderTest() { Grant(7, 3); }

  void RenewFor(Duration duration, Member* at) {
    const Time end = cluster_.world().Now() + duration;
    while (cluster_.world().Now() < end) {
      ASSERT_EQ(Renew(at, 7), Status::Ok());
      cluster_.RunFor(seconds(1));
    }
  }
  // Checks that the lease expires, now that the holder has stopped renewing it.
  void ExpectTheLeaseToEnd() {
    cluster_.RunFor(seconds(5));
    EXPECT_TRUE(cluster_.Leader()->node()->Leases().empty());
  }
};

TEST_F(RenewingHolderTest, ARenewalFollowsTheLeadershipFromAStalledDisk) {
  Member* const stalled = cluster_.Leader();
  Member* const other = Follower();
  stalled->StallDisk(seconds(30));
  CHECK_OK(cluster_.Put(other, "committed", "but not applied by the leader"));
  ASSERT_EQ(cluster_.Leader(), stalled);
  const Time began = cluster_.world().Now();
  EXPECT_EQ(Renew(stalled, 7), Status::Ok());
  EXPECT_LT(cluster_.world().Now() - began, seconds(1));
  RenewFor(seconds(10), stalled);
  ExpectTheLeaseToEnd();
}

TEST_F(RenewingHolderTest, APauseOfAllMembersDoesNotCount) {
  Member* const leader = cluster_.Leader();
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.member(i).Pause();
  cluster_.RunFor(seconds(60));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.member(i).Resume(/*timers_first=*/true);
  }
  cluster_.RunFor(seconds(1));  // the client has to connect again
  RenewFor(seconds(5), leader);
  ExpectTheLeaseToEnd();
}

TEST_F(RenewingHolderTest, AStallOfAllDisksDoesNotEndTheLease) {
  Member* const leader = cluster_.Leader();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.member(i).StallDisk(seconds(6));
  }
  RenewFor(seconds(12), leader);
  ExpectTheLeaseToEnd();
}

class CheckpointTest : public LeaseTest {
 protected:
  CheckpointTest() : LeaseTest(WithCheckpoints()) {}

  static ClusterOptions WithCheckpoints() {
    ClusterOptions options;
    options.node.lease_checkpoints = true;
    return options;
  }

  Duration LeftAtANewLeader(int64_t id) {
    cluster_.Leader()->Kill();
    CHECK(cluster_.WaitForLeader() != nullptr);
    cluster_.RunFor(seconds(1));
    const auto left = cluster_.Leader()->node()->LeaseTimeLeft(LeaseId(id));
    CHECK_OK(left.status());
    CHECK_OK(cluster_.StartAll());
    cluster_.RunFor(seconds(2));
    return *left;
  }
};

// Without checkpoints, a lease that outlasts each leader would never expire.
TEST_F(CheckpointTest, ANewLeaderGoesOnFromWhatWasLeft) {
  Grant(7, 1000);
  cluster_.RunFor(seconds(310));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const auto& leases = cluster_.member(i).node()->store()->leases();
    EXPECT_EQ(leases.Find(LeaseId(7))->remaining_seconds, 700);
  }
  EXPECT_LE(LeftAtANewLeader(7), seconds(702));
  // A renewal also holds for the next leader.
  CHECK_OK(Renew(Follower(), 7));
  EXPECT_GT(LeftAtANewLeader(7), seconds(990));
}

}  // namespace
}  // namespace strata::sim
