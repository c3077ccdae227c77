#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "engine/backends/btree_backend.h"
#include "engine/meta.h"
#include "server/history/greeting.h"
#include "server/state/removed.h"
#include "tests/plants/planted.h"
#include "tests/sim/operator.h"
#include "tests/sim/site.h"

namespace strata::sim {
namespace {

using std::chrono::seconds;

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
        << "again: bazel run //tests/sim -- --operator=1 --seed=" << seed
        << " --members=" << members << " --auto-rejoin=" << auto_rejoin;
  }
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

  Status AwaitStop(Member* host) {
    RETURN_IF_ERROR(host->Start());
    site_.RunUntil([&] { return !host->up(); }, seconds(20));
    return host->fatal();
  }

  Site site_{SimulationOptions()};
  const Site::Hosts hosts_ = site_.production();
};

TEST_F(IdentityTest, SurvivesRestartsAndIsEqualOnAllMembers) {
  const server::History before = hosts_[0]->node()->history();
  EXPECT_EQ(before.lineage.origin, server::Origin::kFounded);
  EXPECT_NE(before.checksum, 0U);
  for (Member* const host : hosts_) {
    host->LosePower(1);
    ASSERT_TRUE(host->Start().ok());
    EXPECT_EQ(host->node()->history(), before);
  }
  StartAndWrite();
  const server::History after = hosts_[0]->node()->history();
  EXPECT_EQ(after.lineage, before.lineage);
  EXPECT_EQ(after.EpochAt(before.applied), before.epochs.back().nonce);
  EXPECT_NE(after.EpochAt(after.applied), before.epochs.back().nonce);
}

TEST_F(IdentityTest, AnUpgradedFollowerLearnsItWithoutAnElection) {
  const server::History before = hosts_[0]->node()->history();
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
            server::Origin::kAdopted);
}

TEST_F(IdentityTest, AMemberThatMissedManyTermsReturns) {
  hosts_[2]->Kill();
  for (size_t i = 0; i < server::kMaxEpochs + 2; ++i) {
    ASSERT_TRUE(
        site_.RunUntil([&] { return site_.Leader() != nullptr; }, seconds(30)));
    ASSERT_TRUE(site_.Leader()->Start().ok());
  }
  StartAndWrite();
  EXPECT_EQ(hosts_[2]->node()->history().epochs.size(), server::kMaxEpochs);
}

TEST_F(IdentityTest, AnOldDiskWithoutIdentityIsKnownByItsKeys) {
  ForgetIdentity(hosts_[2], engine::meta::kHistory);
  const auto old = hosts_[2]->CopyDisk();
  for (Member* const host : hosts_) host->Wipe();
  StartAndWrite();
  hosts_[2]->ReplaceDisk(*old);
  EXPECT_TRUE(server::IsForeignHistory(AwaitStop(hosts_[2])));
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
  EXPECT_TRUE(server::IsForeignHistory(AwaitStop(copy)));
  EXPECT_TRUE(site_.IsWhole());
}

TEST_F(IdentityTest, ForcingSupersedesOnlyMembersWithoutALeader) {
  Member* const forced = Follower();
  forced->options().force_new_cluster = true;
  ASSERT_TRUE(forced->Start().ok());
  site_.RunFor(seconds(20));
  for (Member* const host : hosts_) ASSERT_TRUE(host->up());
  EXPECT_TRUE(site_.cluster().Put(hosts_[2], "key", "").ok());
  hosts_[forced == hosts_[0] ? 1 : 0]->Kill();
  EXPECT_TRUE(server::IsSuperseded(AwaitStop(hosts_[2])));
}

TEST_F(IdentityTest, ACallForARemovedMemberDoesNotConcernItsReplacement) {
  Member* const leader = site_.Leader();
  Member* const called = Follower();
  const MemberId caller = (*leader)->member_id();
  const MemberId self = (*called)->member_id();
  server::Greeting greeting =
      server::DecodeGreeting(
          site_.network().HandshakeAt(leader->url())->Greet(self))
          .value_or(server::Greeting());
  // As a new member sees a recovered cluster, until it has replayed the log.
  ++greeting.history.lineage.id;
  greeting.history.lineage.origin = server::Origin::kCloned;
  const auto call_for = [&](MemberId removed) {
    greeting.removed = removed;
    return site_.network()
        .HandshakeAt(called->url())
        ->Called(caller, server::EncodeGreeting(greeting))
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
  const std::vector<server::AlarmRecord> alarms = {
      {wrong->id(), etcdserverpb::CORRUPT}};
  EXPECT_EQ(leader->node()->alarms(), alarms);
}

INSTANTIATE_TEST_SUITE_P(Both, DivergenceTest, ::testing::Bool());

TEST(HistoryFormatTest, AMarkIsARequestToListAlarms) {
  const std::string mark = server::EncodeMark(
      {.lineage = {.id = 5, .origin = server::Origin::kFounded}, .nonce = 9});
  EXPECT_EQ(ToHex(mark), "a206005200c2b2040a07050001000000000109");
  etcdserverpb::InternalRaftRequest request;
  ASSERT_TRUE(request.ParseFromString(mark));
  EXPECT_TRUE(request.has_header() && request.has_alarm());
  EXPECT_EQ(request.alarm().action(), etcdserverpb::AlarmRequest::GET);
  EXPECT_FALSE(server::IsMark(request.SerializeAsString()));
}

TEST(HistoryFormatTest, ATruncatedGreetingIsInvalid) {
  const server::Greeting greeting{
      .process = 300,
      .has_leader = true,
      .history = {.lineage = {.id = 5},
                  .epochs = {{Term(2), LogIndex(4), 9, 7}},
                  .applied = LogIndex(6)}};
  std::string bytes = server::EncodeGreeting(greeting);
  EXPECT_EQ(server::DecodeGreeting(bytes), greeting);
  while (!bytes.empty()) {
    bytes.pop_back();
    EXPECT_FALSE(server::DecodeGreeting(bytes).has_value());
  }
}

}  // namespace
}  // namespace strata::sim
