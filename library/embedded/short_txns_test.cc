// A Txn of a short shape gives what the same request gives as a message.

#include "library/embedded/short_txns.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "base/format.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"

namespace strata::embed {
namespace {

constexpr std::array<std::string_view, 5> kTxnKeys = {"a", "b", "c", "d", ""};
constexpr LeaseId kTxnLease(1);

std::string Show(const RangeResult& range) {
  std::string text = Format("{} {} at {}:", range.count, range.more ? "+" : "",
                            range.revision);
  for (const std::string_view kv : range.kvs) text += kv;
  return text;
}

std::string Show(const StatusOr<TxnResult>& result) {
  if (!result.ok()) return result.status().ToString();
  std::string text =
      Format("{} at {}", result->succeeded ? "yes" : "no", result->revision);
  for (const OpResult& op : result->responses) {
    if (const auto* get = std::get_if<RangeResult>(&op)) text += Show(*get);
    if (const auto* put = std::get_if<PutResult>(&op))
      text += Format(", put at {}{}", put->revision, Show(put->prev));
    if (const auto* erase = std::get_if<DeleteRangeResult>(&op)) {
      text += Format(", {} deleted at {}{}", erase->deleted, erase->revision,
                     Show(erase->prev));
    }
  }
  return text;
}

TxnRequest AnyShortTxn(Random* random) {
  // The empty key, which is invalid, is rare.
  const auto key = [&] {
    return kTxnKeys[random->Below(random->OneIn(10) ? 5 : 4)];
  };
  TxnRequest txn;
  if (random->OneIn(4)) {
    for (uint64_t i = random->Between(2, 6); i > 0; --i) {
      txn.success.emplace_back(RangeRequest{.range = {key()},
                                            .keys_only = random->OneIn(20),
                                            .count_only = random->OneIn(20)});
    }
    return txn;
  }
  for (uint64_t i = random->Between(1, 2); i > 0; --i) {
    txn.compare.push_back({.range = {key()},
                           .result = CompareResult(random->Below(4)),
                           .target = CompareTarget(random->Below(5)),
                           .number = static_cast<int64_t>(random->Below(3)),
                           .value = key()});
  }
  if (random->OneIn(3)) {
    txn.success.emplace_back(
        DeleteRangeRequest{.range = {key()}, .prev_kv = random->OneIn(10)});
  } else {
    txn.success.emplace_back(PutRequest{.key = key(),
                                        .value = key(),
                                        .lease = LeaseId(random->Below(5) / 2),
                                        .prev_kv = random->OneIn(10),
                                        .ignore_lease = random->OneIn(5)});
  }
  if (random->OneIn(3))
    txn.failure.emplace_back(RangeRequest{.range = {key()}});
  return txn;
}

class ShortTxnTest : public ::testing::Test {
 protected:
  static std::unique_ptr<Db> Open(FakeEnv* env) {
    return Db::Open("data", {.btree = {.initial_mmap_bytes = 1 << 20},
                             .batch_interval = std::chrono::hours(1),
                             .env = env})
        .value();
  }
};

TEST_F(ShortTxnTest, EqualsTheLongPathAndSurvivesAPowerLoss) {
  FakeEnv env, other_env;
  const auto db = Open(&env), other = Open(&other_env);
  for (Db* each : {db.get(), other.get()})
    ASSERT_EQ(each->GrantLease(3600, kTxnLease).status(), Status::Ok());
  Random random(1);
  int gets = 0, guarded = 0;
  for (int i = 0; i < 3000; ++i) {
    TxnRequest txn = AnyShortTxn(&random);
    gets += OnlyGets(txn, 128) ? 1 : 0;
    guarded += GuardedWriteOf(txn, 128).has_value() ? 1 : 0;
    const std::string result = Show(db->By("ann")->Txn(txn));
    txn.compare.push_back({.range = {"x", "y"}});  // it holds
    ASSERT_FALSE(OnlyGets(txn, 128) || GuardedWriteOf(txn, 128));
    ASSERT_EQ(result, Show(other->Txn(txn))) << i;
  }
  EXPECT_GT(gets, 300);
  EXPECT_GT(guarded, 1000);
  const auto lost = env.AfterPowerLoss(PowerLoss::Nothing());
  const auto replayed = Open(lost.get());
  const RangeRequest all = {.range = {"a", "z"}};
  EXPECT_EQ(Show(*replayed->Range(all)), Show(*other->Range(all)));
  EXPECT_EQ(replayed->History("a").value().front().by, "ann");
}

TEST_F(ShortTxnTest, EachVersionIsReplacedByOneOfTheThreadsThatTry) {
  constexpr int kVersions = 200;
  FakeEnv env;
  const auto db = Open(&env);
  std::atomic<int> wins = 0;
  const auto compete = [&] {
    for (int version = 0; version < kVersions; ++version) {
      TxnRequest txn;
      txn.compare.push_back({.range = {"k"}, .number = version});
      txn.success.emplace_back(PutRequest{.key = "k", .value = "v"});
      const TxnResult result = db->Txn(txn).value();
      wins += result.succeeded ? 1 : 0;
      // A loser is told of the write that has won only once that can be read.
      ASSERT_GT(db->Get("k", result.revision).value().value()->version,
                version);
    }
  };
  {
    std::vector<std::jthread> threads;
    threads.reserve(4);
    for (int i = 0; i < 4; ++i) threads.emplace_back(compete);
  }
  EXPECT_EQ(wins, kVersions);
}

}  // namespace
}  // namespace strata::embed
