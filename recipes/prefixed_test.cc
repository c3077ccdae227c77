#include "strata/prefixed.h"

#include <gtest/gtest.h>

#include <string>

#include "recipes/testing/make_db.h"
#include "strata/keys.h"
#include "strata/lock.h"
#include "strata/txn.h"

namespace strata {
namespace {

constexpr std::string_view kFirst("\0", 1);

// "a=1 b=2"
std::string Print(const std::vector<Record>& records) {
  std::string out;
  for (const Record& each : records) {
    out += out.empty() ? "" : " ";
    out.append(each->key).append("=").append(each->value);
  }
  return out;
}

class PrefixedTest : public testing::Test {
 protected:
  void SetUp() override {
    for (const char* key : {"zoo", "zoo/", "zoo0", "zop", "a"}) {
      ASSERT_TRUE(db_->Put(key, "neighbour").ok());
    }
    ASSERT_TRUE(zoo_->Put("cat", "1").ok());
    ASSERT_TRUE(zoo_->Put("dog", "2").ok());
  }
  void TearDown() override {
    // Operations on the prefixed Db must not affect keys outside it.
    for (const char* key : {"zoo", "zoo/", "zoo0", "zop", "a"}) {
      const auto found = db_->Get(key);
      ASSERT_TRUE(found.ok() && found->has_value()) << key;
      EXPECT_EQ((**found)->version, 1) << key;
    }
  }
  static std::string Range(const Db& db, const RangeRequest& request) {
    const auto result = db.Range(request);
    if (!result.ok()) return result.status().message();
    const auto records = Decode(*result);
    return records.ok() ? Print(*records) : records.ToString();
  }

  const std::unique_ptr<Db> db_ = MakeDb();
  const std::unique_ptr<Db> zoo_ = Prefixed(db_.get(), "zoo/");
};

TEST_F(PrefixedTest, RangesStayInside) {
  EXPECT_EQ((**zoo_->Get("cat"))->key, "cat");
  EXPECT_EQ((**db_->Get("zoo/cat"))->value, "1");
  EXPECT_EQ(Range(*zoo_, {.range = {kFirst, kFirst}}), "cat=1 dog=2");
  EXPECT_EQ(Range(*zoo_, {.range = {"d", kFirst}}), "dog=2");
  EXPECT_EQ(Range(*zoo_, {.range = {"a", "d"}}), "cat=1");
  EXPECT_EQ(Range(*zoo_, {.range = {"d", "a"}}), "");
  EXPECT_EQ(Range(*zoo_, {.range = KeysWithPrefix("").range(),
                          .limit = 1,
                          .sort_order = SortOrder::kDescend}),
            "dog=2");
  EXPECT_EQ(Range(*zoo_, {.range = {"", {}}}),
            "etcdserver: key is not provided");
  EXPECT_EQ(zoo_->Put("", "x").status().message(),
            "etcdserver: key is not provided");
}

TEST_F(PrefixedTest, ChangesAndWhatTheyReplace) {
  const auto put = zoo_->Put({.key = "cat", .value = "3", .prev_kv = true});
  ASSERT_TRUE(put.ok()) << put.status();
  EXPECT_EQ(Print(*Decode(put->prev)), "cat=1");
  const auto gone =
      zoo_->DeleteRange({.range = {kFirst, kFirst}, .prev_kv = true});
  ASSERT_TRUE(gone.ok()) << gone.status();
  EXPECT_EQ(gone->deleted, 2);
  EXPECT_EQ(Print(*Decode(gone->prev)), "cat=3 dog=2");
}

TEST_F(PrefixedTest, Transactions) {
  const auto answer =
      Txn()
          .If(Version("cat") == 1, Version(KeysBetween(kFirst, kFirst)) == 1)
          .Then(Get(KeysWithPrefix("")), Put("eel", "3"),
                Txn().If(Version("zoo/cat") == 0).Then(Get("eel")),
                Delete({.range = {"cat", {}}, .prev_kv = true}),
                Put({.key = "dog", .value = "4", .prev_kv = true}))
          .Commit(zoo_.get());
  ASSERT_TRUE(answer.ok()) << answer.status();
  ASSERT_TRUE(answer->succeeded);
  EXPECT_EQ(Print(answer->actions[0].records), "cat=1 dog=2");
  EXPECT_EQ(Print(answer->actions[2].nested->actions[0].records), "eel=3");
  EXPECT_EQ(Print(answer->actions[3].records), "cat=1");
  EXPECT_EQ(Print(answer->actions[4].records), "dog=2");
  EXPECT_EQ(Range(*db_, {.range = {"zoo/a", "zoo/z"}}), "zoo/dog=4 zoo/eel=3");
}

TEST_F(PrefixedTest, WatchesSeeTheirOwn) {
  const auto watch = zoo_->Watch(
      {.range = {{}, kFirst}, .start = db_->revision(), .prev_kv = true});
  ASSERT_TRUE(watch.ok()) << watch.status();
  ASSERT_TRUE(db_->Put("zoo1", "outside").ok());
  ASSERT_TRUE(zoo_->Put("dog", "5").ok());
  std::string seen;
  while (seen.size() < 20) {
    const auto next = (*watch)->Next(std::chrono::seconds(10));
    ASSERT_TRUE(next.ok() && next->has_value()) << next.status();
    for (const WatchedChange& change : (*next)->changes) {
      seen += Print({change.kv}) + " ";
      if (change.prev) seen += "(" + Print({*change.prev}) + ") ";
    }
  }
  EXPECT_EQ(seen, "dog=2 dog=5 (dog=2) ");
}

TEST_F(PrefixedTest, LeasesAndLocks) {
  const auto lease = zoo_->GrantLease(100);
  ASSERT_TRUE(lease.ok());
  ASSERT_TRUE(zoo_->Put({.key = "eel", .value = "", .lease = *lease}).ok());
  ASSERT_TRUE(db_->Put({.key = "zooeel", .value = "", .lease = *lease}).ok());
  EXPECT_EQ(zoo_->GetLease(*lease)->keys, std::vector<std::string>{"eel"});
  EXPECT_TRUE(zoo_->RevokeLease(*lease).ok());

  SessionKeeper keeper;
  auto inside = Session::Open(zoo_.get(), &keeper);
  auto outside = Session::Open(db_.get(), &keeper);
  ASSERT_TRUE(inside.ok() && outside.ok());
  NamedLock in_zoo(**inside, "l");
  NamedLock in_db(**outside, "l");
  NamedLock same(**outside, "zoo/l");
  EXPECT_EQ(in_zoo.Lock(), Status::Ok());
  EXPECT_TRUE(*in_db.TryLock());
  EXPECT_FALSE(*same.TryLock());
}

// Edge cases: an empty prefix, a nested one, and one without a successor.
TEST_F(PrefixedTest, PrefixesOfAnyKind) {
  const auto all = Prefixed(db_.get(), "");
  EXPECT_EQ(Range(*all, {.range = {"zoo/", "zoo/z"}}),
            "zoo/=neighbour zoo/cat=1 zoo/dog=2");
  const auto cats = Prefixed(zoo_.get(), "cat");
  ASSERT_TRUE(cats->Put("fish", "6").ok());
  EXPECT_EQ(Range(*cats, {.range = {kFirst, kFirst}}), "fish=6");
  const auto last = Prefixed(db_.get(), "\xff");
  ASSERT_TRUE(last->Put("\xff", "7").ok());
  EXPECT_EQ(Range(*last, {.range = {kFirst, kFirst}}), "\xff=7");
  EXPECT_EQ(last->Close(), Status::Ok());
  EXPECT_TRUE(db_->Get("a").ok());
}

}  // namespace
}  // namespace strata
