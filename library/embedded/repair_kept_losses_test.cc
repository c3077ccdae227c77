// Each test damages a store that keeps history, and expects the repair to lose
// no other part of the past.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "engine/history/table.h"
#include "engine/store/deadline_rows.h"
#include "library/embedded/testing/repair_losses.h"

namespace strata {
namespace {

// The keys and values of a prefix at a revision, or "refused".
std::string RangeAt(Db* db, std::string_view prefix, Revision at) {
  Iterator range = db->NewIterator({.prefix = prefix, .revision = at});
  std::string text;
  for (const KeyValue& kv : range)
    text.append(kv.key).append("=").append(kv.value).append(" ");
  if (range.status().reason() == Reason::kCompacted) return "refused";
  EXPECT_EQ(range.status(), Status::Ok());
  return text;
}

TEST_F(RepairLossesTest, APurgedPastWhoseMarkIsLostIsNotAnAbsentKey) {
  const auto first = Open("/first");
  const Revision leaked = first->Put("password", "hunter2").value().revision;
  CHECK_OK(first->Put("password", "rotated"));
  CHECK_OK(first->Purge({.key = "password"}));
  CopyToOld(first.get());
  const std::string mark =
      engine::keep::RowKeyOf(engine::keep::kMarkRow, "password");
  ASSERT_NE(OldBytes().find(mark), std::string::npos);
  env_.FlipBit(kOldFile, OldBytes().rfind(mark) + mark.size() + 1, 0);

  EXPECT_FALSE(Repair().complete);
  const auto db = Open("/new");
  EXPECT_EQ(RangeAt(db.get(), "", leaked), "refused");
  EXPECT_EQ(RangeAt(db.get(), "", leaked + 1), "password=rotated ");
}

// In the backup of a compressed store, a page of the B+tree does not record the
// checksums of its children. A flipped bit must still not cost a whole page.
TEST_F(RepairLossesTest, OneBitOfABackupDoesNotCostItsPageOfKeptHistory) {
  const auto db =
      Db::Open("/first", {.env = &env_, .compression = Compression::kZstd})
          .value();
  for (const char* prefix : {"conf", "logs"})
    CHECK_OK(db->Keep({prefix, Duration::max()}));
  CHECK_OK(db->Put("conf", "first"));
  CHECK_OK(db->Put("conf", "second"));
  Random random(1);
  // Write enough versions that the table of kept history gets a page of its
  // own.
  for (int i = 0; i < 60; ++i)
    CHECK_OK(db->Put("logs", std::to_string(random.Next())));
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CHECK_OK(db->Snapshot("/backup"));
  FlipBitOfKeptRow({&engine::keep::kJournalRow, 1}, "/backup");

  EXPECT_FALSE(
      RepairStore("/backup", "/new", {.keep_revision = true, .env = &env_})
          ->complete);
  const auto repaired = Open("/new");
  EXPECT_EQ(repaired->ListKeepRules()->size(), 2U);
  EXPECT_EQ(RangeAt(repaired.get(), "conf", Revision(2)), "conf=first ");
}

TEST_F(RepairLossesTest, ALostJournalLeavesTheMarksOnItsPageInForce) {
  page_bytes_ = 4096;
  auto db = Open("/first");
  CHECK_OK(db->Keep({"", Duration::max()}));
  CHECK_OK(db->Put("password", "hunter2"));
  CHECK_OK(db->Put("password", "rotated"));
  Random random(1);
  // Write enough versions that the table of kept history gets a page of its
  // own.
  for (int i = 0; i < 60; ++i)
    CHECK_OK(
        db->Put(i % 2 == 0 ? "conf" : "user", std::to_string(random.Next())));
  CHECK_OK(db->Purge({.key = "password"}));
  CopyToOld(db.get());
  FlipBitOfKeptRow({&engine::keep::kJournalRow, 1});

  Repair();
  db = Open("/new");
  EXPECT_EQ(RangeAt(db.get(), "password", Revision(2)), "refused");
  EXPECT_EQ(RangeAt(db.get(), "", Revision(3)), "password=rotated ");
}

// A free page still has the purged version. The test damages the row with the
// sizes of kept history, so the repair cannot trust the journal, which lists
// the kept changes. Only the row that marks the key as purged then shows the
// purge.
TEST_F(RepairLossesTest, APurgedVersionDoesNotReturnFromAFreePage) {
  page_bytes_ = 4096;
  auto db = Open("/first");
  CHECK_OK(db->Keep({"", Duration::max()}));
  const Revision leaked = db->Put("password", "hunter2")->revision;
  CHECK_OK(db->Put("password", "rotated"));
  Random random(1);
  // Write enough versions that the table of kept history gets a page of its
  // own.
  for (int i = 0; i < 60; ++i)
    CHECK_OK(db->Put("other", std::to_string(random.Next())));
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CopyToOld(db.get());
  const size_t page = OldBytes().find("vpassword") / page_bytes_;
  const std::string free_page =
      OldBytes().substr(page * page_bytes_, page_bytes_);
  CHECK_OK(db->Purge({.key = "password"}));
  CHECK_OK(env_.RemoveAll("/old"));
  CopyToOld(db.get());
  FlipBitOfKeptRow({&engine::keep::kProgressRow, 1});
  AppendAsFreePage(free_page);

  Repair();
  db = Open("/new");
  EXPECT_EQ(db->Get("password", leaked).status().reason(), Reason::kCompacted);
  EXPECT_EQ(ValuesOf(db.get(), "password"),
            std::vector<std::string>{"rotated"});
}

// At every third revision, only a key without a rule changes. The journal,
// which lists the kept changes, has no entry for those revisions, and the store
// must conclude that the kept keys were unchanged then.
TEST_F(RepairLossesTest, LostVersionsOfOneKeyLeaveTheOthersReadableByTime) {
  auto db = Open("/first");
  CHECK_OK(db->Keep({"conf/", Duration::max()}));
  Random random(1);
  std::vector<std::pair<Timestamp, std::string>> states;
  for (int i = 0; i < 200; ++i) {
    CHECK_OK(db->Put("conf/a", std::to_string(random.Next())));
    CHECK_OK(db->Put("conf/z", std::to_string(i)));
    CHECK_OK(db->Put("unkept", ""));
    states.emplace_back(db->History("unkept")->at(0).time.value(),
                        std::to_string(i));
  }
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CopyToOld(db.get());
  FlipBitOfKeptRow("vconf/a");

  EXPECT_GT(Repair().lost_version_count, 1U);
  db = Open("/new");
  for (const auto& [time, value] : states) {
    const auto revision = db->RevisionAt(time);
    ASSERT_EQ(revision.status(), Status::Ok());
    EXPECT_EQ(RangeAt(db.get(), "conf/z", *revision), "conf/z=" + value + " ");
  }
}

// The table of deadlines no longer has the old version's deadline, so the
// repair must take it from kept history.
TEST_F(RepairLossesTest, AKeptVersionKeepsItsDeadline) {
  auto db = Open("/first");
  CHECK_OK(db->Keep({"token", Duration::max()}));
  const Revision put = db->Put("token", "abc", std::chrono::hours(1))->revision;
  const auto deadline = db->GetWithDeadline("token").value()->deadline;
  CHECK_OK(db->Delete("token"));
  for (int i = 0; i < 200; ++i)
    CHECK_OK(db->Put(Numbered("order/", i), std::string(100, '.')));
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->EraseCompacted());
  CopyToOld(db.get());
  engine::Batch sweep;
  sweep.Erase(engine::Table::kDeadlines, engine::DeadlineBlockKey({put, 0}));
  WriteRows(kOldFile, sweep);
  WipePagesWith("order/1100");

  Repair();
  db = Open("/new");
  const std::string_view key = "token";
  EXPECT_EQ(db->NewPartialView(put)->GetDeadlines({&key, 1}).value().at(0),
            deadline);
}

TEST_F(RepairLossesTest, AKeptVersionKeepsItsDeadlineWithoutThatTable) {
  auto db = Open("/first");
  CHECK_OK(db->Keep({"token/", Duration::max()}));
  for (int i = 0; i < 400; ++i)  // gives the table pages of its own
    CHECK_OK(db->Put(Numbered("token/", i), "", std::chrono::hours(1 + i * i)));
  const std::string_view key = "token/1000";
  const auto put = db->GetWithDeadline(key).value().value();
  const Revision at = db->revision();
  CHECK_OK(db->Compact(db->Delete(key)->revision));
  CHECK_OK(db->Shrink());
  CopyToOld(db.get());
  WipeTable("strataDeadlines");

  Repair();
  db = Open("/new");
  EXPECT_EQ(db->NewPartialView(at)->GetDeadlines({&key, 1}).value().at(0),
            put.deadline);
}

// The write-ahead log has a new rule that was set after a purge. The damage
// leaves the tables of kept history and of times either lost, or newer than the
// point from which the repair replays that log.
class LostRulesTest : public RepairLossesTest {
 protected:
  void SetUp() override {
    auto db = Open("/first");
    CHECK_OK(db->Keep({"conf/", Duration::max()}));
    CHECK_OK(db->Put("password", "hunter2"));
    CHECK_OK(db->Purge({.key = "password"}));
    CopyToOld(db.get());
    db = Open("/old");
    CHECK_OK(db->Keep({"logs/", Duration::max()}));
    for (int i = 0; i < 400; ++i) {
      CHECK_OK(db->Put("conf/a", std::to_string(random_.Next())));
      if (i > 0) continue;
      const auto history = db->History("conf/a").value();
      first_put_ = history.at(0).kv->mod_revision;
      first_value_ = history.at(0).kv->value;
      first_time_ = history.at(0).time.value();
    }
    // The repair learns of the compaction from the index files. Add many keys,
    // because a small store writes no index file.
    WriteBatch batch;
    for (int i = 0; i < 20'000; ++i) batch.Put(Numbered("other/", i), "");
    CHECK_OK(db->Write(batch));
    CHECK_OK(db->Delete("other/1000"));
    CHECK_OK(db->Compact(db->revision()));
    CHECK_OK(db->Shrink());
    CHECK_OK(db->Close());
    // Each root page of the database has the name of the table "alarm".
    WipePagesWith("alarm");
    for (const size_t meta : {0, 1}) WipePage(meta);
  }

  Random random_{1};
  Revision first_put_;
  std::string first_value_;
  Timestamp first_time_;
};

TEST_F(LostRulesTest, TheReplayDoesNotDiscardTheIntactVersions) {
  CHECK_OK(
      RepairStore("/old", "/new",
                  {.disable_auth = true, .keep_revision = true, .env = &env_}));
  const auto db = Open("/new");
  const auto found = db->Get("conf/a", first_put_);
  ASSERT_EQ(found.status(), Status::Ok());
  EXPECT_EQ(found->value()->value, first_value_);
}

TEST_F(LostRulesTest, ALostEntryMayHaveBeenAPurge) {
  const std::string wal = "/old/member/wal/";
  const auto names = env_.List(wal).value();
  for (const std::string& name : names) {
    const std::string bytes = ReadFile(&env_, wal + name, 1 << 30).value();
    if (const size_t at = bytes.find(first_value_); at != std::string::npos)
      env_.FlipBit(wal + name, at, 0);
  }
  const RepairReport report =
      RepairStore("/old", "/new",
                  {.disable_auth = true, .keep_revision = true, .env = &env_})
          .value();
  EXPECT_TRUE(std::ranges::any_of(report.warnings, [](const auto& warning) {
    return warning.find("purge or change of a rule") != std::string::npos;
  }));
}

TEST_F(LostRulesTest, NoFloorGetsTheTimeOfAnEarlierEntry) {
  CHECK_OK(
      RepairStore("/old", "/new",
                  {.disable_auth = true, .keep_revision = true, .env = &env_}));
  const auto rules = Open("/new")->ListKeepRules().value();
  ASSERT_FALSE(rules.empty());
  for (const KeptPrefix& rule : rules) {
    EXPECT_GT(rule.oldest_revision, first_put_);
    EXPECT_GT(rule.oldest_time.value_or(Timestamp::max()), first_time_);
  }
}

// With every root page of the database lost, only the index files show how far
// the store was compacted.
TEST_F(RepairLossesTest, ADeleteWithoutItsPutProvesACompaction) {
  const auto old = Open("/old");
  CHECK_OK(old->Put("password", "hunter2"));
  WriteBatch batch;  // a smaller store has no index file
  for (int i = 0; i < 20'000; ++i) batch.Put(Numbered("other/", i), "");
  const Revision later = old->Write(batch)->revision;
  CHECK_OK(old->Delete("password"));
  CHECK_OK(old->Compact(old->revision()));
  CHECK_OK(old->EraseCompacted());
  CHECK_OK(old->Close());
  WipePagesWith("alarm");
  for (const size_t meta : {0, 1}) WipePage(meta);

  CHECK_OK(
      RepairStore("/old", "/new",
                  {.disable_auth = true, .keep_revision = true, .env = &env_}));
  EXPECT_EQ(RangeAt(Open("/new").get(), "password", later), "refused");
}

// Two rules keep the history of conf/ and logs/ from revision kFloor on. Each
// key also has a version from before that revision, which the journal (the list
// of kept changes) does not have.
class KeptLossesTest : public RepairLossesTest {
 protected:
  static constexpr int kKeys = 10;
  static constexpr Revision kFloor{1 + 2 * kKeys};
  static constexpr const char* kPrefixes[] = {"conf/", "logs/"};

  void SetUp() override {
    truth_ = Open("/first");
    for (int i = 0; i < kKeys; ++i) PutBoth(i);
    CHECK_OK(truth_->Compact(kFloor));
    for (const char* prefix : kPrefixes)
      CHECK_OK(truth_->Keep({prefix, Duration::max()}));
    for (int i = 0; i < 400; ++i) {
      PutBoth(i % kKeys);
      if (i % 7 != 0) continue;
      WriteBatch batch;
      for (const char* prefix : kPrefixes)
        batch.Delete(Numbered(prefix, i / 7 % kKeys));
      CHECK_OK(truth_->By("bob")->Write(batch));
    }
    CHECK_OK(truth_->Compact(truth_->revision()));
    CHECK_OK(truth_->Shrink());
    ASSERT_NE(RangeAt(truth_.get(), "conf/", kFloor), "refused");
    CopyToOld(truth_.get());
    intact_ = OldBytes();
    const auto file = engine::btree::Inspection::Open(&env_, kOldFile).value();
    engine::btree::MapPages(
        file->TreeOf(file->metas().Newest()),
        [](const Status&) { return true; },
        [&](const engine::btree::Checker::Visit& visit) {
          if (!visit.page.is_leaf() || visit.bucket.empty() ||
              visit.bucket[0] != "strataKept")
            return;
          engine::btree::Item item;
          for (int i = 0; i < visit.page.count() && visit.page.Get(i, &item);
               ++i) {
            rows_.push_back(
                {std::string(item.key),
                 static_cast<size_t>(item.value.data() - file->data()),
                 visit.id.value()});
          }
        });
  }

  void PutBoth(int key) {
    for (const char* prefix : kPrefixes) {
      CHECK_OK(truth_->By("ann")->Put(Numbered(prefix, key),
                                      std::to_string(random_.Next())));
    }
  }

  struct Row {
    std::string key;
    size_t value_offset;
    size_t page;
  };
  // The first row of kept history from `start` on. A block is named after its
  // last item, so this is the block that has the item `start`.
  const Row& RowOf(std::string_view start) const {
    const auto row = std::ranges::lower_bound(rows_, start, {}, &Row::key);
    CHECK(row != rows_.end() && row->key.starts_with(start[0]));
    return *row;
  }
  void FlipBitIn(const Row& row) {
    env_.FlipBit(kOldFile, row.value_offset + 5, 0);
  }
  void Heal() { CHECK_OK(WriteFileAtomically(&env_, kOldFile, intact_)); }

  // Every kind of read gives what it gave before the damage.
  void ExpectWholePast(Db* db, const char* prefix) {
    for (Revision at = kFloor; at < truth_->revision(); at = at + 37) {
      SCOPED_TRACE(testing::Message() << prefix << " at " << at);
      ASSERT_EQ(RangeAt(db, prefix, at), RangeAt(truth_.get(), prefix, at));
      const auto undo = db->Undo(at, {.prefix = prefix, .dry_run = true});
      ASSERT_TRUE(undo.ok() && undo->complete) << undo.status();
      DiffIterator diff = db->Diff({.prefix = prefix, .from = at});
      for (const KeyDiff& key : diff)
        EXPECT_TRUE(key.key().starts_with(prefix));
      ASSERT_EQ(diff.status(), Status::Ok());
    }
    const ChangesOptions all = {.prefix = prefix, .after = kFloor};
    EXPECT_EQ(ChangesOf(db, all), ChangesOf(truth_.get(), all));
  }

  // Checks that no read returns a wrong result. If the repair's report lists
  // all lost versions, a get may fail only for one of those. Returns the number
  // of range reads that were refused.
  int ExpectRightOrRefused(Db* db, const RepairReport& report,
                           const char* prefix) {
    int refused = 0;
    for (Revision at = kFloor; at < truth_->revision(); at = at + 5) {
      SCOPED_TRACE(testing::Message() << prefix << " at " << at);
      const std::string range = RangeAt(db, prefix, at);
      if (range != "refused") {
        EXPECT_EQ(range, RangeAt(truth_.get(), prefix, at));
        continue;
      }
      ++refused;
      for (int i = 0; i < kKeys; ++i)
        ExpectRightOrNamed(db, report, Numbered(prefix, i), at);
    }
    return refused;
  }

  void ExpectRightOrNamed(Db* db, const RepairReport& report,
                          const std::string& key, Revision at) {
    const auto expected = truth_->Get(key, at).value();
    const auto found = db->Get(key, at);
    if (found.ok()) {
      EXPECT_EQ(*found ? (**found)->value : "absent",
                expected ? (*expected)->value : "absent")
          << key;
      return;
    }
    EXPECT_EQ(found.status().reason(), Reason::kCompacted);
    if (!expected || report.complete_revision == Revision(1)) return;
    const auto is_it = [&](const RepairReport::Key& lost) {
      return lost.key == key &&
             lost.revision == std::max((*expected)->mod_revision, kFloor);
    };
    EXPECT_TRUE(std::ranges::any_of(report.lost_versions, is_it)) << key;
  }

  Random random_{1};
  std::unique_ptr<Db> truth_;
  std::string intact_;     // the bytes of the undamaged file
  std::vector<Row> rows_;  // of kept history, in order
};

TEST_F(KeptLossesTest, ALostBlockClosesOnlyItsOwnKeys) {
  FlipBitIn(RowOf("vlogs/1005"));
  const RepairReport report = Repair();
  EXPECT_FALSE(report.complete);
  ASSERT_FALSE(report.lost_versions.empty());
  std::set<std::string> lost_keys;
  for (const RepairReport::Key& lost : report.lost_versions)
    lost_keys.insert(lost.key);
  EXPECT_TRUE(lost_keys.contains("logs/1005"));
  EXPECT_LT(lost_keys.size(), size_t{kKeys});

  const auto db = Open("/new");
  ExpectWholePast(db.get(), "conf/");
  EXPECT_GT(ExpectRightOrRefused(db.get(), report, "logs/"), 0);
  for (int i = 0; i < kKeys; ++i) {
    const std::string key = Numbered("logs/", i);
    if (!lost_keys.contains(key)) ExpectWholePast(db.get(), key.c_str());
  }
  const auto rules = db->ListKeepRules().value();
  EXPECT_FALSE(rules.at(0).lost);
  EXPECT_TRUE(rules.at(1).lost);
}

TEST_F(KeptLossesTest, TheVersionsRebuildALostJournal) {
  for (const Row& row : rows_) {
    if (!row.key.starts_with('j') && !row.key.starts_with('s')) continue;
    Heal();
    FlipBitIn(row);
    const RepairReport report = Repair();
    EXPECT_EQ(report.complete, row.key.starts_with('s'));
    EXPECT_EQ(report.lost_version_count, 0U);
    const auto db = Open("/new");
    for (const char* prefix : kPrefixes) ExpectWholePast(db.get(), prefix);
    for (const WatchedChange& change : truth_->Changes({.skip_gaps = true})) {
      EXPECT_EQ(db->RevisionAt(change.time.value()).value(),
                truth_->RevisionAt(change.time.value()).value());
    }
  }
}

TEST_F(KeptLossesTest, WithoutTheJournalOnlyTheDamagedRuleIsClosed) {
  FlipBitIn(RowOf("j"));
  FlipBitIn(RowOf("vlogs/1005"));
  const RepairReport report = Repair();
  const auto db = Open("/new");
  ExpectWholePast(db.get(), "conf/");
  EXPECT_GT(ExpectRightOrRefused(db.get(), report, "logs/"), 0);
}

TEST_F(KeptLossesTest, TheVersionBeforeALostPutNamesItsKey) {
  const std::string key = "conf/1003";
  const Record current = truth_->Get(key).value().value();
  WipePagesWith(current->value);
  for (const Row& row : rows_) {
    if (row.key.starts_with('j')) FlipBitIn(row);
  }
  const RepairReport report = Repair();
  EXPECT_EQ(std::ranges::count(report.lost_keys, key, &RepairReport::Key::key),
            1);
  EXPECT_EQ(Open("/new")->Get(key, current->mod_revision).status().reason(),
            Reason::kCompacted);
}

TEST_F(KeptLossesTest, NoLostRowOrPageMakesAReadWrong) {
  for (const Row& row : rows_) {
    for (const bool wipes : {false, true}) {
      SCOPED_TRACE(Printable(row.key) + (wipes ? ", its page" : ""));
      Heal();
      wipes ? WipePage(row.page) : FlipBitIn(row);
      const RepairReport report = Repair();
      const auto db = Open("/new");
      for (const char* prefix : kPrefixes)
        ExpectRightOrRefused(db.get(), report, prefix);
    }
  }
}

// A lost part of the key table may have held changes of any key. That must make
// keys unknown only in the revisions of that part, and not in earlier ones.
TEST_F(KeptLossesTest, ALaterHoleDoesNotSpreadTheLossOfOneKey) {
  FlipBitIn(RowOf("vlogs/1005"));
  Repair();
  auto db = Open("/new");
  for (int i = 0; i < 100; ++i)
    CHECK_OK(db->Put(Numbered("other/", i), std::string(100, '.')));
  CHECK_OK(env_.RemoveAll("/old"));
  CopyToOld(db.get());
  db = nullptr;
  WipePagesWith("other/1050");
  EXPECT_FALSE(Repair().uncertain_revisions.empty());
  db = Open("/new");
  const Revision early = kFloor + 100;
  EXPECT_EQ(RangeAt(db.get(), "conf/", early),
            RangeAt(truth_.get(), "conf/", early));
  EXPECT_EQ(RangeAt(db.get(), "logs/", early), "refused");
}

}  // namespace
}  // namespace strata
