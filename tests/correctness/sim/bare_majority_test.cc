// Tests a cluster in which a write is stored on a bare majority, and one member
// of that majority then loses data. SEED and SEEDS in the environment choose
// other runs than CI's.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "node/cluster/rejoin/rejoin.h"
#include "raft/log.h"
#include "tests/correctness/sim/cluster.h"
#include "tests/correctness/sim/stopped_disk.h"

namespace strata::sim {
namespace {

using std::chrono::seconds;

// Three members, of which the victim and the holder form the bare majority.
class BareMajority {
 public:
  // Members compare their histories only on a network with `handshakes`.
  explicit BareMajority(uint64_t seed, bool handshakes = false)
      : random_(seed),
        cluster_(Options(seed, &random_)),
        urls_(&cluster_.world(), seed, [](auto*, auto*, const auto&) {}) {
    for (size_t i = 0; handshakes && i < cluster_.size(); ++i) {
      cluster_.member(i).UseUrls(&urls_);
    }
    CHECK_OK(cluster_.StartAll());
    CHECK(cluster_.WaitForLeader() != nullptr);
    const size_t first = random_.Below(3);
    victim_ = &cluster_.member(first);
    holder_ = &cluster_.member((first + 1) % 3);
    lagging_ = &cluster_.member((first + 2) % 3);
    cluster_.RunFor(seconds(2));
  }

  ~BareMajority() {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.member(i).Kill();
  }

  // Returns the first violation, or "".
  std::string DamageOneFileOfTheVictim() {
    Write(random_.Between(1, 60));
    if (random_.OneIn(2)) {
      lagging_->Kill();
    } else {
      cluster_.network().Cut(cluster_.AllWays(*lagging_));
    }
    cluster_.RunFor(seconds(5));
    Write(random_.Between(1, 60));
    // An idle member has flushed its database, and logged its commit index.
    if (random_.OneIn(2)) cluster_.RunFor(seconds(1));
    victim_->Kill();
    holder_->Kill();
    const FileFault fault =
        DamageOneFile(victim_->env(), "data", images_, &random_);
    const bool refuses = !victim_->Start().ok();
    RunWithoutTheHolder();
    if (refuses) {
      ++refusals;
      CHECK_OK(UndoFileFault(victim_->env(), fault));
    }
    if (const Status started = cluster_.StartAll(); !started.ok()) {
      return fault.description + "; then no start: " + started.ToString();
    }
    const std::string wrong = CheckAll(/*may_lose_victim=*/!refuses);
    return wrong.empty() ? "" : fault.description + "; then " + wrong;
  }

  // Replaces the victim's whole disk with an older copy, which no member can
  // detect. Returns the holder, after it has met the others' leader.
  Member* RollTheVictimBack() {
    const auto copy = victim_->CopyDisk();
    lagging_->Kill();
    cluster_.RunFor(seconds(5));
    Write(10);
    cluster_.RunFor(seconds(1));
    holder_->Kill();
    victim_->ReplaceDisk(*copy);
    CHECK_OK(victim_->Start());
    RunWithoutTheHolder();
    CHECK_OK(holder_->Start());
    cluster_.RunFor(seconds(20));
    return holder_;
  }

  Cluster& cluster() { return cluster_; }

  uint64_t refusals = 0;

 private:
  static ClusterOptions Options(uint64_t seed, Random* random) {
    ClusterOptions options{.seed = seed};
    options.node.snapshot_count = random->Between(20, 200);
    options.node.snapshot_catch_up_entries = 5;
    options.node.max_wals = 2;
    options.node.pre_vote = !random->OneIn(4);
    return options;
  }

  void Write(uint64_t puts) {
    for (uint64_t i = 0; i < puts; ++i) {
      if (i % 16 == 0) {
        images_.push_back(TakeImage(victim_->env(), "data").value());
      }
      CHECK_OK(Put(holder_, ValueLikeALog(images_.back(), &random_)));
    }
  }

  Status Put(Member* through, const std::string& value) {
    const std::string key = "key" + std::to_string(++last_key_);
    RETURN_IF_ERROR(cluster_.Put(through, key, value).status());
    acknowledged_[key] = value;
    return Status::Ok();
  }

  // Lasts longer than a member with a torn end withholds its vote.
  void RunWithoutTheHolder() {
    cluster_.network().Heal();
    if (!lagging_->up()) CHECK_OK(lagging_->Start());
    cluster_.RunUntil([this] { return cluster_.Leader() != nullptr; },
                      seconds(40));
    // The put fails if the leader has stopped since.
    if (cluster_.Leader() != nullptr) Put(lagging_, "later").IgnoreError();
  }

  // A victim that finds the damage only after its start has to be replaced, so
  // the other two members must do without it.
  std::string CheckAll(bool may_lose_victim) {
    cluster_.RunFor(seconds(10));
    const auto has_found_damage = [this] {
      return IsDamage(victim_->fatal()) || victim_->ReportsDamage();
    };
    if (std::string wrong = Check(victim_); !wrong.empty()) {
      if (!may_lose_victim || !has_found_damage()) return wrong;
      victim_->Kill();
      cluster_.RunFor(seconds(10));
    }
    for (Member* const member : {holder_, lagging_}) {
      if (std::string wrong = Check(member); !wrong.empty()) return wrong;
      if (member->ReportsDamage()) return "a healthy member raises an alarm";
    }
    return "";
  }

  std::string Check(Member* member) {
    const std::string& name = member->options().name;
    if (!member->fatal().ok()) {
      return name + " stops: " + member->fatal().ToString();
    }
    const Status read = cluster_.Wait([&](std::function<void(Status)> done) {
      member->node()->ReadIndex(std::move(done));
    });
    if (!read.ok()) return name + " serves no read: " + read.ToString();
    for (const auto& [key, value] : acknowledged_) {
      const auto found = (*member)->store()->Range({.range = {key, {}}});
      if (!found.ok()) return name + " fails: " + found.status().ToString();
      if (ReadHere(member, key) != value) {
        return name + " has lost the acknowledged " + key;
      }
    }
    const auto hash = (*member)->store()->HashKv(Revision(0));
    if (!hash.ok()) return name + " fails: " + hash.status().ToString();
    if (hash_.value_or(hash->hash) != hash->hash) return name + " diverges";
    hash_ = hash->hash;
    return "";
  }

  Random random_;
  Cluster cluster_;
  UrlNetwork urls_;
  Member* victim_;
  Member* holder_;
  Member* lagging_;
  std::vector<DirectoryImage> images_;  // of the victim
  std::map<std::string, std::string> acknowledged_;
  uint64_t last_key_ = 0;
  std::optional<uint32_t> hash_;  // of the first member that was checked
};

uint64_t SeedSetting(const char* variable, uint64_t otherwise) {
  const char* const text = std::getenv(variable);
  return text == nullptr ? otherwise : std::stoull(text);
}

TEST(BareMajorityTest, OneDamagedFileLosesNoAcknowledgedWrite) {
  const uint64_t first = SeedSetting("SEED", 1);
  const uint64_t seeds = SeedSetting("SEEDS", 150);
  uint64_t refusals = 0;
  for (uint64_t seed = first; seed < first + seeds; ++seed) {
    BareMajority run(seed);
    EXPECT_EQ(run.DamageOneFileOfTheVictim(), "")
        << "SEED=" << seed << " SEEDS=1";
    refusals += run.refusals;
  }
  if (seeds < 20) return;
  EXPECT_GT(refusals, 0u);
  EXPECT_LT(refusals, seeds);
}

TEST(BareMajorityTest, AMemberStopsIfItsLeaderLacksCommittedEntries) {
  BareMajority run(1, /*handshakes=*/true);
  Member* const holder = run.RollTheVictimBack();
  ASSERT_FALSE(holder->fatal().ok());
  EXPECT_THAT(holder->fatal().ToString(), testing::HasSubstr("only copy"));
  EXPECT_FALSE(node::rejoin::MayHeal(holder->fatal()));
  EXPECT_FALSE(run.cluster().Get(holder, "key1").ok());
  EXPECT_TRUE(ReadHere(holder, "key10"));
}

TEST(BareMajorityTest,
     AutoRejoinDoesNotReplaceAMemberThatItsLeaderContradicts) {
  EXPECT_FALSE(node::rejoin::MayHeal(raft::LeaderLacksEntryError(LogIndex(1))));
}

// All members have lost power in the middle of a write.
class TornEndsTest : public testing::TestWithParam<bool> {
 protected:
  TornEndsTest() : cluster_({}) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      cluster_.member(i).options().pre_vote = GetParam();
    }
    CHECK_OK(cluster_.StartAll());
    CHECK_OK(cluster_.Put(cluster_.WaitForLeader(), "key", "value"));
    for (size_t i = 0; i < cluster_.size(); ++i) {
      cluster_.member(i).LosePower(/*seed=*/i);
      // The first start cuts off whatever the power loss itself has torn.
      CHECK_OK(cluster_.member(i).Start());
      cluster_.member(i).Kill();
      TearLog(cluster_.member(i).env(), "data");
    }
    cluster_.RunFor(seconds(1));  // the old leader's messages get lost
  }

  bool ElectsWithin(Duration time) {
    return cluster_.RunUntil([this] { return cluster_.Leader() != nullptr; },
                             time);
  }

  Cluster cluster_;
};

TEST_P(TornEndsTest, AllMembersElectALeaderSoon) {
  CHECK_OK(cluster_.StartAll());
  ASSERT_TRUE(ElectsWithin(seconds(5)));
  EXPECT_EQ(cluster_.Get(cluster_.Leader(), "key").value(), "value");
}

TEST_P(TornEndsTest, AMajorityWaitsForAMissingMemberButNotForever) {
  CHECK_OK(cluster_.member(0).Start());
  CHECK_OK(cluster_.member(1).Start());
  EXPECT_FALSE(ElectsWithin(seconds(28)));
  ASSERT_TRUE(ElectsWithin(seconds(8)));
  EXPECT_EQ(cluster_.Get(cluster_.Leader(), "key").value(), "value");
}

INSTANTIATE_TEST_SUITE_P(PreVote, TornEndsTest, testing::Bool());

}  // namespace
}  // namespace strata::sim
