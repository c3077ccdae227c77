// --auto-rejoin: which members may found a cluster, and which the leader
// admits.

#include <algorithm>
#include <optional>
#include <string>

#include "engine/backends/btree_backend.h"
#include "node/directory/identity.h"
#include "node/state/removed.h"
#include "node/testing/requests.h"
#include "tests/correctness/plants/planted.h"
#include "tests/correctness/sim/rejoin_fixture.h"
#include "tests/correctness/sim/simulation.h"

namespace strata::sim {
namespace {

using node::rejoin::Application;

void DamageWhileRunning(Member& member, const std::string& value) {
  FlipValue(&member, value);
  CHECK(!member->store()->Range({.range = {"key", {}}}).ok());
}

// Changes the last byte of the first value, with valid checksums.
void Diverge(Member& member, char flip) {
  member.Kill();
  {
    const auto backend =
        engine::OpenBtreeBackend(member.env(), "data/member/snap/db",
                                 member.options().btree, Logger::Null())
            .value();
    engine::Batch batch;
    {
      const auto view = backend->NewView().value();
      const auto rows = view->NewIterator(engine::Table::kKey);
      rows->SeekToFirst();
      std::string record(rows->value());
      record.back() = static_cast<char>(record.back() ^ flip);
      batch.Put(engine::Table::kKey, rows->key(), record);
    }
    CHECK_OK(backend->Write(batch));
    CHECK_OK(backend->Sync());
  }
  CHECK_OK(member.env()->RemoveAll("data/member/index"));
  CHECK_OK(member.Start());
}

void RaiseCorrupt(Cluster* cluster, MemberId member) {
  CHECK_OK(
      cluster->Propose(cluster->WaitForLeader(),
                       requests::Alarm(etcdserverpb::CORRUPT, member.value())));
}

// --- the first start ---

TEST_F(RejoinTest, AFirstStartWaitsForEveryListedPeer) {
  Create(3);
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_FALSE(At(0).up() || At(1).up());
    ASSERT_TRUE(At(i).Start().ok());
    Pass(20);
  }
  ASSERT_TRUE(IsWhole());
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(At(i)->member_id(),
              node::MakeMemberId(Cluster::UrlsOf(i), "etcd-cluster"));
  }
}

TEST_F(RejoinTest, AFounderThatIsLateKeepsItsFirstId) {
  Create(3);
  const MemberId first = At(2).id();
  ASSERT_TRUE(At(0).Start().ok() && At(1).Start().ok());
  Pass(3);
  ASSERT_TRUE(At(2).Start().ok());
  ASSERT_TRUE(Await([&] { return At(0).up(); }));
  ASSERT_FALSE(At(2).up());
  At(2).Kill();
  Pass(10);
  ASSERT_TRUE(At(2).Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_EQ(At(2).id(), first);
}

TEST_F(RejoinTest, MembersWithDifferentFlagsFoundNothing) {
  Create(3);
  At(2).options().initial_cluster_token = "another";
  ASSERT_TRUE(cluster_->StartAll().ok());
  Pass(20);
  EXPECT_FALSE(At(0).up() || At(1).up() || At(2).up());
}

TEST_F(RejoinTest, AVoterThatIsNotKnownToHaveStartedLosesItsId) {
  Create(3);
  std::optional<MemberId> voter;
  cluster_->network().SetObserver([&](const raft::Message& message, Time) {
    if (message.type == raft::MessageType::kVoteResponse && !voter) {
      voter = message.from;
    }
  });
  ASSERT_TRUE(cluster_->StartAll().ok());
  ASSERT_TRUE(Await([&] { return voter.has_value(); }));
  size_t at = 0;
  while (At(at).id() != *voter) ++at;
  ASSERT_TRUE(At(at)->membership().members[*voter].client_urls.empty());
  Empty(At(at));
  ASSERT_TRUE(Heals());
  EXPECT_NE(At(at).id(), *voter);
}

TEST_F(RejoinTest, TwoEmptiedMembersFoundNoSecondCluster) {
  Found(3);
  At(0).Kill();
  Empty(At(1));
  Empty(At(2));
  Pass(20);
  ASSERT_TRUE(At(0).Start().ok());
  cluster_->Isolate(0);
  Pass(20);
  cluster_->network().Heal();
  Pass(20);
  EXPECT_FALSE(At(1).up() || At(2).up());
  EXPECT_EQ(At(0)->membership().members.size(), 3U);
  EXPECT_EQ(cluster_->Leader(), nullptr);
}

// As kubeadm's first node.
TEST_F(RejoinTest, AMemberThatListsOnlyItselfFindsTheClusterThatDialsIt) {
  Found(1);
  cluster_->AddEmpty();
  cluster_->AddEmpty();
  ASSERT_TRUE(cluster_->StartAll().ok());
  ASSERT_TRUE(Heals());
  Pass(1);
  Empty(At(0));
  // Once its old id is removed, no member dials it.
  ASSERT_TRUE(Await([&] { return At(1)->membership().removed.size() == 1; }));
  At(0).LosePower(1);
  Pass(5);
  ASSERT_TRUE(At(0).Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_EQ(ReadHere(&At(0), "key"), kValue);
}

TEST_F(RejoinTest, ASoleFounderNeverRepeatsAClusterId) {
  Found(1);
  const ClusterId earlier = At(0)->cluster_id();
  Empty(At(0));
  ASSERT_TRUE(Await([&] { return At(0).up(); }));
  EXPECT_NE(At(0)->cluster_id(), earlier);
}

TEST_F(RejoinTest, ACallerThatGivesNoUrlPreventsAFounding) {
  Create(1);
  ASSERT_TRUE(At(0).Start().ok());
  const MemberId stranger(7);
  const auto transport = cluster_->network().NewTransport(stranger);
  transport->SetPeer(At(0).id(), {});
  for (int i = 0; i < 10; ++i) {
    raft::Message message;
    message.to = At(0).id();
    transport->Send({message});
    Pass(1);
  }
  EXPECT_FALSE(At(0).up());
}

TEST_F(RejoinTest, AMemberWhoseStateIsExistingNeverFounds) {
  Create(1);
  At(0).set_may_found(false);
  ASSERT_TRUE(At(0).Start().ok());
  Pass(20);
  EXPECT_TRUE(At(0).running() && !At(0).up());
}

// --- an empty directory ---

TEST_F(RejoinTest, EachMemberComesBackUnderANewId) {
  Found(3);
  for (size_t i = 0; i < 3; ++i) {
    const MemberId old = At(i).id();
    Empty(At(i));
    ASSERT_TRUE(Await([&] { return At(i).up(); }));
    EXPECT_EQ(cluster_->Leader()->node()->Applied().conf_state.learners,
              std::vector{At(i).id()});
    ASSERT_TRUE(Heals());
    EXPECT_EQ(std::ranges::count(At(i)->membership().removed, old), 1);
    EXPECT_EQ(At(i)->Applied().conf_state.voters.size(), 3U);
    EXPECT_EQ(ReadHere(&At(i), "key"), kValue);
    Pass(1);
  }
}

TEST_F(RejoinTest, AnEmptiedMemberWaitsUntilTheOthersHaveAQuorum) {
  Found(3);
  Member& leader = *cluster_->Leader();
  Member& emptied = Follower(0);
  Member& third = Follower(1);
  // Only the leader and the emptied member ever had this write.
  third.Kill();
  ASSERT_TRUE(cluster_->Put(&leader, "late", "write").ok());
  leader.Kill();
  Empty(emptied);
  ASSERT_TRUE(third.Start().ok());
  Pass(20);
  EXPECT_FALSE(emptied.up());
  ASSERT_TRUE(leader.Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_EQ(ReadHere(&emptied, "late"), "write");
}

TEST_F(RejoinTest, MembersRejoinAndJoinOneAtATime) {
  Found(3);
  const auto heals_in_turn = [&](size_t fewest_voters) {
    return Await([&] {
      if (Member* const leader = cluster_->Leader()) {
        const raft::ConfState state = (*leader)->Applied().conf_state;
        EXPECT_LE(state.learners.size(), 1U);
        EXPECT_GE(state.voters.size(), fewest_voters);
      }
      return IsWhole();
    });
  };
  cluster_->AddEmpty();
  cluster_->AddEmpty();
  ASSERT_TRUE(cluster_->StartAll().ok());
  ASSERT_TRUE(heals_in_turn(3));
  for (Member* const member : {&At(0), &At(1)}) {
    // So that the first has not caught up when the second asks.
    member->SetDiskDelay(std::chrono::milliseconds(400), Duration::zero());
    Empty(*member);
  }
  ASSERT_TRUE(heals_in_turn(4));
  EXPECT_TRUE(WasRefused(At(0), "at a time") || WasRefused(At(1), "at a time"));
}

TEST_F(RejoinTest, ALearnerStaysALearner) {
  Found(3);
  ASSERT_TRUE(cluster_
                  ->Wait([&](const auto& done) {
                    At(0)->AddMember(
                        Cluster::UrlsOf(3), /*is_learner=*/true,
                        [done](const auto& added) { done(added.status()); });
                  })
                  .ok());
  Member* const learner = cluster_->AddEmpty();
  for (int i = 0; i < 2; ++i) {
    Empty(*learner);
    ASSERT_TRUE(Heals());
    Pass(3);
    EXPECT_TRUE((*learner)->is_learner());
  }
}

TEST_F(RejoinTest, TheLeaderRefusesWhileTheOldIdAnswers) {
  Found(3);
  Member& old = Follower();
  Member* const twin = cluster_->AddEmpty();
  twin->options().name = old.options().name;
  twin->options().initial_cluster =
      old.options().name + "=" + Cluster::UrlsOf(3)[0] +
      ",leader=" + cluster_->Leader()->options().initial_advertise_peer_urls[0];
  ASSERT_TRUE(twin->Start().ok());
  Pass(10);
  EXPECT_TRUE(WasRefused(*twin, "still answers"));
  EXPECT_TRUE(old->membership().removed.empty());
  // It takes over the name only after longer than a restart takes. The old one
  // then cannot return.
  old.Kill();
  Pass(50);
  EXPECT_FALSE(twin->up());
  ASSERT_TRUE(Await([&] { return twin->up() && !twin->impaired(); }));
  Empty(old);
  Pass(10);
  EXPECT_TRUE(WasRefused(old, "still answers"));
}

TEST_F(RejoinTest, ASilenceEndsWhenTheMemberReturns) {
  for (const bool inject : {false, true}) {
    std::optional<planted::Scope> bug;
    if (inject) bug.emplace("rejoin/silence_never_ends");
    Found(3);
    Member& leader = *cluster_->Leader();
    Member& old = Follower();
    Member* const twin = cluster_->AddEmpty();
    twin->options().name = old.options().name;
    twin->options().initial_cluster =
        old.options().name + "=" + Cluster::UrlsOf(3)[0] +
        ",leader=" + leader.options().initial_advertise_peer_urls[0];
    for (const int healthy_seconds : {65, 0}) {
      old.Kill();
      Empty(*twin);
      Pass(3);
      twin->Kill();
      ASSERT_TRUE(old.Start().ok());
      Pass(healthy_seconds);
    }
    EXPECT_EQ(leader->membership().removed.empty(), !inject);
  }
}

TEST_F(RejoinTest, ARefusedMemberCanStillFoundACluster) {
  Found(3);
  At(2).options().initial_cluster_token = "another";
  Empty(At(2));
  ASSERT_TRUE(Await([&] { return WasRefused(At(2), "token"); }));
  for (size_t i = 0; i < 2; ++i) {
    At(i).options().initial_cluster_token = "another";
    Empty(At(i));
  }
  EXPECT_TRUE(
      Await([&] { return At(2).progress().Count(Step::kFounded) > 0; }));
}

TEST_F(RejoinTest, TheLeaderLimitsTheRateForOneName) {
  Found(3);
  Member& member = Follower();
  Empty(member);
  ASSERT_TRUE(Heals());
  Empty(member);
  Pass(20);
  EXPECT_TRUE(!member.up() && WasRefused(member, "has just been replaced"));
  EXPECT_TRUE(Heals());
}

TEST_F(RejoinTest, TheLeaderRefusesAnotherToken) {
  Found(3);
  Member& member = Follower();
  member.options().initial_cluster_token = "another";
  Empty(member);
  Pass(5);
  EXPECT_TRUE(!member.up() && WasRefused(member, "--initial-cluster-token"));
}

TEST_F(RejoinTest, ARepeatedOrDelayedRequestChangesNothing) {
  Found(3);
  Member& leader = *cluster_->Leader();
  Member& member = Follower();
  const auto network = cluster_->network().NewRejoinNetwork(MemberId(7));
  Application request{.name = member.options().name,
                      .peer_urls = member.options().initial_advertise_peer_urls,
                      .token = "etcd-cluster",
                      .binding = true};
  const auto send = [&] {
    return cluster_->Wait([&](const auto& done) {
      network->Apply(leader.options().initial_advertise_peer_urls, request,
                     [done](const auto& reply) { done(reply.status()); });
    });
  };
  Empty(member);
  network->Describe(request.peer_urls, [&](const auto& state) {
    request.nonce = state.value().nonce;
  });
  ASSERT_TRUE(Heals());
  Pass(40);
  const snapshot::Membership healed = leader->membership();
  EXPECT_EQ(send().code(), Code::kAlreadyExists);
  ++request.nonce;  // as of an earlier process, whose request was held up
  EXPECT_NE(send().message().find("another process"), std::string::npos);
  member.Kill();
  EXPECT_NE(send().message().find("cannot reach"), std::string::npos);
  request.peer_urls.clear();
  EXPECT_EQ(send().code(), Code::kInvalidArgument);
  EXPECT_EQ(leader->membership(), healed);
}

TEST_F(RejoinTest, AnotherLeaderFinishesAReplacement) {
  Found(5);
  Member& leader = *cluster_->Leader();
  Member& member = Follower();
  Ruin(member);
  ASSERT_TRUE(Await([&] { return !leader->membership().removed.empty(); }));
  leader.Kill();
  member.LosePower(1);
  ASSERT_TRUE(member.Start().ok());
  ASSERT_TRUE(Await([&] { return member.up(); }));
  ASSERT_TRUE(leader.Start().ok());
  EXPECT_TRUE(Heals());
}

// --- damage ---

TEST_F(RejoinTest, ClustersOfOneAndTwoKeepTheirDamagedFiles) {
  Found(1);
  Ruin(At(0));
  Pass(10);
  EXPECT_EQ(At(0).fatal().code(), Code::kDataLoss);
  EXPECT_TRUE(!At(0).running() && Has(At(0), kDatabase, Garbage()));

  Found(2);
  Ruin(At(0));
  Pass(20);
  EXPECT_TRUE(!At(0).up() && Has(At(0), kDatabase, Garbage()));

  Found(2);
  Member& follower = Follower();
  DamageWhileRunning(follower, kValue);
  Pass(20);
  EXPECT_TRUE(WasRefused(follower, "no quorum"));
  EXPECT_TRUE(cluster_->Put(cluster_->Leader(), "still", "works").ok());
}

TEST_F(RejoinTest, ARemovedMemberDoesNotAddItselfFromItsOldDirectory) {
  Found(3);
  Member& member = Follower();
  ASSERT_TRUE(cluster_->RemoveMember(member.id()).ok());
  for (const bool damaged : {false, true}) {
    Pass(5);
    if (damaged) Ruin(member);
    ASSERT_TRUE(member.Start().ok());
    Pass(10);
    EXPECT_TRUE(node::IsMemberRemoved(member.fatal()) && !member.running());
    EXPECT_EQ(cluster_->Leader()->node()->membership().members.size(), 2U);
  }
  EXPECT_TRUE(Has(member, kDatabase, Garbage()));
}

TEST_F(RejoinTest, TwoDamagedMembersKeepTheQuorumAndHealInTurn) {
  Found(3);
  Member& leader = *cluster_->Leader();
  Member& follower = Follower();
  DamageWhileRunning(leader, kValue);
  DamageWhileRunning(follower, kValue);
  ASSERT_TRUE(Await([&] {
    EXPECT_TRUE(leader.up() || follower.up());
    return IsWhole();
  }));
  EXPECT_EQ(ReadHere(&leader, "key"), kValue);
  EXPECT_EQ(ReadHere(&follower, "key"), kValue);
}

TEST_F(RejoinTest, ADamagedMemberVotesAgainIfTheQuorumIsLostAfterItStopped) {
  Found(3);
  Member& damaged = Follower(0);
  Member& third = Follower(1);
  const MemberId old = damaged.id();
  DamageWhileRunning(damaged, kValue);
  ASSERT_TRUE(Await([&] { return !damaged.up(); }));
  third.Kill();
  FlipValue(&damaged, kValue);  // as damage that a start does not read
  Pass(20);
  ASSERT_TRUE(damaged.up());
  EXPECT_EQ(damaged.id(), old);
  EXPECT_TRUE(cluster_->Put(cluster_->WaitForLeader(), "other", "value").ok());
  ASSERT_TRUE(third.Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_NE(damaged.id(), old);
}

TEST_F(RejoinTest, AMemberWhoseDiskWasSetBackNeverVotesAgain) {
  Found(3);
  Member& leader = *cluster_->Leader();
  Member& member = Follower(0);
  Member& third = Follower(1);
  const auto image = member.env()->AfterPowerLoss(PowerLoss::Random(1));
  ASSERT_TRUE(cluster_->Put(&leader, "late", "write").ok());
  Pass(1);
  member.Kill();
  for (const std::string folder : {"data/member/wal", "data/member/snap"}) {
    const auto names = image->List(folder);
    for (const std::string& name : *names) {
      const std::string path = JoinPath(folder, name);
      const auto content = ReadFile(image.get(), path, UINT64_MAX);
      ASSERT_TRUE(WriteFileAtomically(member.env(), path, *content).ok());
    }
  }
  ASSERT_TRUE(member.Start().ok());
  ASSERT_TRUE(Await([&] { return member.impaired(); }));
  third.Kill();
  ASSERT_TRUE(member.Start().ok());
  Pass(20);
  EXPECT_FALSE(member.up());
  ASSERT_TRUE(third.Start().ok());
  ASSERT_TRUE(Heals());
  EXPECT_EQ(ReadHere(&member, "late"), "write");
}

// --- different hashes ---

TEST_F(RejoinTest, OnlyTheMinorityReplacesItselfWhomeverTheAlarmNames) {
  for (const bool names_the_minority : {true, false}) {
    Found(3);
    Diverge(At(0), 1);
    ASSERT_TRUE(Heals());
    ASSERT_NE(ReadHere(&At(0), "key"), kValue);
    if (Member* const leader = cluster_->Leader(); leader != &At(0)) {
      (*leader)->MoveLeader(At(0).id(), [](const Status&) {});
    }
    ASSERT_TRUE(Await([&] { return cluster_->Leader() == &At(0); }));
    RaiseCorrupt(cluster_.get(), At(names_the_minority ? 0 : 1).id());
    Pass(30);
    ASSERT_TRUE(IsWhole());
    for (size_t i = 0; i < 3; ++i) {
      EXPECT_EQ(At(i).progress().Count(Step::kSetAside), i == 0 ? 1U : 0U);
      EXPECT_EQ(ReadHere(&At(i), "key"), kValue);
      EXPECT_TRUE(At(i)->alarms().empty());
    }
  }
}

TEST_F(RejoinTest, WithoutAMajorityOfHashesNobodyIsReplaced) {
  Found(3);
  Diverge(At(0), 1);
  Diverge(At(1), 2);
  ASSERT_TRUE(Heals());
  RaiseCorrupt(cluster_.get(), MemberId());
  Pass(30);
  EXPECT_TRUE(At(2)->membership().removed.empty());
  // A copy of either would outvote the other.
  Empty(At(1));
  Pass(20);
  EXPECT_TRUE(!At(1).up() && WasRefused(At(1), "the leader's hash"));
  EXPECT_EQ(At(2)->alarms().size(), 1U);
}

// --- random faults ---

SimulationOptions WithRejoin(uint64_t seed, size_t members = 3) {
  return {.seed = seed,
          .members = members,
          .duration = std::chrono::seconds(30),
          .auto_rejoin = true};
}

TEST(RejoinSimTest, NothingIsWrongUnderFaults) {
  uint64_t rejoins = 0;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const Outcome outcome = Simulate(WithRejoin(seed));
    EXPECT_EQ(outcome.violation, "") << outcome.story << "seed " << seed;
    rejoins += outcome.rejoins;
  }
  EXPECT_GT(rejoins, 0U);
}

// A flipped bit made a start fail with NotFound.
TEST(RejoinSimTest, ALogWithoutItsSnapshotIsDamage) {
  SimulationOptions options = WithRejoin(311, 5);
  options.duration = std::chrono::seconds(36);
  EXPECT_EQ(Simulate(options).violation, "");
}

TEST(RejoinSimTest, FindsInjectedBugs) {
  for (const auto& [bug, finding] :
       {std::pair("rejoin/reuse_id", "reuses an id"),
        std::pair("rejoin/found_on_silence", "")}) {
    const planted::Scope injected(bug);
    std::string violation;
    for (uint64_t seed = 1; seed <= 12 && violation.empty(); ++seed) {
      violation = Simulate(WithRejoin(seed)).violation;
    }
    EXPECT_TRUE(!violation.empty() &&
                violation.find(finding) != std::string::npos)
        << bug << ": " << violation;
  }
}

}  // namespace
}  // namespace strata::sim
