#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/check.h"
#include "base/testing/fake_env.h"
#include "strata/db.h"
#include "strata/transaction.h"
#include "tests/harness/eventually.h"

// Transactions and increments in the writers' turn of an embedded store.
namespace strata::embed {
namespace {

class CommitterTest : public testing::Test {
 protected:
  static constexpr int kThreads = 8, kRounds = 20;

  CommitterTest() {
    env_.SetObserver([this](const DiskAccess& access) {
      if (!access.path.ends_with(".wal")) return;
      if (access.operation == DiskOperation::kWrite) ++log_writes_;
      if (access.operation != DiskOperation::kSync) return;
      ++syncs_;
      if (during_sync_ != nullptr) during_sync_();
    });
    db_ = Db::Open("data", Options(&env_)).value();
  }
  static DbOptions Options(Env* env) {
    return {.btree = {.initial_mmap_bytes = 1 << 20},
            .batch_interval = std::chrono::hours(1),
            .env = env,
            .on_fatal = [](const Status&) {}};
  }
  static int64_t Number(const StatusOr<std::optional<Record>>& record) {
    return record.value() ? std::stoll(std::string((**record)->value)) : 0;
  }
  int64_t DurableNumber() const {
    const auto disk = env_.AfterPowerLoss(PowerLoss::Nothing());
    return Number(Db::Open("data", Options(disk.get())).value()->Get("n"));
  }
  static void InThreads(const std::function<void()>& work) {
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int i = 0; i < kThreads; ++i) threads.emplace_back(work);
  }
  // Returns the syncs that all calls of `add` have needed, on a slow disk.
  int SyncsOf(const std::function<Status()>& add) {
    const int64_t before = Number(db_->Get("n"));
    during_sync_ = [] {
      std::this_thread::sleep_for(std::chrono::milliseconds(3));
    };
    syncs_ = 0;
    InThreads([&] {
      for (int i = 0; i < kRounds; ++i) EXPECT_EQ(add(), Status::Ok());
    });
    EXPECT_EQ(DurableNumber(), before + int64_t{kThreads} * kRounds);
    return syncs_;
  }
  static Status AddOne(Transaction& txn) {
    return txn.Increment("n", 1).status();
  }

  std::atomic<int> syncs_ = 0, log_writes_ = 0;
  std::function<void()> during_sync_;
  FakeEnv env_;
  std::unique_ptr<Db> db_;
};

TEST_F(CommitterTest, WritersOfOneKeyShareTheirSyncs) {
  constexpr int kCalls = kThreads * kRounds;
  EXPECT_LT(SyncsOf([&] { return db_->Increment("n").status(); }), kCalls / 2);
  EXPECT_LT(SyncsOf([&] {
              return Transact(db_.get(), AddOne, {.exclusive = true}).status();
            }),
            kCalls * 3 / 4);
  EXPECT_LT(SyncsOf([&] { return Transact(db_.get(), AddOne).status(); }),
            kCalls * 3 / 4);
}

TEST_F(CommitterTest, NoReadSeesAWriteBeforeItsSync) {
  during_sync_ = [&] {
    const int64_t durable = DurableNumber();
    EXPECT_EQ(Number(db_->Get("n")), durable);
    EXPECT_EQ(db_->revision(), Revision(1 + durable));
  };
  InThreads([&] {
    for (int i = 0; i < 3; ++i) {
      const int64_t sum = db_->Increment("n").value();
      EXPECT_GE(DurableNumber(), sum);
    }
  });
  during_sync_ = nullptr;
}

TEST_F(CommitterTest, AFunctionCanPassOnTheRevisionsThatItReads) {
  const auto body = [&](Transaction& txn) -> Status {
    ASSIGN_OR_RETURN(const auto now, txn.Get("n"));
    if (now) RETURN_IF_ERROR(db_->Get("n", (*now)->mod_revision).status());
    return AddOne(txn);
  };
  SyncsOf([&] { return Transact(db_.get(), body).status(); });
}

TEST_F(CommitterTest, AFailedSyncShowsAndAcknowledgesNothingOfItsGroup) {
  during_sync_ = [] {
    std::this_thread::sleep_for(std::chrono::milliseconds(3));
  };
  env_.Inject({.operation = DiskOperation::kSync,
               .path_part = ".wal",
               .skip = 4,
               .count = 1000});
  std::atomic<int64_t> acknowledged = 0;
  InThreads([&] {
    while (db_->Increment("n").ok()) ++acknowledged;
  });
  EXPECT_EQ(db_->revision(), Revision(1 + acknowledged));
  EXPECT_GE(DurableNumber(), acknowledged);
  EXPECT_FALSE(db_->Close().ok());
}

TEST_F(CommitterTest, OnlyTheWritesOfATransactionAreLoggedAndLimited) {
  DbOptions options = Options(&env_);
  options.max_txn_ops = 4;
  options.max_request_bytes = 1024;
  db_ = Db::Open("limited", options).value();
  for (int i = 0; i < 500; ++i)
    CHECK_OK(db_->Put("k" + std::to_string(i), "").status());
  int attempts = 0;
  const auto read_all = [&](Transaction& txn) {
    for (int i = 0; i < 500; ++i)
      RETURN_IF_ERROR(txn.Get("k" + std::to_string(i)).status());
    RETURN_IF_ERROR(txn.Range({.range = {"k", "l"}}).status());
    txn.Put("n", "1");
    const OutsideTransaction rival;
    if (++attempts == 1) RETURN_IF_ERROR(db_->Delete("k7").status());
    return Status::Ok();
  };
  ASSERT_EQ(Transact(db_.get(), read_all).status(), Status::Ok());
  EXPECT_EQ(attempts, 2);

  const auto loser = Transaction::Begin(db_.get()).value();
  ASSERT_EQ(AddOne(*loser), Status::Ok());
  ASSERT_EQ(db_->Increment("n").value(), 2);
  log_writes_ = 0;
  EXPECT_EQ(loser->Commit(Duration()).value().kind,
            Transaction::Outcome::Kind::kRetry);
  EXPECT_EQ(log_writes_, 0);
}

TEST_F(CommitterTest, AnExclusiveTransactionHoldsBackEveryChangeOfKeys) {
  const LeaseId lease = db_->GrantLease(3600).value();
  CHECK_OK(db_->Put({.key = "leased", .lease = lease}).status());
  std::vector<std::jthread> rivals;
  std::atomic<int> started = 0;
  int runs = 0;
  Revision read;
  const auto body = [&](Transaction& txn) {
    ++runs;
    read = db_->revision();
    const auto start = [&](const std::function<Status()>& write) {
      rivals.emplace_back([&started, write] {
        ++started;
        EXPECT_EQ(write(), Status::Ok());
      });
    };
    start([&] { return db_->Put("a", "", {.sync = false}).status(); });
    start([&] { return db_->Increment("n").status(); });
    start([&] { return db_->Put({.key = "a", .prev_kv = true}).status(); });
    start([&] { return db_->RevokeLease(lease); });
    EXPECT_TRUE(Eventually([&] { return started == 4; }));
    // These pass through the log, behind whatever the rivals have proposed.
    for (int i = 0; i < 20; ++i) RETURN_IF_ERROR(db_->GrantLease(60).status());
    std::jthread([&] { EXPECT_TRUE(db_->Txn({}).ok()); }).join();
    const OutsideTransaction deliberate;
    EXPECT_EQ(db_->Purge({.key = "a"}).status().reason(), Reason::kOwnWrite);
    EXPECT_EQ(db_->Put("a", "").status().reason(), Reason::kOwnWrite);
    EXPECT_EQ(db_->RevokeLease(lease).reason(), Reason::kOwnWrite);
    EXPECT_EQ(
        Transaction::Begin(db_.get(), {.exclusive = true}).status().reason(),
        Reason::kOwnWrite);
    const auto nested = [&](Transaction&) {
      return db_->Put("a", "").status();
    };
    const auto other = Db::Open("other", Options(&env_)).value();
    EXPECT_EQ(Transact(other.get(), nested).status().reason(),
              Reason::kOwnWrite);
    return AddOne(txn);
  };
  const Revision written =
      Transact(db_.get(), body, {.exclusive = true}).value();
  EXPECT_EQ(written, read + 1);
  rivals.clear();
  EXPECT_EQ(runs, 1);
  EXPECT_EQ(db_->revision(), read + 5);
  EXPECT_EQ(Number(db_->Get("n")), 2);
}

// The expiry waits for the transaction, so its reads and its commit cannot wait
// for the expiry.
TEST_F(CommitterTest, AnExclusiveTransactionOutlastsADeadline) {
  using Clock = std::chrono::system_clock;
  CHECK_OK(db_->Put("n", "1", std::chrono::milliseconds(300)).status());
  const LeaseId lease = db_->GrantLease(2).value();
  const Timestamp overdue = Clock::now() + std::chrono::milliseconds(1500);
  const auto body = [&](Transaction& txn) {
    EXPECT_TRUE(Eventually([&] { return Clock::now() > overdue; }));
    RETURN_IF_ERROR(db_->Get("n").status());
    // Another thread's read of another key does not wait either.
    std::jthread([&] { EXPECT_EQ(Number(db_->Get("other")), 0); }).join();
    EXPECT_TRUE(Eventually([&] { return !db_->GetLease(lease).ok(); }));
    EXPECT_EQ(db_->KeepLeaseAlive(lease).status().code(), Code::kNotFound);
    txn.Put("n", "7");
    return Status::Ok();
  };
  ASSERT_EQ(Transact(db_.get(), body, {.exclusive = true}).status(),
            Status::Ok());
  EXPECT_EQ(Number(db_->Get("n")), 7);
}

TEST_F(CommitterTest, AnExclusiveTransactionEndsWithAnErrorOrAClose) {
  const auto fail = [](Transaction&) { return NotFoundError("no"); };
  EXPECT_EQ(Transact(db_.get(), fail, {.exclusive = true}).status().code(),
            Code::kNotFound);
  Transaction::Begin(db_.get(), {.exclusive = true}).value().reset();
  EXPECT_EQ(db_->Increment("n").value(), 1);

  const auto txn = Transaction::Begin(db_.get(), {.exclusive = true}).value();
  ASSERT_EQ(AddOne(*txn), Status::Ok());
  const std::jthread rival([&] { db_->Put("a", "").status().IgnoreError(); });
  EXPECT_EQ(db_->Close(), Status::Ok());
  EXPECT_EQ(txn->Commit(Duration()).status().code(), Code::kUnavailable);
}

}  // namespace
}  // namespace strata::embed
