#include "strata/txn.h"

#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "recipes/testing/make_db.h"
#include "strata/transaction.h"

namespace strata {
namespace {

class TxnTest : public testing::Test {
 protected:
  std::string Value(std::string_view key) {
    const auto record = db_->Get(key);
    if (!record.ok()) return record.ToString();
    return *record ? std::string((**record)->value) : "(none)";
  }
  // Whether `condition` holds.
  bool Holds(const Condition& condition) {
    const auto answer = Txn().If(condition).Commit(db_.get());
    EXPECT_TRUE(answer.ok()) << answer.status();
    return answer.ok() && answer->succeeded;
  }

  const std::unique_ptr<Db> db_ = MakeDb();
};

TEST_F(TxnTest, ThenOrElse) {
  const Txn create = Txn()
                         .If(Version("color") == 0)
                         .Then(Put("color", "blue"))
                         .Else(Get("color"));
  const auto first = create.Commit(db_.get());
  ASSERT_TRUE(first.ok()) << first.status();
  EXPECT_TRUE(first->succeeded);
  EXPECT_EQ(first->record(0), std::nullopt);
  EXPECT_EQ(first->revision, db_->revision());
  ASSERT_TRUE(db_->Put("color", "red").ok());
  const auto second = create.Commit(db_.get());
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_FALSE(second->succeeded);
  ASSERT_TRUE(second->record(0).has_value());
  EXPECT_EQ((*second->record(0))->value, "red");
  EXPECT_EQ(second->record(1), std::nullopt);
}

// A Txn may outlive the strings that it was built from.
TEST_F(TxnTest, OwnsItsStrings) {
  Txn txn;
  for (int i = 0; i < 20; ++i) {
    const std::string key =
        "a key that is too long to be short " + std::to_string(i);
    const std::string value = "and so is its value: " + key;
    txn.If(strata::Value(key) != "").Then(Get(key)).Else(Put(key, value));
  }
  const Txn copy = txn;
  txn = Txn();
  ASSERT_TRUE(copy.Commit(db_.get()).ok());
  const auto answer = copy.Commit(db_.get());
  ASSERT_TRUE(answer.ok()) << answer.status();
  ASSERT_EQ(answer->actions.size(), 20U);
  EXPECT_EQ((*answer->record(19))->value,
            "and so is its value: a key that is too long to be short 19");
}

TEST_F(TxnTest, EachThingCanBeCompared) {
  const auto lease = db_->GrantLease(100);
  ASSERT_TRUE(lease.ok());
  const auto created = db_->Put("a", "1");
  const auto changed = db_->Put({.key = "a", .value = "2", .lease = *lease});
  ASSERT_TRUE(created.ok() && changed.ok());
  EXPECT_TRUE(Holds(Version("a") == 2));
  EXPECT_TRUE(Holds(Version("a") > 1));
  EXPECT_FALSE(Holds(Version("a") < 2));
  EXPECT_TRUE(Holds(CreateRevision("a") == created->revision));
  EXPECT_TRUE(Holds(ModRevision("a") != created->revision));
  EXPECT_TRUE(Holds(ModRevision("a") == changed->revision));
  EXPECT_TRUE(Holds(strata::Value("a") == "2"));
  EXPECT_FALSE(Holds(strata::Value("a") < "2"));
  EXPECT_TRUE(Holds(Lease("a") == *lease));
  EXPECT_TRUE(Holds(Lease("b") == LeaseId()));
  // A compare on a range applies to each key; also test an empty range.
  ASSERT_TRUE(db_->Put("b", "2").ok());
  EXPECT_TRUE(Holds(strata::Value(KeysBetween("a", "c")) == "2"));
  EXPECT_FALSE(Holds(Version(KeysBetween("a", "c")) == 2));
  EXPECT_TRUE(Holds(Version(KeysWithPrefix("c")) == 0));
  EXPECT_TRUE(db_->RevokeLease(*lease).ok());
}

TEST_F(TxnTest, RangesDeletesAndNestedOnes) {
  ASSERT_TRUE(db_->Put("a/1", "x").ok());
  ASSERT_TRUE(db_->Put("a/2", "y").ok());
  ASSERT_TRUE(db_->Put("b", "z").ok());
  const Txn inner = Txn().If(Version("b") == 0).Else(Get("b"));
  const auto answer =
      Txn()
          .Then(
              Get({.range = KeysWithPrefix("a/").range(), .limit = 1}),
              Txn(inner),
              Delete({.range = KeysWithPrefix("a/").range(), .prev_kv = true}),
              Put({.key = "b", .value = "!", .prev_kv = true}))
          .Commit(db_.get());
  ASSERT_TRUE(answer.ok()) << answer.status();
  ASSERT_EQ(answer->actions.size(), 4U);
  EXPECT_EQ(answer->actions[0].records.size(), 1U);
  EXPECT_EQ(answer->actions[0].count, 2);
  EXPECT_TRUE(answer->actions[0].more);
  ASSERT_NE(answer->actions[1].nested, nullptr);
  EXPECT_EQ((*answer->actions[1].nested->record(0))->value, "z");
  EXPECT_EQ(answer->actions[2].count, 2);
  EXPECT_EQ(answer->actions[2].records[1]->value, "y");
  EXPECT_EQ((*answer->record(3))->value, "z");
  EXPECT_EQ(Value("a/1"), "(none)");
}

TEST_F(TxnTest, TheStoresErrorsComeThrough) {
  EXPECT_EQ(Txn().Then(Put("", "x")).Commit(db_.get()).status().message(),
            "etcdserver: key is not provided");
}

std::string Next(std::optional<std::string_view> now) {
  return std::to_string(now ? std::stoi(std::string(*now)) + 1 : 1);
}

TEST_F(TxnTest, UpdatesLoseNothing) {
  constexpr int kThreads = 4;
  constexpr int kUpdates = 50;
  std::vector<std::thread> threads;
  threads.reserve(kThreads);
  for (int t = 0; t < kThreads; ++t) {
    threads.emplace_back([this] {
      for (int i = 0; i < kUpdates; ++i) {
        const auto updated = Update(db_.get(), "visits", Next);
        EXPECT_TRUE(updated.ok()) << updated.status();
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(Value("visits"), std::to_string(kThreads * kUpdates));
}

TEST_F(TxnTest, AnUpdateKeepsTheLease) {
  const auto lease = db_->GrantLease(100);
  ASSERT_TRUE(lease.ok());
  ASSERT_TRUE(db_->Put({.key = "a", .value = "1", .lease = *lease}).ok());
  const auto updated = Update(db_.get(), "a", Next);
  ASSERT_TRUE(updated.ok()) << updated.status();
  const auto now = db_->Get("a");
  EXPECT_EQ((**now)->value, "2");
  EXPECT_EQ((**now)->lease, *lease);
  EXPECT_EQ((**now)->mod_revision, *updated);
  EXPECT_TRUE(db_->RevokeLease(*lease).ok());
}

TEST_F(TxnTest, AnUpdateMayLeaveItAndHasAnEnd) {
  const auto before = db_->Put("a", "1");
  const auto left = Update(db_.get(), "a", [](auto) { return std::nullopt; });
  ASSERT_TRUE(left.ok()) << left.status();
  EXPECT_EQ(*left, before->revision);
  int calls = 0;
  const auto in_vain = Update(
      db_.get(), "a",
      [&](std::optional<std::string_view> now) {
        ++calls;
        const OutsideTransaction rival;
        EXPECT_TRUE(db_->Put("a", Next(now)).ok());  // a concurrent writer wins
        return "mine";
      },
      3);
  EXPECT_EQ(in_vain.status().code(), Code::kAborted) << in_vain.status();
  EXPECT_EQ(calls, 3);
  EXPECT_EQ(Value("a"), "4");
}

}  // namespace
}  // namespace strata
