// Kept history on whole members: its floors, its space, and their agreement.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "base/random.h"
#include "engine/history/read/past_range.h"
#include "engine/history/read/past_reader.h"
#include "node/keeper.h"
#include "node/quota_room.h"
#include "node/testing/requests.h"
#include "tests/correctness/sim/cluster.h"

namespace strata::sim {
namespace {

class KeepBed {
 public:
  explicit KeepBed(size_t members, uint64_t seed = 1, int64_t quota = 0)
      : random(seed), cluster(Options(members, seed, quota)) {
    CHECK_OK(cluster.StartAll());
    Rest();
  }

  Member* leader() { return cluster.WaitForLeader(); }
  void Rest(int seconds = 4) { cluster.RunFor(std::chrono::seconds(seconds)); }
  Status Keep(const KeepRule& rule) {
    return cluster.Wait(
        [&](const auto& done) { leader()->node()->keeper()->Set(rule, done); });
  }
  Status Purge(const std::string& key) {
    return cluster.Wait([&](const auto& done) {
      leader()->node()->keeper()->Purge(
          {key}, [done](const auto& result) { done(result.status()); });
    });
  }
  // As a log entry that `stale` has ignored, because it ran etcd.
  void ChangeWithout(const Member* stale,
                     const engine::keep::KeepChange& change) {
    for (size_t i = 0; i < cluster.size(); ++i) {
      Member& member = cluster.member(i);
      engine::Store* const store = member->store();
      if (&member != stale) {
        CHECK_OK(store->ChangeKept(change, store->revision(), nullptr));
      } else if (change.kind == engine::keep::KeepChange::Kind::kPurge) {
        CHECK_OK(store->Compact(store->revision(), nullptr));
      }
      store->EndEntry(store->applied(), member->replication().term);
      member->keeper()->Notice();
    }
  }
  static std::string RulesOf(Member* member) {
    std::string text;
    for (const KeptPrefix& kept :
         engine::KeptState(*member->node()->store()->Pin()->keyspace())
             .ListRules())
      text += kept.rule.prefix + (kept.lost ? "(gap) " : " ");
    return text;
  }
  // The values do not compress.
  Status Write(const std::string& key, int count, size_t bytes) {
    for (int i = 0; i < count; ++i) {
      std::string value;
      while (value.size() < bytes) AppendBig64(&value, random.Next());
      RETURN_IF_ERROR(cluster.Put(leader(), key, value).status());
    }
    return Status::Ok();
  }
  void Compact() {
    const int64_t now = leader()->node()->store()->revision().value();
    CHECK_OK(cluster.Propose(leader(), requests::Compact(now)));
  }
  KeptPrefix FirstRule() {
    return engine::KeptState(*leader()->node()->store()->Pin()->keyspace())
        .ListRules()
        .at(0);
  }
  // A line for each change, and for each gap.
  static std::string PastOf(Member* member, const std::string& key) {
    const engine::Store& store = *member->node()->store();
    std::string text;
    CHECK_OK(engine::ReadKeyHistory(
        store, key, {}, SIZE_MAX, [&](const engine::PastChange& change) {
          text += std::to_string(change.stamp.micros) + " " +
                  ToHex(change.kv.value.substr(0, 4)) + "\n";
          return true;
        }));
    const auto gaps = engine::PastReader(*store.Pin())
                          .Gaps(KeyBounds::OfKey(key), {}, 1)
                          .value();
    return gaps.empty() ? text : text + gaps[0].ToString() + "\n";
  }
  int64_t Lines(const std::string& key) {
    return std::ranges::count(PastOf(leader(), key), '\n');
  }

  Random random;
  Cluster cluster;

 private:
  static ClusterOptions Options(size_t members, uint64_t seed, int64_t quota) {
    ClusterOptions options = {.members = members, .seed = seed};
    options.node.wal_segment_bytes = 1 << 20;
    options.node.max_request_bytes = 24 << 10;
    options.node.snapshot_count = 20;
    options.node.snapshot_catch_up_entries = 2;
    options.node.quota_backend_bytes = quota;
    return options;
  }
};

TEST(KeepSimTest, IsRefusedWhileAMemberIsEtcd) {
  KeepBed bed(3);
  const MemberId etcd = bed.cluster.Follower()->id();
  bed.cluster.network().PassForEtcd(etcd, true);
  EXPECT_EQ(bed.Keep({"a", Duration::max()}).reason(),
            Reason::kKeepUnsupported);
  EXPECT_EQ(bed.Purge("a").reason(), Reason::kKeepUnsupported);
  bed.cluster.network().PassForEtcd(etcd, false);
  EXPECT_EQ(bed.Purge("a"), Status::Ok());
}

using ChangeKind = engine::keep::KeepChange::Kind;

TEST(KeepSimTest, AMemberThatHasMissedChangesAdoptsThemEvenIfItLeads) {
  for (uint64_t seed = 0; seed < 4; ++seed) {
    KeepBed bed(3, seed + 1);
    Member* const stale = seed % 2 == 0 ? bed.leader() : bed.cluster.Follower();
    Member* const other = seed % 2 == 0 ? bed.cluster.Follower() : bed.leader();
    if (seed >= 2) CHECK_OK(bed.Keep({"old", Duration::max()}));
    bed.cluster.network().PassForEtcd(stale->id(), true);
    bed.Rest();
    if (seed >= 2) bed.ChangeWithout(stale, {ChangeKind::kRemove, {"old"}});
    bed.ChangeWithout(stale,
                      {ChangeKind::kSet, {"a", std::chrono::minutes(1)}});
    CHECK_OK(bed.Write("a", 3, 8));
    bed.Compact();
    bed.Rest();
    bed.cluster.network().PassForEtcd(stale->id(), false);
    bed.Rest();
    EXPECT_EQ(KeepBed::RulesOf(stale), "a(gap) ");
    EXPECT_EQ(KeepBed::RulesOf(other), "a ");
    const LogIndex agreed = other->node()->store()->applied();
    bed.Rest(20);
    EXPECT_EQ(other->node()->store()->applied(), agreed);
    bed.Rest(60);  // the others' history still ages
    EXPECT_EQ(std::ranges::count(KeepBed::PastOf(other, "a"), '\n'), 2);
  }
}

TEST(KeepSimTest, AMemberThatHasMissedAPurgeForgetsItsKey) {
  KeepBed bed(3);
  CHECK_OK(bed.Keep({"a", Duration::max()}));
  CHECK_OK(bed.Write("a", 5, 8));
  bed.Rest();
  bed.ChangeWithout(bed.leader(), {.kind = ChangeKind::kPurge,
                                   .purged = KeyBounds::OfKey("a")});
  EXPECT_EQ(bed.Lines("a"), 5);
  bed.Rest();
  EXPECT_EQ(bed.Lines("a"), 2);
  EXPECT_EQ(KeepBed::RulesOf(bed.leader()), "a(gap) ");
}

TEST(KeepSimTest, OnlyAMajorityTakesARuleAway) {
  KeepBed bed(2);
  CHECK_OK(bed.Keep({"a", Duration::max()}));
  bed.Rest();
  bed.ChangeWithout(bed.cluster.Follower(), {ChangeKind::kRemove, {"a"}});
  bed.Rest(20);
  EXPECT_EQ(KeepBed::RulesOf(bed.leader()), "");
  EXPECT_EQ(KeepBed::RulesOf(bed.cluster.Follower()), "a ");
}

TEST(KeepSimTest, AStaleMajorityDoesNotOverruleTheOnlyCopy) {
  KeepBed bed(3);
  CHECK_OK(bed.Keep({"a", Duration::max()}));
  bed.Rest();
  Member& right = *bed.cluster.Follower();
  engine::Store* const store = right->store();
  CHECK_OK(store->ChangeKept({ChangeKind::kSet, {"b", Duration::max()}}, {},
                             nullptr));
  store->EndEntry(store->applied(), right->replication().term);
  bed.Rest(20);
  EXPECT_EQ(KeepBed::RulesOf(&right), "a b ");
}

TEST(KeepSimTest, APurgeNeverTakesMoreOfTheQuota) {
  KeepBed bed(1);
  for (const char* key : {"a", "b", "c"}) CHECK_OK(bed.Write(key, 100, 20'000));
  bed.Rest();
  const engine::Store& store = *bed.leader()->node()->store();
  const uint64_t before = node::QuotaRoom::Used(store);
  uint64_t most = 0;
  bed.leader()->node()->keeper()->Purge({"a"}, [](const auto&) {});
  bed.cluster.RunUntil(
      [&] {
        most = std::max(most, node::QuotaRoom::Used(store));
        return false;
      },
      std::chrono::seconds(20));
  EXPECT_LE(most, before + before / 200);
  // The other keys' history counts until a user compacts it.
  EXPECT_NEAR(node::QuotaRoom::Used(store), before * 2 / 3.0, before / 10.0);
}

TEST(KeepSimTest, APurgeWorksWhileNoSpaceIsRaised) {
  KeepBed bed(3, 1, /*quota=*/1 << 20);
  EXPECT_EQ(bed.Write("a", 100, 20'000).reason(), Reason::kNoSpace);
  etcdserverpb::InternalRaftRequest remove;
  remove.mutable_delete_range()->set_key("a");
  CHECK_OK(bed.cluster.Propose(bed.leader(), remove));
  EXPECT_EQ(bed.Purge("a"), Status::Ok());
  EXPECT_EQ(bed.Lines("a"), 0);
}

TEST(KeepSimTest, AVersionsAgeCountsFromItsEnd) {
  KeepBed bed(1);
  CHECK_OK(bed.Keep({"a", std::chrono::seconds(100)}));
  CHECK_OK(bed.Write("a", 3, 8));
  bed.Rest(90);
  CHECK_OK(bed.Write("a", 1, 8));
  bed.Compact();
  for (const uint64_t versions : {3, 1, 0}) {
    bed.Rest();
    EXPECT_EQ(bed.FirstRule().versions, versions);
    bed.Rest(80);
  }
  EXPECT_FALSE(bed.FirstRule().cut_short);
  EXPECT_EQ(bed.FirstRule().bytes, 0U);
}

TEST(KeepSimTest, TheOldestGoesAtTheBudgetAndNothingCountsForTheQuota) {
  KeepBed bed(1, 1, /*quota=*/1 << 20);
  CHECK_OK(bed.Keep({"a", Duration::max(), 3 << 20}));
  for (int round = 0; round < 25; ++round) {
    ASSERT_EQ(bed.Write("a", 40, 5000), Status::Ok()) << round;
    bed.Compact();
    bed.Rest();
    ASSERT_LE(bed.FirstRule().bytes, 3U << 20);
  }
  EXPECT_GT(bed.FirstRule().bytes, 5U << 19);
  EXPECT_TRUE(bed.FirstRule().cut_short);
  EXPECT_EQ(bed.Write("a", 200, 5000).reason(), Reason::kNoSpace);
}

TEST(KeepSimTest, ABudgetDiscardsLittleMoreThanItsExcess) {
  KeepBed bed(1);
  CHECK_OK(bed.Keep({"a", Duration::max(), 1'000'000}));
  CHECK_OK(bed.Write("a/document", 49, 20'000));
  CHECK_OK(bed.Write("a/flag", 1000, 64));
  bed.Compact();
  bed.Rest();
  EXPECT_TRUE(bed.FirstRule().cut_short);
  EXPECT_GT(bed.FirstRule().bytes, 850'000U);
}

TEST(KeepSimTest, ABudgetTakesFirstFromTheKeyOrFolderThatFillsIt) {
  for (const int noisy_keys : {1, 10}) {
    KeepBed bed(3);
    CHECK_OK(bed.Keep({"a/", Duration::max(), 500'000}));
    const std::string quiet = noisy_keys == 1 ? "a/noisy/00" : "a/quiet";
    CHECK_OK(bed.Write(quiet, 3, 100));
    for (int i = 0; i < 60; ++i) {
      CHECK_OK(
          bed.Write("a/noisy/" + std::to_string(i % noisy_keys), 1, 20'000));
      if (i % 10 != 9) continue;
      bed.Compact();
      bed.Rest();
    }
    EXPECT_EQ(bed.Lines(quiet), 3);
    const KeptPrefix kept = bed.FirstRule();
    EXPECT_TRUE(kept.cut_short && kept.oldest_revision > Revision(20));
    EXPECT_TRUE(kept.bytes > 400'000U && kept.bytes <= 500'000U) << kept.bytes;
    EXPECT_EQ(KeepBed::PastOf(bed.cluster.Follower(), "a/noisy/0"),
              KeepBed::PastOf(bed.leader(), "a/noisy/0"));
  }
}

TEST(KeepSimTest, AnotherProgramDoesNotGetTheSpaceOfAllHistory) {
  KeepBed bed(1);
  FakeEnv* const env = bed.leader()->env();
  env->SetCapacity(8 << 20);
  CHECK_OK(bed.Keep({"a", Duration::max()}));
  for (int round = 0; round < 20; ++round) {
    CHECK_OK(bed.Write("a", 40, 5000));
    bed.Compact();
    bed.Rest(2);
  }
  const auto log = env->Open("runaway", OpenMode::kCreate).value();
  for (int second = 0; second < 120; ++second) {
    while (log->WriteAt(log->Size().value(), std::string(4096, 'x')).ok()) {
    }
    bed.Write("b", 1, 8).IgnoreError();
    bed.Rest(1);
  }
  EXPECT_TRUE(bed.FirstRule().cut_short);
  EXPECT_GT(bed.FirstRule().bytes, 2'800'000U);
}

TEST(KeepSimTest, AFullDiskHidesOnlyTheVersionsThatItHasLost) {
  KeepBed bed(1);
  bed.leader()->env()->SetCapacity(6 << 20);
  CHECK_OK(bed.Keep({"a/", Duration::max()}));
  CHECK_OK(bed.Write("a/quiet", 2, 8));
  CHECK_OK(bed.Write("a/busy", 3, 8));  // the last is revision 6
  bed.Compact();
  bed.Rest();
  CHECK_OK(bed.Write("a/new", 2, 8));
  const Timestamp during = engine::TimestampOf(
      bed.leader()->node()->store()->Pin()->keyspace()->clock->WallNow());
  bed.Rest();
  ASSERT_EQ(bed.Write("a/busy", 1000, 20'000).reason(), Reason::kDiskFull);
  bed.Compact();
  bed.Rest(60);
  ASSERT_TRUE(bed.FirstRule().lost);
  const engine::Store& store = *bed.leader()->node()->store();
  const auto read = [&](const KeyRange& range, Revision at) {
    const auto found =
        engine::ReadPastRange(*store.Pin(), {.range = range, .revision = at});
    return found.status().reason() == Reason::kCompacted ? -1
                                                         : found.value().count;
  };
  const auto gaps = [&](int64_t at, int64_t until) {
    std::string keys;
    for (const HistoryGap& gap :
         engine::PastReader(*store.Pin())
             .Gaps(KeyBounds::OfPrefix("a/"), Revision(at), 9, Revision(until))
             .value())
      keys += gap.begin + " ";
    return keys;
  };
  EXPECT_EQ(read({"a/", "a0"}, Revision(5)), 2);
  EXPECT_EQ(read({"a/", "a0"}, Revision(6)), -1);
  EXPECT_EQ(read({"a/p", "a0"}, Revision(20)), 1);
  EXPECT_FALSE(engine::RevisionAt(*store.Pin()->keyspace(), during).ok());
  EXPECT_EQ(gaps(5, 5), "");
  EXPECT_EQ(gaps(5, 6), "a/busy ");
  EXPECT_EQ(gaps(0, 0), "a/busy a/new ");
  for (const bool reverse : {false, true}) {
    for (const int64_t until : {5, 6, 30}) {
      engine::PastChanges changes({"a/", "a0"}, {},
                                  {Revision(1), Revision(until), reverse});
      EXPECT_EQ(changes.ReadSome(store, [](auto&) { return true; }).ok(),
                until == 5);
    }
  }
  // The gap may name the key only while the key exists.
  CHECK_OK(bed.Purge("a/busy"));
  bed.Rest();
  EXPECT_EQ(gaps(0, 0), "a/busy a/new ");
  CHECK_OK(bed.cluster.Propose(bed.leader(), requests::Delete("a/busy")));
  CHECK_OK(bed.Purge("a/busy"));
  bed.Rest();
  EXPECT_EQ(gaps(0, 0), "a/new ");
}

TEST(KeepSimTest, TheOldestGoesBeforeAFullDiskRefusesAWrite) {
  for (const uint64_t seed : {1, 4, 5}) {
    const size_t members = seed == 1 ? 1 : 3;
    KeepBed bed(members, seed);
    for (size_t i = 0; i < members; ++i)
      bed.cluster.member(i).env()->SetCapacity(6 << 20);
    CHECK_OK(bed.Keep({"a", Duration::max()}));
    for (int round = 0; round < 150; ++round) {
      ASSERT_EQ(bed.Write("a", 10, 5000), Status::Ok())
          << "round " << round << ", seed " << seed;
      bed.Compact();
      bed.Rest(2);
      ASSERT_TRUE(round < 70 || bed.FirstRule().bytes > 3U << 20) << round;
    }
    const KeptPrefix kept = bed.FirstRule();
    EXPECT_TRUE(kept.cut_short && !kept.lost);
  }
}

TEST(KeepSimTest, OnAFullDiskAPurgeRefusesAndACompactionGoesOn) {
  KeepBed bed(1);
  bed.leader()->env()->SetCapacity(6 << 20);
  CHECK_OK(bed.Keep({"a", Duration::max()}));
  CHECK_OK(bed.Write("a", 1, 8));
  bed.Rest();
  ASSERT_EQ(bed.Write("a", 1000, 20'000).reason(), Reason::kDiskFull);
  EXPECT_EQ(bed.Purge("b").reason(), Reason::kDiskFull);
  EXPECT_LT(bed.leader()->node()->store()->compact_revision(), Revision(1));
  bed.Compact();
  bed.Rest(60);
  EXPECT_EQ(bed.Write("a", 10, 20'000), Status::Ok());
  EXPECT_TRUE(bed.FirstRule().lost);
}

}  // namespace
}  // namespace strata::sim
