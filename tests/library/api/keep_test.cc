#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "strata/prefixed.h"
#include "tests/library/api/stores.h"

namespace strata::api_test {
namespace {

constexpr Duration kKeptYear = std::chrono::hours(365 * 24);

class KeepTest : public ApiTest {
 protected:
  void SetUp() override {
    const Status kept = db_->Keep({"conf/", kKeptYear});
    if (IsEtcd() || (GetParam() == Access::kWrapped && !IsClient())) {
      EXPECT_EQ(kept.reason(), Reason::kKeepUnsupported);
      GTEST_SKIP() << "not applicable: no rules";
    }
    ASSERT_EQ(kept, Status::Ok());
  }
  // The next test may use the same store.
  void TearDown() override {
    if (IsSkipped()) return;
    for (const KeptPrefix& kept : db_->ListKeepRules().value()) {
      EXPECT_EQ(db_->RemoveKeepRule(kept.rule.prefix), Status::Ok());
    }
    CompactAll();
  }
  void CompactAll() { ASSERT_EQ(db_->Compact(Put("z", "")), Status::Ok()); }
};
INSTANTIATE_TEST_SUITE_P(, KeepTest, testing::ValuesIn(kAccesses), AccessName);

TEST_P(KeepTest, EveryReadReachesWhatARuleCovers) {
  Put("conf/same", "0");
  ASSERT_TRUE(db_->Put("conf/b", "1", kKeptYear).ok());
  const Revision then = Put("conf/a", "1");
  const Timestamp time = db_->History("conf/a").value().at(0).time.value();
  const auto deadline = db_->GetWithDeadline("conf/b").value()->deadline;
  Put("conf/a", "2");
  Delete("conf/b");
  CompactAll();
  // Before the versions have moved, and afterwards.
  for (Db* const db : {store_.other(), db_}) {
    EXPECT_EQ(Text(db->Get("conf/a", then)), "conf/a=1");
    EXPECT_EQ(Text(db->Get("conf/a", then - 1)), "(none)");
    EXPECT_EQ(db->GetWithDeadline("conf/b", then).value()->deadline, deadline);
    {
      Iterator keys =
          db->NewViewAt(time).value().NewIterator({.prefix = "conf/"});
      EXPECT_EQ(Join(keys), "conf/a=1, conf/b=1, conf/same=0");
      EXPECT_EQ(Join(keys.Reversed()), "conf/same=0, conf/b=1, conf/a=1");
    }
    EXPECT_EQ(Join(db->History("conf/b").value()), "conf/b deleted, conf/b=1");
    EXPECT_EQ(db->History("conf/a").value().at(1).time, time);
    EXPECT_EQ(
        Join(db->Changes({.prefix = "conf/", .after = then, .prev_kv = true})),
        "conf/a=2 (was 1), conf/b deleted (was 1)");
    std::string differ;
    for (const KeyDiff& key : db->Diff({.prefix = "conf/", .from = then}))
      differ += key.key();
    EXPECT_EQ(differ, "conf/aconf/b");
    EXPECT_EQ(
        db->Range({.range = {"conf/a"}, .revision = then}).status().reason(),
        Reason::kCompacted);
    if (db == store_.other()) CHECK_OK(db_->Shrink());
  }
}

TEST_P(KeepTest, WhatIsNotCoveredFailsWithAHint) {
  ASSERT_EQ(db_->Keep({"conf/secret/", Duration::zero()}), Status::Ok());
  const Revision then = Put("conf/secret/a", "1");
  Delete("conf/secret/a");
  CompactAll();
  Iterator keys = db_->NewIterator({.prefix = "conf/", .revision = then});
  keys.SeekToFirst();
  for (const Status& status :
       {db_->Get("conf/secret/a", then).status(), keys.status(),
        Status(db_->Changes({.prefix = "conf/", .after = then}).status()),
        Status(db_->Diff({.prefix = "conf/", .from = then}).status())}) {
    EXPECT_EQ(status.reason(), Reason::kCompacted);
    EXPECT_THAT(
        status.hint(),
        testing::ContainsRegex("conf/secret/.*revision [0-9]+ .2[0-9]{3}-"));
  }
  const auto gaps = db_->Gaps({.prefix = "conf/", .revision = then}).value();
  ASSERT_EQ(gaps.size(), 1U);
  EXPECT_EQ(gaps[0].begin + " " + gaps[0].end, "conf/secret/ conf/secret0");
  // The shorter rule has never seen those versions.
  ASSERT_EQ(db_->RemoveKeepRule("conf/secret/"), Status::Ok());
  EXPECT_EQ(db_->Get("conf/secret/a", then).status().reason(),
            Reason::kCompacted);
  EXPECT_EQ(db_->RemoveKeepRule("conf/secret/").code(), Code::kNotFound);
  EXPECT_EQ(db_->Keep({"a", -kKeptYear}).code(), Code::kInvalidArgument);
}

TEST_P(KeepTest, AShorterRuleDiscardsImmediately) {
  const Revision then = Put("conf/a", "1");
  Put("conf/a", "2");
  CompactAll();
  ASSERT_EQ(db_->Keep({"conf/", Duration(1)}), Status::Ok());
  EXPECT_EQ(db_->Get("conf/a", then).status().reason(), Reason::kCompacted);
  EXPECT_GT(db_->ListKeepRules().value().at(0).oldest_revision, then);
}

TEST_P(KeepTest, ABudgetWithoutAnAgeIsRefused) {
  EXPECT_EQ(db_->Keep({.prefix = "conf/", .max_bytes = 5}).code(),
            Code::kInvalidArgument);
  EXPECT_EQ(db_->ListKeepRules().value().at(0).rule.age, kKeptYear);
}

TEST_P(KeepTest, APurgeOfManyKeysIsCountedAndAFollowerCanTell) {
  for (const char* key : {"conf/m/a", "conf/m/a", "conf/m/a", "conf/m/b/1",
                          "conf/m/b/2", "conf/m/c", "conf/m/c"})
    Put(key, "v");
  const Revision deleted = Delete("conf/m/b/1");
  EXPECT_LT(db_->PurgedRevision().value(), deleted - 1);
  const auto part = Prefixed(db_, "conf/m/");
  EXPECT_EQ(part->Purge({.prefixes = {""}}).status().reason(),
            Reason::kEmptyKey);
  EXPECT_EQ(
      part->Purge({.keys = std::vector<std::string>(kPurgeNamesMax + 1, "c")})
          .status()
          .code(),
      Code::kInvalidArgument);
  const PurgeCounts counts =
      part->Purge({.keys = {"typo", "a", "b/1", "a"}, .prefixes = {"b/"}})
          .value()
          .purged;
  EXPECT_TRUE(counts.exact);
  EXPECT_EQ(counts.keys, 2U);
  EXPECT_EQ(counts.versions, 3U);
  EXPECT_THAT(counts.unmatched, testing::ElementsAre("typo"));
  EXPECT_EQ(part->History("c").value().size(), 2U);
  EXPECT_EQ(store_.other()->PurgedRevision().value(), deleted);
  for (Db* const db : {db_, store_.other()}) {
    EXPECT_EQ(db->Changes({.after = deleted - 1}).status().reason(),
              Reason::kCompacted);
    EXPECT_EQ(db->Diff({.prefix = "conf/m/b/", .from = deleted - 1})
                  .status()
                  .reason(),
              Reason::kCompacted);
    EXPECT_EQ(db->Changes({.after = deleted}).status(), Status::Ok());
    EXPECT_EQ(db->Diff({.from = deleted}).status(), Status::Ok());
  }
  EXPECT_FALSE(db_->Changes({.after = deleted - 1, .skip_gaps = true}).Valid());
}

TEST_P(KeepTest, APurgeForgetsItsKeysAlone) {
  const Revision first = Put("other", "1");
  Put("conf/ann/gone", "secret");
  const Revision then = Put("conf/ann/stays", "secret");
  Put("conf/ann/stays", "public");
  Put("other", "2");
  Delete("conf/ann/gone");
  EXPECT_EQ(Prefixed(db_, "other")->Purge({}).status().reason(),
            Reason::kEmptyKey);
  ASSERT_EQ(Prefixed(db_, "conf/ann/")->Purge({.prefix = true}).status(),
            Status::Ok());
  for (Db* const db : {db_, store_.other()}) {
    EXPECT_EQ(Join(db->History("conf/ann/gone").value()), "");
    EXPECT_EQ(Join(db->History("conf/ann/stays").value()),
              "conf/ann/stays=public");
    EXPECT_THAT(db->Get("conf/ann/stays", then).status().hint(),
                testing::HasSubstr("purged"));
    const auto gaps = db->Gaps({.revision = then}).value();
    ASSERT_EQ(gaps.size(), 1U);
    EXPECT_EQ(gaps[0].begin, "conf/ann/stays");
    EXPECT_EQ(Text(db->Get("other", first)), "other=1");
  }
  ASSERT_EQ(db_->Compact(then), Status::Ok());
  EXPECT_EQ(db_->Get("other", first - 1).status().reason(), Reason::kCompacted);
  EXPECT_EQ(Text(db_->Get("other", then)), "other=1");
}

TEST_P(KeepTest, HintsNameNoNeighbor) {
  const auto own = Prefixed(db_, "acme/");
  const Revision then = own->Put("k", "1")->revision;
  CHECK_OK(own->Put("k", "2"));
  CompactAll();
  Iterator keys = own->NewIterator({.revision = then});
  keys.SeekToFirst();
  ChangeIterator newest = own->Changes({.reverse = true});
  for (const Status& status :
       {own->Get("k", then).status(), keys.status(), newest.status(),
        own->Undo(then).status(), own->NewView(Revision(1)).status(),
        own->RevisionAt(Timestamp()).status(),
        Status(own->Diff({.from = then}).status())}) {
    EXPECT_THAT(status.ToString(),
                testing::Not(testing::ContainsRegex("conf|acme")));
  }
  EXPECT_EQ(newest.status().reason(), Reason::kCompacted);
}

TEST_P(KeepTest, APurgeBetweenTwoPagesSkipsNothing) {
  const Revision after = db_->revision();
  CHECK_OK(db_->Write(WriteBatch().Put("a", "1").Put("b", "1").Put("c", "1")));
  ChangeIterator first = db_->Changes({.after = after, .limit = 2});
  EXPECT_EQ(Join(first), "a=1, b=1");
  Delete("a");
  CHECK_OK(db_->Purge({"a"}));
  ChangesOptions next = {.page_token = first.next_page_token()};
  EXPECT_EQ(store_.other()->Changes(next).status().reason(),
            Reason::kCompacted);
  next.skip_gaps = true;
  EXPECT_EQ(Join(store_.other()->Changes(next)), "c=1");
}

TEST(TokenTest, AStoreWithoutSequencesNoticesAChangedRevision) {
  if (!IsLocal()) GTEST_SKIP() << "not applicable: it needs two stores";
  const TestStore whole(Access::kWrapped), purged(Access::kWrapped);
  CHECK_OK(whole.db()->Write(
      WriteBatch().Put("a", "1").Put("b", "1").Put("c", "1")));
  CHECK_OK(purged.db()->Write(WriteBatch().Put("b", "1").Put("c", "1")));
  ChangeIterator first = whole.db()->Changes({.limit = 2});
  EXPECT_EQ(Join(first), "a=1, b=1");
  const ChangesOptions next = {.page_token = first.next_page_token()};
  EXPECT_EQ(Join(whole.db()->Changes(next)), "c=1");
  EXPECT_EQ(purged.db()->Changes(next).status().code(), Code::kAborted);
}

// Its names exceed what a reader lists at a time.
TEST_P(KeepTest, ALargeRevisionIsReadInPages) {
  constexpr int kKeys = 1500;
  const auto name = [](int i) {
    return "conf/" + Key(i) + std::string(1000, 'k');
  };
  WriteBatch batch;
  for (int i = 0; i < kKeys; ++i) {
    if (batch.Put(name(i), Key(i)).size() < 100) continue;
    CHECK_OK(db_->Write(batch));
    batch.Clear();
  }
  const Revision after = db_->revision();
  CHECK_OK(db_->Write(WriteBatch().DeletePrefix("conf/")));
  for (int round = 0; round < 4; ++round) {
    if (round == 2) CompactAll();
    const bool reverse = round % 2 == 1;
    int read = 0;
    std::string token;
    do {
      ChangeIterator page = db_->Changes({.prefix = "conf/",
                                          .after = after,
                                          .prev_kv = true,
                                          .reverse = reverse,
                                          .limit = 1200,
                                          .page_token = token});
      for (const WatchedChange& change : page) {
        ASSERT_EQ(change.prev.value()->value,
                  Key(reverse ? kKeys - 1 - read : read));
        ++read;
      }
      ASSERT_EQ(page.status(), Status::Ok());
      token = page.next_page_token();
    } while (!token.empty());
    EXPECT_EQ(read, kKeys);
  }
}

}  // namespace
}  // namespace strata::api_test
