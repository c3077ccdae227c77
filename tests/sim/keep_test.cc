// Kept history on whole members: its floors, its space, and their agreement.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "base/random.h"
#include "engine/store/past_reader.h"
#include "server/node/keeper.h"
#include "server/testing/requests.h"
#include "tests/sim/cluster.h"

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
      leader()->node()->keeper()->Purge({key}, done);
    });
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
                          .Gaps(engine::keep::KeySpan::OfKey(key), {}, 1)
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

TEST(KeepSimTest, MembersAgreeAfterPowerLossesAndSnapshots) {
  const std::string keys[] = {"aged", "bounded", "forever", "none"};
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    KeepBed bed(3, seed);
    CHECK_OK(bed.Keep({"a", std::chrono::seconds(20)}));
    CHECK_OK(bed.Keep({"b", Duration::max(), 4000}));
    CHECK_OK(bed.Keep({"f", Duration::max()}));
    for (int round = 1; round <= 8; ++round) {
      bed.cluster.member(bed.random.Below(3)).LosePower(bed.random.Next());
      bed.Rest();
      for (const std::string& key : keys)
        CHECK_OK(bed.Write(key, round % 2 == 0 ? 9 : 1, 200));
      if (bed.random.OneIn(2)) CHECK_OK(bed.Purge(keys[bed.random.Below(2)]));
      if (round % 3 != 0) bed.Compact();
      CHECK_OK(bed.cluster.StartAll());
      bed.Rest();
      ASSERT_TRUE(bed.cluster.RunUntil(
          [&] {
            const auto applied = [&](size_t i) {
              return bed.cluster.member(i)->store()->applied();
            };
            return applied(0) == applied(1) && applied(1) == applied(2);
          },
          std::chrono::minutes(1)));
      for (const std::string& key : keys) {
        for (const size_t other : {1, 2}) {
          ASSERT_EQ(KeepBed::PastOf(&bed.cluster.member(other), key),
                    KeepBed::PastOf(&bed.cluster.member(0), key))
              << "seed " << seed;
        }
      }
    }
    EXPECT_EQ(bed.Lines("forever"), 40);
  }
}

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

TEST(KeepSimTest, TheOldestGoesBeforeAFullDiskRefusesAWrite) {
  for (const size_t members : {1, 3}) {
    KeepBed bed(members);
    for (size_t i = 0; i < members; ++i)
      bed.cluster.member(i).env()->SetCapacity(6 << 20);
    CHECK_OK(bed.Keep({"a", Duration::max()}));
    for (int round = 0; round < 150; ++round) {
      ASSERT_EQ(bed.Write("a", 10, 5000), Status::Ok())
          << round << " with " << members;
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
