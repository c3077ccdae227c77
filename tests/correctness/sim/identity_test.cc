#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "node/cluster/lineage/greeting.h"
#include "node/cluster/lineage/quorum_record.h"
#include "node/state/removed.h"
#include "tests/correctness/plants/planted.h"
#include "tests/correctness/sim/operator.h"
#include "tests/correctness/sim/site.h"

namespace strata::sim {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

TEST(OperatorTest, HistoriesStayApart) {
  // In these, the key hash of a foreign process once raised the alarm.
  std::vector<uint64_t> seeds = {264, 315, 784, 1000};
  for (uint64_t seed = 1; seed <= 20; ++seed) seeds.push_back(seed);
  for (const uint64_t seed : seeds) {
    const bool auto_rejoin = seed % 2 == 0;
    const size_t members = seed % 5 == 0 ? 5 : 3;
    const Outcome outcome = SimulateOperator(
        {.seed = seed, .members = members, .auto_rejoin = auto_rejoin});
    EXPECT_EQ(outcome.violation, "")
        << outcome.story
        << "again: bazel run //tests/correctness/sim -- --operator=1 --seed="
        << seed << " --members=" << members << " --auto-rejoin=" << auto_rejoin;
  }
}

TEST(OperatorTest, AKilledHostPromisesOnlyWhatItKnowsToBeCommitted) {
  EXPECT_EQ(SimulateOperator({.seed = 1508448166}).violation, "");
}

class OperatorPlantsTest : public ::testing::TestWithParam<const char*> {};

TEST_P(OperatorPlantsTest, IsFound) {
  const planted::Scope mistake(GetParam());
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    if (!SimulateOperator({.seed = seed}).violation.empty()) return;
  }
  FAIL() << "not found";
}

INSTANTIATE_TEST_SUITE_P(All, OperatorPlantsTest,
                         ::testing::Values("identity/trust_all",
                                           "identity/trust_the_id",
                                           "identity/one_process",
                                           "identity/follow_a_clone"));

TEST(OperatorTest, TheCheckerFindsWritesThatAMistakenForcingLost) {
  const planted::Scope mistake("identity/forget_quorum");
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    const Outcome outcome = SimulateOperator(
        {.seed = seed, .duration = Duration::zero(), .auto_rejoin = true});
    if (outcome.violation.find("has lost the acknowledged write") !=
        std::string::npos)
      return;
  }
  FAIL() << "not found";
}

class IdentityTest : public ::testing::Test {
 protected:
  void SetUp() override { StartAndWrite(); }

  void StartAndWrite() {
    for (Member* const host : hosts_) {
      if (host->up()) continue;
      ASSERT_TRUE(host->Start().ok());
    }
    site_.set_writing(true);
    site_.RunFor(seconds(5));
    site_.set_writing(false);
    site_.RunFor(seconds(3));
    ASSERT_TRUE(site_.IsWhole());
    ASSERT_EQ(site_.Finish().violation, "");
  }

  Member* Follower() { return hosts_[site_.Leader() == hosts_[0] ? 1 : 0]; }

  // Stops it, and leaves its directory as if etcd had run on it.
  static void ForgetIdentity(
      Member* host, std::string_view record = engine::meta::kChecksum) {
    host->Kill();
    const auto backend =
        engine::OpenBtreeBackend(host->env(), "data/member/snap/db",
                                 host->options().btree, Logger::Null())
            .value();
    engine::Batch batch;
    batch.Erase(engine::Table::kMeta, record);
    ASSERT_TRUE(backend->Write(batch).ok());
    ASSERT_TRUE(backend->Sync().ok());
  }

  static void Force(Member* host) {
    host->options().force_new_cluster = true;
    ASSERT_TRUE(host->Start().ok());
    host->options().force_new_cluster = false;
  }

  // A stopped host with another address, and the disk and flags of `original`.
  Member* CopyOf(Member* original) {
    Member* const copy = site_.staging()[0];
    copy->ReplaceDisk(*original->CopyDisk());
    copy->options().initial_cluster = original->options().initial_cluster;
    return copy;
  }

  Status AwaitStop(Member* host) {
    RETURN_IF_ERROR(host->Start());
    site_.RunUntil([&] { return !host->up(); }, seconds(20));
    return host->fatal();
  }

  Site site_{SimulationOptions()};
  const Site::Hosts hosts_ = site_.production();
};

TEST_F(IdentityTest, SurvivesRestartsAndIsEqualOnAllMembers) {
  const node::History before = hosts_[0]->node()->history();
  EXPECT_EQ(before.lineage.origin, node::Origin::kFounded);
  EXPECT_NE(before.checksum, 0U);
  for (Member* const host : hosts_) {
    host->LosePower(1);
    ASSERT_TRUE(host->Start().ok());
    EXPECT_EQ(host->node()->history(), before);
  }
  StartAndWrite();
  const node::History after = hosts_[0]->node()->history();
  EXPECT_EQ(after.lineage, before.lineage);
  EXPECT_EQ(after.EpochAt(before.applied), before.epochs.back().nonce);
  EXPECT_NE(after.EpochAt(after.applied), before.epochs.back().nonce);
}

TEST_F(IdentityTest, AnUpgradedFollowerLearnsItWithoutAnElection) {
  const node::History before = hosts_[0]->node()->history();
  Member* const follower = Follower();
  ForgetIdentity(follower);
  StartAndWrite();
  EXPECT_EQ(follower->node()->history().lineage, before.lineage);
  EXPECT_EQ(follower->node()->history().term, before.term);
}

TEST_F(IdentityTest, AMemberThatMissedAnAdoptionReturns) {
  hosts_[2]->Kill();
  for (Member* const host : {hosts_[0], hosts_[1]}) {
    ForgetIdentity(host);
    ASSERT_TRUE(host->Start().ok());
  }
  site_.RunFor(seconds(5));
  StartAndWrite();
  EXPECT_EQ(hosts_[2]->node()->history().lineage.origin,
            node::Origin::kAdopted);
}

TEST_F(IdentityTest, AMemberThatMissedManyTermsReturns) {
  hosts_[2]->Kill();
  for (size_t i = 0; i < node::kMaxEpochs + 2; ++i) {
    ASSERT_TRUE(
        site_.RunUntil([&] { return site_.Leader() != nullptr; }, seconds(30)));
    ASSERT_TRUE(site_.Leader()->Start().ok());
  }
  StartAndWrite();
  EXPECT_EQ(hosts_[2]->node()->history().epochs.size(), node::kMaxEpochs);
}

TEST_F(IdentityTest, AnOldDiskWithoutIdentityIsKnownByItsKeys) {
  ForgetIdentity(hosts_[2], engine::meta::kHistory);
  const auto old = hosts_[2]->CopyDisk();
  for (Member* const host : hosts_) host->Wipe();
  StartAndWrite();
  hosts_[2]->ReplaceDisk(*old);
  EXPECT_TRUE(node::IsForeignHistory(AwaitStop(hosts_[2])));
  EXPECT_EQ(site_.Finish().violation, "");
}

TEST_F(IdentityTest, TheCheckerFindsALossThatNoCommandAllowed) {
  for (Member* const host : hosts_) host->Wipe();
  StartAndWrite();
  site_.CheckWrites();
  EXPECT_NE(site_.Finish().violation.find("has lost"), std::string::npos);
}

TEST_F(IdentityTest, ACopyStops) {
  Member* const copy = site_.staging()[0];
  copy->ReplaceDisk(*hosts_[0]->CopyDisk());
  EXPECT_TRUE(node::IsForeignHistory(AwaitStop(copy)));
  EXPECT_TRUE(site_.IsWhole());
}

TEST_F(IdentityTest, AMajorityThatKeptItsLeaderNeverYields) {
  Force(hosts_[0]);
  site_.RunFor(seconds(10));
  hosts_[1]->Kill();
  ASSERT_TRUE(hosts_[2]->Start().ok());
  site_.RunFor(seconds(30));
  ASSERT_TRUE(hosts_[2]->up());
  for (Member* const side : {hosts_[0], hosts_[2]}) {
    EXPECT_THAT(side->node()->peer_report().two_clusters,
                HasSubstr("there are two clusters"));
  }
}

TEST_F(IdentityTest, ASecondForcingDoesNotCancelTheEvidence) {
  Force(hosts_[0]);
  site_.RunFor(seconds(10));
  hosts_[1]->Kill();
  hosts_[2]->Kill();
  Force(hosts_[0]);
  EXPECT_EQ(AwaitStop(hosts_[2]), Status::Ok());
}

TEST_F(IdentityTest, WritesCountIfACopyWasForcedBesideTheWholeCluster) {
  Member* const copy = CopyOf(hosts_[0]);
  Force(copy);
  copy->Kill();
  site_.RunFor(seconds(15));
  StartAndWrite();
  for (Member* const host : hosts_) host->Kill();
  hosts_[0]->ReplaceDisk(*copy->CopyDisk());
  ASSERT_TRUE(hosts_[0]->Start().ok());
  EXPECT_EQ(AwaitStop(hosts_[2]), Status::Ok());
}

// The parameter says whether a client writes to the majority.
class ReturningMajorityTest : public IdentityTest,
                              public ::testing::WithParamInterface<bool> {};

TEST_P(ReturningMajorityTest, YieldsUnlessItHasAcceptedAWrite) {
  site_.network().Isolate(hosts_[0]->url());
  site_.set_lent(hosts_[0]);
  site_.RunFor(seconds(5));
  ASSERT_TRUE(site_.cluster().Put(site_.Leader(), "before", "").ok());
  const Site::Hosts majority = {hosts_[1], hosts_[2]};
  for (Member* const host : majority) host->Kill();
  site_.RunFor(std::chrono::milliseconds(10));
  Force(hosts_[0]);
  site_.RunFor(seconds(1));
  for (Member* const host : majority) ASSERT_TRUE(host->Start().ok());
  site_.RunFor(seconds(10));
  ASSERT_NE(site_.Leader(), nullptr);
  if (GetParam()) {
    ASSERT_TRUE(site_.cluster().Put(site_.Leader(), "since", "").ok());
    for (Member* const host : majority) host->LosePower(1);
    for (Member* const host : majority) ASSERT_TRUE(host->Start().ok());
  }
  site_.network().Heal();
  site_.RunFor(seconds(20));
  for (Member* const host : majority) {
    EXPECT_EQ(host->up(), GetParam());
    EXPECT_EQ(node::IsSuperseded(host->fatal()), !GetParam());
  }
}

INSTANTIATE_TEST_SUITE_P(Both, ReturningMajorityTest, ::testing::Bool());

TEST_F(IdentityTest, AMemberBehindNatWorksAndIsReported) {
  site_.network().Hide(hosts_[2]->url());
  for (int start = 0; start < 2; ++start) {
    ASSERT_TRUE(hosts_[2]->Start().ok());
    site_.RunFor(seconds(10));
    EXPECT_TRUE(site_.cluster().Put(hosts_[2], "key", "").ok());
  }
  EXPECT_THAT(hosts_[0]->node()->peer_report().unreachable,
              ::testing::ElementsAre(HasSubstr(hosts_[2]->url())));
  Member* const copy = CopyOf(hosts_[2]);
  EXPECT_TRUE(node::IsForeignHistory(AwaitStop(copy)));
  EXPECT_TRUE(site_.cluster().Put(hosts_[2], "key", "").ok());
}

TEST_F(IdentityTest, AnOriginalWhoseCopyHasStoodInMustBeReplaced) {
  hosts_[2]->Kill();
  Member* const copy = CopyOf(hosts_[2]);
  ASSERT_TRUE(copy->Start().ok());
  site_.RunFor(seconds(10));
  ASSERT_TRUE(site_.cluster().Put(copy, "key", "").ok());
  site_.RunFor(seconds(1));
  copy->Kill();
  // The leader that the copy has answered would notice the loss by itself.
  Member* const successor = Follower();
  site_.Leader()->node()->MoveLeader((*successor)->member_id(),
                                     [](const Status&) {});
  site_.RunFor(seconds(1));
  EXPECT_THAT(AwaitStop(hosts_[2]).hint(),
              HasSubstr("has voted or acknowledged"));
}

TEST_F(IdentityTest, AStagingCloneIsRefusedWhileItsOriginalIsDown) {
  hosts_[2]->Kill();
  Member* const clone = CopyOf(hosts_[2]);
  Site::Configure(site_.staging());
  ASSERT_TRUE(clone->Start().ok());
  site_.RunFor(seconds(30));
  EXPECT_EQ(clone->node()->replication().leader, MemberId());
  EXPECT_EQ(clone->node()->peer_report().refusals.size(), 2U);
  StartAndWrite();
}

TEST_F(IdentityTest, ACallForARemovedMemberDoesNotConcernItsReplacement) {
  Member* const leader = site_.Leader();
  Member* const called = Follower();
  const MemberId caller = (*leader)->member_id();
  const MemberId self = (*called)->member_id();
  node::Greeting greeting =
      node::DecodeGreeting(
          site_.network().HandshakeAt(leader->url())->Greet(self))
          .value_or(node::Greeting());
  // As a new member sees a recovered cluster, until it has replayed the log.
  ++greeting.history.lineage.id;
  greeting.history.lineage.origin = node::Origin::kCloned;
  const auto call_for = [&](MemberId removed) {
    greeting.removed = removed;
    return site_.network()
        .HandshakeAt(called->url())
        ->Called(caller, node::EncodeGreeting(greeting))
        .code();
  };
  EXPECT_EQ(call_for(MemberId(self.value() + 1)), Code::kOk);
  EXPECT_EQ(call_for(self), Code::kFailedPrecondition);
}

// The parameter says whether the leader diverges, or a follower.
class DivergenceTest : public ::testing::TestWithParam<bool> {};

TEST_P(DivergenceTest, RaisesTheAlarmForThatMemberWithinSeconds) {
  ClusterOptions options;
  options.node.level = Level::V3_6();
  Cluster cluster(options);
  ASSERT_TRUE(cluster.StartAll().ok());
  Member* const leader = cluster.WaitForLeader();
  ASSERT_TRUE(cluster.Put(leader, "key", "1").ok());
  cluster.RunFor(seconds(10));
  EXPECT_TRUE(leader->node()->alarms().empty());
  Member* const wrong =
      GetParam() ? leader
                 : &cluster.member(leader == &cluster.member(0) ? 1 : 0);
  // As if the next entry had another effect there.
  ASSERT_TRUE(wrong->node()->store()->Put({.key = "key", .value = "2"}).ok());
  ASSERT_TRUE(cluster.Put(leader, "next", "1").ok());
  cluster.RunFor(seconds(3));
  const std::vector<node::AlarmRecord> alarms = {
      {wrong->id(), etcdserverpb::CORRUPT}};
  EXPECT_EQ(leader->node()->alarms(), alarms);
}

INSTANTIATE_TEST_SUITE_P(Both, DivergenceTest, ::testing::Bool());

TEST(HistoryFormatTest, AMarkIsARequestToListAlarms) {
  const std::string mark = node::EncodeMark(
      {.lineage = {.id = 5, .origin = node::Origin::kFounded}, .nonce = 9});
  EXPECT_EQ(ToHex(mark), "a206005200c2b2040b0805000100000000000109");
  etcdserverpb::InternalRaftRequest request;
  ASSERT_TRUE(request.ParseFromString(mark));
  EXPECT_TRUE(request.has_header() && request.has_alarm());
  EXPECT_EQ(request.alarm().action(), etcdserverpb::AlarmRequest::GET);
  EXPECT_FALSE(node::IsMark(request.SerializeAsString()));
}

TEST(HistoryFormatTest, MarksAndGreetingsOfRelease1Decode) {
  using std::string_view_literals::operator""sv;
  const auto mark = node::DecodeMark(
      "\xa2\x06\x00\x52\x00\xc2\xb2\x04\x0a\x07\x05\x00\x01\x00\x00\x00\x00"
      "\x01\x09"sv);
  ASSERT_TRUE(mark.has_value());
  EXPECT_EQ(mark->lineage,
            (node::Lineage{.id = 5, .origin = node::Origin::kFounded}));
  EXPECT_EQ(mark->nonce, 9U);
  EXPECT_EQ(node::DecodeGreeting(
                "\x05\x03\x00\x00\x01\x00\x07\x05\x00\x00\x00\x00\x00\x00"
                "\x05\x00\x00\x00\x00\x00"sv),
            (node::Greeting{.process = 3,
                            .has_leader = true,
                            .history = {.lineage = {.id = 5}}}));
}

TEST(HistoryFormatTest, TheAgeOfAForcingDoesNotDependOnTheReceiversClock) {
  node::Greeting greeting{.wall_millis = 7000};
  EXPECT_EQ(node::AgeOfForcing(greeting), Duration::zero());
  greeting.history.lineage.forced_millis = 2000;
  EXPECT_EQ(node::AgeOfForcing(greeting), seconds(5));
}

TEST(HistoryFormatTest, ADamagedQuorumRecordIsInvalid) {
  const node::QuorumRecord record{
      .member = MemberId(7), .saved = 900, .wrote = 800, .spans = {{1, 500}}};
  const std::string bytes = node::EncodeQuorumRecord(record);
  EXPECT_EQ(node::DecodeQuorumRecord(bytes), record);
  for (size_t i = 0; i < bytes.size(); ++i) {
    std::string damaged = bytes;
    damaged[i] ^= 1;
    EXPECT_FALSE(node::DecodeQuorumRecord(damaged).has_value()) << i;
  }
}

TEST(HistoryFormatTest, ATruncatedGreetingIsInvalid) {
  const node::Greeting greeting{
      .process = 300,
      .has_leader = true,
      .history = {.lineage = {.id = 5},
                  .epochs = {{Term(2), LogIndex(4), 9, 7}},
                  .applied = LogIndex(6)}};
  std::string bytes = node::EncodeGreeting(greeting);
  EXPECT_EQ(node::DecodeGreeting(bytes), greeting);
  while (!bytes.empty()) {
    bytes.pop_back();
    EXPECT_FALSE(node::DecodeGreeting(bytes).has_value());
  }
}

}  // namespace
}  // namespace strata::sim
