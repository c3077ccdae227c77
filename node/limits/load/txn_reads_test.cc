#include "node/limits/load/txn_reads.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "base/testing/sim_loop.h"
#include "engine/backends/mem_backend.h"
#include "engine/errors.h"
#include "node/limits/load/budgeted_reads.h"

namespace strata::node {
namespace {

constexpr KeyRange kAll = {"k", "l"};

// A store, and the log index of its next write.
class TestStore {
 public:
  explicit TestStore(Loop* flusher) {
    engine::StoreOptions options;
    options.flusher = flusher;
    store_ =
        engine::Store::Open(engine::NewMemBackend(), options, Logger::Null())
            .value();
  }
  engine::Store* operator->() { return store_.get(); }
  engine::Store& operator*() { return *store_; }

  StatusOr<TxnResult> Txn(const TxnRequest& txn) {
    StatusOr<TxnResult> result = store_->Txn(txn);
    store_->EndEntry(++index_, Term(1));
    return result;
  }
  // As the applier does for a waiting client.
  StatusOr<DeferredResult> Defer(TxnRequest txn) {
    RemoveReads(Waiter::kClient, &txn);
    DeferredResult deferred = {.result = {}, .reader = store_->Pin()};
    ASSIGN_OR_RETURN(deferred.result, Txn(txn));
    return deferred;
  }
  void Fill(int keys, const std::string& value) {
    for (int i = 0; i < keys; ++i) {
      const std::string key = "k" + std::to_string(10000 + i);
      CHECK_OK(Txn(AsTxn(PutRequest{.key = key, .value = value})));
    }
  }
  void CompactAll(std::function<void()> done = nullptr) {
    CHECK_OK(Txn(AsTxn(PutRequest{.key = "other"})));
    CHECK_OK(store_->Compact(store_->revision(), std::move(done)));
    store_->EndEntry(++index_, Term(1));
  }

 private:
  std::unique_ptr<engine::Store> store_;
  LogIndex index_;
};

std::string TextOf(const RangeResult& range) {
  std::string text = "[";
  for (const std::string_view kv : range.kvs) text += Printable(kv) + " ";
  return text + "]";
}

std::string TextOf(const TxnResult& txn) {
  std::string text = std::to_string(txn.revision.value()) +
                     (txn.succeeded ? " then(" : " else(");
  for (const OpResult& op : txn.responses) {
    if (const auto* range = std::get_if<RangeResult>(&op)) {
      text += TextOf(*range) + std::to_string(range->count) + "@" +
              std::to_string(range->revision.value()) +
              (range->more ? "+" : "");
    } else if (const auto* put = std::get_if<PutResult>(&op)) {
      text += "put" + TextOf(put->prev);
    } else if (const auto* erased = std::get_if<DeleteRangeResult>(&op)) {
      text += std::to_string(erased->deleted) + TextOf(erased->prev);
    } else {
      text += TextOf(*std::get<std::unique_ptr<TxnResult>>(op));
    }
  }
  return text + ")";
}

KeyRange AnyRange(Random* random) {
  constexpr std::array<std::string_view, 6> kKeys = {"a", "b", "c",
                                                     "d", "e", "f"};
  return {kKeys[random->Below(4)],
          random->OneIn(4) ? "" : kKeys[random->Between(2, 5)]};
}

TxnRequest AnyTxn(Random* random, Revision now, int depth = 0) {
  TxnRequest txn;
  if (random->OneIn(2)) {
    txn.compare.push_back({.range = AnyRange(random),
                           .result = CompareResult::kLess,
                           .number = 3});
  }
  for (int i = 0; i < 10; ++i) {
    std::vector<Op>& ops = random->OneIn(3) ? txn.failure : txn.success;
    const uint64_t kind = random->Below(10);
    const KeyRange range = AnyRange(random);
    if (kind < 4) {
      const auto back = static_cast<int64_t>(random->Below(12));
      ops.emplace_back(RangeRequest{
          .range = range,
          .limit = static_cast<int64_t>(random->Below(3)),
          .revision = random->OneIn(6) ? now + 1 - back : Revision(0),
          .sort_order = static_cast<SortOrder>(random->Below(3)),
          .sort_target = static_cast<SortTarget>(random->Below(5)),
          .count_only = random->OneIn(8)});
    } else if (kind < 8) {
      ops.emplace_back(PutRequest{
          .key = range.key, .value = range.end, .prev_kv = random->OneIn(2)});
    } else if (kind < 9 || depth > 1) {
      ops.emplace_back(DeleteRangeRequest{range, random->OneIn(2)});
    } else {
      ops.emplace_back(
          std::make_unique<TxnRequest>(AnyTxn(random, now, depth + 1)));
    }
  }
  return txn;
}

StatusOr<TxnResult> ReadInSmallSteps(TxnReads* reads) {
  for (bool done = false; !done;) {
    ASSIGN_OR_RETURN(done, reads->Step(/*work=*/1));
  }
  return reads->Take();
}

class TxnReadsTest : public testing::Test {
 protected:
  // The outcome of reading `txn` on a budget; empty while it is on the pool.
  void Read(CallBudget* call, const RangeRequest& range,
            std::optional<Status>* outcome) {
    ReadOrRefuse(
        pool_.get(), call,
        [this, range]() -> StatusOr<std::unique_ptr<TxnReads>> {
          ++begun_;
          return std::make_unique<TxnReads>(*store_, AsTxn(range),
                                            TxnReads::Purpose::kRange);
        },
        [outcome](const StatusOr<TxnResult>& result) {
          *outcome = result.status();
        });
  }
  void RunAWhile() { world_.RunFor(std::chrono::seconds(2)); }

  SimWorld world_;
  const std::unique_ptr<SimLoop> loop_ = world_.NewLoop("work");
  TestStore store_{loop_.get()};
  const std::shared_ptr<ReadPool> pool_ =
      std::make_shared<ReadPool>(std::vector<Loop*>{loop_.get()});
  const std::shared_ptr<Budget> budget_ = std::make_shared<Budget>(1 << 20);
  const std::shared_ptr<ConnectionBudget> account_ =
      std::make_shared<ConnectionBudget>(budget_);
  int begun_ = 0;
};

// Three members: one reads while it applies, one afterwards, one not at all.
TEST_F(TxnReadsTest, WhoReadsAndWhenChangesNoOutcome) {
  TestStore proposer(loop_.get()), follower(loop_.get());
  int refused = 0;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    const auto txn = [seed, now = store_->revision()] {
      Random random(seed);
      return AnyTxn(&random, now);
    };
    const Status previewed =
        TxnReads(*proposer, txn(), TxnReads::Purpose::kPreview)
            .Step(SIZE_MAX)
            .status();
    const StatusOr<TxnResult> expected = store_.Txn(txn());
    StatusOr<DeferredResult> deferred = proposer.Defer(txn());
    TxnRequest bare = txn();
    EXPECT_FALSE(RemoveReads(Waiter::kNone, &bare));
    const StatusOr<TxnResult> followed = follower.Txn(bare);
    ASSERT_EQ(previewed, expected.status()) << seed;
    ASSERT_EQ(deferred.status(), expected.status()) << seed;
    ASSERT_EQ(followed.status(), expected.status()) << seed;
    ASSERT_EQ(follower->revision(), store_->revision()) << seed;
    if (seed % 8 == 0) {
      for (TestStore* each : {&store_, &proposer, &follower})
        each->CompactAll();
      RunAWhile();
    }
    refused += expected.ok() ? 0 : 1;
    if (!expected.ok()) continue;
    EXPECT_EQ(TextOf(*followed).find(" ]"), std::string::npos) << "it has read";
    TxnReads reads(txn(), std::move(*deferred));
    const StatusOr<TxnResult> completed = ReadInSmallSteps(&reads);
    ASSERT_TRUE(completed.ok()) << seed << completed.status().ToString();
    ASSERT_EQ(TextOf(*completed), TextOf(*expected)) << seed;
  }
  EXPECT_GT(refused, 10);
  EXPECT_LT(refused, 200);
}

TEST_F(TxnReadsTest, ACompactionWaitsForAReadThatHasBegun) {
  store_.Fill(600, "old");
  bool compacted = false;
  {
    TxnReads reads(*store_, AsTxn(RangeRequest{.range = kAll}),
                   TxnReads::Purpose::kRange);
    ASSERT_FALSE(*reads.Step(/*work=*/10));  // only counts
    ASSERT_FALSE(*reads.Step(/*work=*/10));
    const std::string before = TextOf(*store_->Range({.range = kAll}));
    ASSERT_TRUE(store_.Txn(AsTxn(DeleteRangeRequest{kAll})).ok());
    store_.CompactAll([&] { compacted = true; });
    RunAWhile();
    EXPECT_FALSE(compacted);
    EXPECT_EQ(store_->Range({.range = kAll, .revision = Revision(5)}).status(),
              errors::Compacted());
    const StatusOr<TxnResult> result = ReadInSmallSteps(&reads);
    ASSERT_TRUE(result.ok());
    EXPECT_EQ(TextOf(std::get<RangeResult>(result->responses[0])), before);
  }
  RunAWhile();
  EXPECT_TRUE(compacted);
}

// Store::Range is what the embedded Db, locks and elections call.
TEST(RangeOfNowTest, IsNeverCompacted) {
  const auto flusher = NewThreadedLoop("flusher");
  TestStore store(flusher.get());
  constexpr int kKeys = 4000;
  store.Fill(kKeys, "v");
  std::atomic<bool> over = false;
  std::thread compacting([&] {
    while (!over) store.CompactAll();
  });
  for (int i = 0; i < 30; ++i) {
    const auto all = store->Range({.range = kAll,
                                   .limit = i % 2,
                                   .sort_order = SortOrder::kDescend,
                                   .sort_target = SortTarget::kMod});
    EXPECT_EQ(all.ok() ? all->count : 0, kKeys) << all.status().ToString();
  }
  over = true;
  compacting.join();
  EXPECT_TRUE(store->Close().ok());
}

TEST_F(TxnReadsTest, APreviewCountsTheTransactionsOwnWrites) {
  store_.Fill(10, std::string(1000, 'v'));
  const std::string large(50'000, 'x');
  TxnRequest txn = AsTxn(DeleteRangeRequest{kAll});
  txn.success.emplace_back(PutRequest{.key = "z", .value = large});
  for (int i = 0; i < 10; ++i) {
    txn.success.emplace_back(RangeRequest{.range = kAll});
    txn.success.emplace_back(RangeRequest{.range = {"z", ""}});
  }
  TxnReads preview(*store_, std::move(txn), TxnReads::Purpose::kPreview);
  ASSERT_TRUE(*preview.Step(SIZE_MAX));
  EXPECT_NEAR(static_cast<double>(preview.response_bytes()), 505'000, 5'000);
}

TEST_F(TxnReadsTest, TheIndexDecidesWhatIsLong) {
  store_.Fill(600, "v");
  CallBudget call(account_);
  std::optional<Status> few, deleted;
  Read(&call,
       {.range = {"k10000", "k10003"}, .sort_order = SortOrder::kDescend},
       &few);
  EXPECT_EQ(few, Status::Ok()) << "whatever its flags";
  const Revision empty = store_.Txn(AsTxn(DeleteRangeRequest{kAll}))->revision;
  Read(&call, {.range = kAll, .limit = 1}, &deleted);
  EXPECT_EQ(deleted, Status::Ok()) << "it skips keys that are still deleted";
  deleted.reset();
  store_.Fill(600, "v");
  Read(&call, {.range = kAll, .limit = 1, .revision = empty}, &deleted);
  EXPECT_FALSE(deleted.has_value()) << "it walks over 600 tombstones";
  RunAWhile();
  EXPECT_EQ(deleted, Status::Ok());
}

TEST_F(TxnReadsTest, AResponseIsChargedOrRefused) {
  store_.Fill(100, std::string(10'000, 'v'));
  CallBudget too_large(account_), first(account_);
  std::optional<CallBudget> second(account_);
  std::optional<Status> outcome;
  Read(&too_large, {.range = kAll}, &outcome);
  RunAWhile();
  EXPECT_EQ(outcome.value().code(), Code::kResourceExhausted);
  Read(&*second, {.range = kAll, .limit = 70}, &outcome);
  RunAWhile();
  EXPECT_EQ(outcome, Status::Ok());
  EXPECT_GT(budget_->used(), 700'000U);
  // The connection is past its share until that response is sent.
  outcome.reset();
  Read(&first, {.range = kAll, .limit = 10}, &outcome);
  RunAWhile();
  EXPECT_FALSE(outcome.has_value());
  second.reset();
  RunAWhile();
  EXPECT_EQ(outcome, Status::Ok());
}

TEST_F(TxnReadsTest, AReadWhoseCallerHasGoneIsNotBegunAgain) {
  store_.Fill(600, "v");
  CallBudget call(account_);
  std::optional<Status> outcome;
  Read(&call, {.range = kAll}, &outcome);
  call.Cancel();
  RunAWhile();
  EXPECT_EQ(outcome.value().code(), Code::kCanceled);
  EXPECT_EQ(begun_, 1);
}

TEST_F(TxnReadsTest, AWriteThatOutgrewItsAdmissionSaysThatItWasApplied) {
  store_.Fill(200, std::string(10'000, 'v'));
  const DeleteRangeRequest erase = {kAll, /*prev_kv=*/true};
  CallBudget call(account_);
  Status outcome;
  ReadAfterApply(
      pool_.get(), &call,
      std::make_unique<TxnReads>(AsTxn(erase), *store_.Defer(AsTxn(erase))),
      [&](const StatusOr<TxnResult>& result) { outcome = result.status(); });
  RunAWhile();
  EXPECT_EQ(outcome.code(), Code::kUnknown);
  EXPECT_NE(outcome.message().find("was applied"), std::string::npos);
}

}  // namespace
}  // namespace strata::node
