// Who waits for whom among transactions, and what waiting and size cost.
#include <gtest/gtest.h>

#include <ctime>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "library/db/txn/interval_map.h"
#include "strata/transaction.h"
#include "tests/library/api/stores.h"

namespace strata::api_test::turns {
namespace {

using Kind = Transaction::Outcome::Kind;
using Body = std::function<void(Transaction&)>;

// Processes of other releases look this lease up, so its ID must not change.
constexpr LeaseId kClaimOnAllKeys(0x7374'7261'0000'0000);

// Has a queue of its own, as another process has. Its leases outlast a stall of
// the test.
class Process : public MinimalDb {
 public:
  using MinimalDb::MinimalDb;

  StatusOr<LeaseId> GrantLease(int64_t /*ttl_seconds*/, LeaseId id) override {
    return MinimalDb::GrantLease(60, id);
  }
  StatusOr<RangeResult> Range(const RangeRequest& request) const override {
    StatusOr<RangeResult> result = MinimalDb::Range(request);
    ++reads;
    keys_read += result.value().size();
    return result;
  }

  mutable size_t reads = 0;
  mutable size_t keys_read = 0;

 private:
  Db* ForwardsTo(std::string* /*prefix*/) override { return this; }
};

// A program's own subclass, which for all that the library knows changes keys.
class OpaqueProcess : public Process {
 public:
  using Process::Process;

 private:
  Db* ForwardsTo(std::string* /*prefix*/) override { return nullptr; }
};

class TurnsTest : public ApiTest {
 protected:
  // Lets plain puts of `key` defeat a transaction until `done`.
  std::unique_ptr<Transaction> Starve(Db* process, const Body& body,
                                      const std::string& key,
                                      const std::function<bool()>& done) {
    auto txn = Transaction::Begin(process, {.attempts_max = 100}).value();
    while (!done()) {
      body(*txn);
      Put(key, "0");
      EXPECT_EQ(txn->Commit(Duration::max()).value().kind, Kind::kRetry);
    }
    return txn;
  }
  template <typename Writer = Process>
  bool Waits(const std::string& key) {
    Writer process(db_);
    const auto txn = Transaction::Begin(&process).value();
    txn->Put(key, "0");
    return txn->Commit(Duration()).value().kind == Kind::kWaiting;
  }
  static Body Increment(const std::string& key) {
    return [key](Transaction& txn) { EXPECT_TRUE(txn.Increment(key, 1).ok()); };
  }
};
INSTANTIATE_TEST_SUITE_P(, TurnsTest, testing::Values(Access::kDirect),
                         AccessName);

TEST_P(TurnsTest, OtherProcessesWaitOnlyForWhatALoserReads) {
  Process ann(db_), bob(db_);
  const auto one =
      Starve(&ann, Increment("ann/n"), "ann/n", [&] { return Waits("ann/n"); });
  const Body sum = [](Transaction& txn) {
    EXPECT_TRUE(txn.Range({.range = {"bob/jobs/", "bob/jobs0"}}).ok());
    txn.Put("bob/sum", "0");
  };
  const auto two =
      Starve(&bob, sum, "bob/jobs/1", [&] { return Waits("bob/jobs/new"); });
  EXPECT_TRUE(Waits("ann/n"));
  for (const char* key : {"ann/m", "ann/n2", "bob/jobs", "bob/sum", "c"}) {
    EXPECT_FALSE(Waits(key)) << key;
  }
  EXPECT_EQ(one->Commit(Duration()).value().kind, Kind::kCommitted);
  EXPECT_TRUE(Waits("bob/jobs/new"));
}

TEST_P(TurnsTest, ManyKeysAreClaimedByTheirPrefix) {
  Process ann(db_);
  const Body many = [](Transaction& txn) {
    for (int i = 0; i < 40; ++i) Increment("ann/" + Key(i))(txn);
  };
  const auto txn = Starve(&ann, many, "ann/" + Key(0),
                          [&] { return Waits("ann/" + Key(39)); });
  EXPECT_FALSE(Waits("bob/" + Key(39)));
  EXPECT_LT(db_->ListLeases().value().size(), 10u);
}

TEST_P(TurnsTest, OnlyASubclassWaitsForALosersClaimOnAllKeys) {
  Process ann(db_);
  const auto txn = Starve(&ann, Increment("n"), "n",
                          [&] { return db_->GetLease(kClaimOnAllKeys).ok(); });
  EXPECT_TRUE(Waits("n"));
  EXPECT_FALSE(Waits("any"));
  EXPECT_TRUE(Waits<OpaqueProcess>("any"));
}

TEST_P(TurnsTest, AllWaitForASubclassThatKeepsLosing) {
  OpaqueProcess ann(db_);
  const auto txn = Starve(&ann, Increment("n"), "n",
                          [&] { return db_->GetLease(kClaimOnAllKeys).ok(); });
  EXPECT_TRUE(Waits("any"));
  EXPECT_TRUE(Waits<OpaqueProcess>("any"));
}

TEST_P(TurnsTest, ReadsSkipWhatTheTransactionHasDeleted) {
  Fill(600, "");
  Process counted(db_);
  const auto txn = Transaction::Begin(&counted).value();
  const auto end = [&](bool reverse) {
    const auto found =
        txn->Range({.range = {"k", "l"}, .limit = 1, .reverse = reverse});
    return std::string(found.value().at(0)->key);
  };
  txn->DeleteRange({Key(1), Key(200)});
  for (int i = 300; i < 600; ++i) txn->Delete(Key(i));
  txn->Delete(Key(0));
  EXPECT_EQ(end(false), Key(200));
  EXPECT_EQ(end(true), Key(299));
  EXPECT_LT(counted.reads, 15u);
  counted.keys_read = 0;
  for (int i = 200; i < 300; ++i) {
    ASSERT_EQ(end(false), Key(i));
    txn->Delete(Key(i));
  }
  EXPECT_LE(counted.keys_read, 300u);
}

double ThreadSeconds(const std::function<void()>& work) {
  const auto now = [] {
    timespec time;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
  };
  const double began = now();
  work();
  return now() - began;
}

TEST_P(TurnsTest, WaitersOnOtherKeysCostNothing) {
  if (!IsLocal()) return;
  const auto increments = [&] {
    for (int i = 0; i < 500; ++i) ASSERT_TRUE(db_->Increment("n").ok());
  };
  const double alone = ThreadSeconds(increments);
  std::vector<std::unique_ptr<Transaction>> queued;
  for (int i = 0; i < 3000; ++i) {
    const std::string name = Key(i / 3);
    Transaction& txn = *queued.emplace_back(Transaction::Begin(db_).value());
    ASSERT_TRUE(txn.Range({.range = {name + "/", name + "0"}}).ok());
    txn.Put(name + "/new", "");
    Put(name + "/rival", "");
    ASSERT_NE(txn.Commit(Duration()).value().kind, Kind::kCommitted);
  }
  EXPECT_LT(ThreadSeconds(increments), 8 * alone);
}

TEST(TurnsCostTest, ALargeTransactionTakesProportionalTime) {
  if (!IsLocal()) return;
  DbOptions options;
  options.max_txn_ops = 1'000'000;
  options.max_request_bytes = 32 << 20;
  TestStore store(Access::kDirect, options);
  const auto seconds_per_key = [&](int keys) {
    const auto body = [keys](Transaction& txn) {
      for (int i = 0; i < keys; ++i) {
        const std::string key = std::to_string(1'000'000 + i);
        EXPECT_TRUE(txn.Increment(key, 1).ok());
        if (i % 10 != 0) continue;
        txn.DeleteRange({key + "/", key + "0"});
        EXPECT_TRUE(txn.Range({.range = {"1", "2"}, .limit = 1}).ok());
      }
      return Status::Ok();
    };
    const auto run = [&] { EXPECT_TRUE(Transact(store.db(), body).ok()); };
    return ThreadSeconds(run) / keys;
  };
  const double small = seconds_per_key(2'000);
  EXPECT_LT(seconds_per_key(100'000), 8 * small);
  EXPECT_EQ(store.db()->GetStats().value().keys, 100'000);
}

TEST(TurnsIndexTest, IntervalsAgreeWithAList) {
  if (!IsLocal()) return;
  Random random(1);
  const auto key = [&] {
    std::string text(random.Between(1, 3), ' ');
    for (char& byte : text) byte = "\0ab\xff"[random.Below(4)];
    return text;
  };
  for (int round = 0; round < 200; ++round) {
    api::IntervalMap<std::set<size_t>> map;
    api::KeyIntervals merged;
    std::vector<KeyBounds> list;
    while (list.size() < 20) {
      const auto keys = KeyBounds::Of({key(), random.OneIn(2) ? "" : key()});
      if (keys.empty()) continue;
      const std::string probe = key();
      std::set<size_t> expected, found;
      bool covered = false;
      for (size_t i = 0; i < list.size(); ++i) {
        if (api::Overlap(list[i], keys)) expected.insert(i);
        covered |= list[i].Contains(probe);
      }
      map.ForEachOverlap(keys, [&](const std::set<size_t>& some) {
        found.insert(some.begin(), some.end());
      });
      ASSERT_EQ(found, expected);
      ASSERT_EQ(merged.Contains(probe), covered);
      ASSERT_TRUE(covered ||
                  merged.Trim(keys).Contains(probe) == keys.Contains(probe));
      map.FindOrAdd(keys)->second.insert(list.size());
      merged.Add(keys);
      list.push_back(keys);
    }
  }
}

}  // namespace
}  // namespace strata::api_test::turns
