// Each test damages one place of a scripted store, and expects the repair to
// lose nothing else.

#include "library/embedded/testing/repair_losses.h"

#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "engine/key_value.h"

namespace strata {
namespace {

// --- puts from the log ---

std::map<std::string, std::optional<Timestamp>> DeadlinesOf(Db* db) {
  std::map<std::string, std::optional<Timestamp>> deadlines;
  for (const KeyValue& kv : db->NewIterator())
    deadlines[std::string(kv.key)] =
        db->GetWithDeadline(kv.key).value()->deadline;
  return deadlines;
}

class LoggedPutsTest : public RepairLossesTest,
                       public testing::WithParamInterface<int> {};
INSTANTIATE_TEST_SUITE_P(DeletesAndRules, LoggedPutsTest, testing::Range(0, 4));

TEST_P(LoggedPutsTest, KeepTheirDeadlinesAndTheirPlaceInTheJournal) {
  const bool deletes = (GetParam() & 1) != 0;
  const bool keeps = (GetParam() & 2) != 0;
  auto db = Open("/first");
  if (keeps) CHECK_OK(db->Keep({"", Duration::max()}));
  for (int i = 0; i < 40; ++i) CHECK_OK(db->Put(Numbered("cart/", i), ""));
  CopyToOld(db.get());
  db = Open("/old");
  for (int i = 0; i < 40; ++i) {
    // The batch's keys are deliberately not in key order.
    WriteBatch batch;
    batch.Put(Numbered("visit/", i), "");
    if (deletes) batch.Delete(Numbered("cart/", i));
    batch.Put(Numbered("token/", i), "abc", std::chrono::hours(1 + i));
    batch.Put(Numbered("order/", i), Numbered("paid ", i));
    CHECK_OK(db->By("shop")->Write(batch));
  }
  CHECK_OK(db->Compact(db->revision()));
  // Shrinking leaves no older state of the database in the file.
  CHECK_OK(db->Shrink());
  const auto deadlines = DeadlinesOf(db.get());
  const auto changes = ChangesOf(db.get(), {.skip_gaps = true});
  CHECK_OK(db->Close());
  CHECK_OK(env_.RemoveAll("/old/member/index"));
  WipePagesWith("paid 1020");

  const RepairReport report = Repair();
  EXPECT_FALSE(report.complete);
  EXPECT_EQ(report.uncertain_deadline_count, 0U);
  db = Open("/new");
  EXPECT_EQ(DeadlinesOf(db.get()), deadlines);
  if (!keeps) return;
  EXPECT_EQ(ChangesOf(db.get(), {.skip_gaps = true}), changes);
}

// --- puts from free pages ---

TEST_F(RepairLossesTest, ACompactedPutFromAFreePageIsNotSavedAgain) {
  auto db = Open("/first");
  CHECK_OK(db->Keep({"conf", Duration::max()}));
  for (int i = 0; i < 200; ++i) {
    CHECK_OK(db->Put(Numbered("order/", i), std::string(100, '.')));
    if (i == 100) CHECK_OK(db->Put("conf", "first value"));
  }
  CHECK_OK(db->Put("conf", "second"));
  CHECK_OK(db->Delete("conf"));
  CHECK_OK(db->Put("order/last", ""));
  CHECK_OK(db->Snapshot("/backup"));
  const std::string early = ReadFile(&env_, "/backup", 1 << 30).value();
  const size_t page = early.find("first value") / page_bytes_;
  const std::string free_page = early.substr(page * page_bytes_, page_bytes_);
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CHECK_OK(db->Put("conf", "third"));
  CopyToOld(db.get());
  WipePagesWith("order/1100");
  AppendAsFreePage(free_page);

  Repair();
  db = Open("/new");
  const std::vector<std::string> values = {"third", "deleted", "second",
                                           "first value"};
  EXPECT_EQ(ValuesOf(db.get(), "conf"), values);
  CHECK_OK(db->Compact(db->Put("order/new", "")->revision));
  CHECK_OK(db->Shrink());
  EXPECT_EQ(ValuesOf(db.get(), "conf"), values);
  const auto deleted = db->Get("conf", Revision(205));
  EXPECT_TRUE(deleted.ok() && !deleted->has_value()) << deleted.status();
}

// A compaction erases rows some time after it has saved their versions.
TEST_F(RepairLossesTest, ASavedPutDoesNotOutliveItsLostDelete) {
  auto db = Open("/first");
  CHECK_OK(db->Keep({"conf", Duration::max()}));
  const Revision put = db->Put("conf", "first value")->revision;
  for (int i = 0; i < 200; ++i) {
    CHECK_OK(db->Put(Numbered("order/", i), std::string(100, '.')));
    if (i == 100) CHECK_OK(db->Delete("conf"));
  }
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CopyToOld(db.get());
  engine::Batch unerased;
  unerased.Put(engine::Table::kKey,
               engine::RevisionKey({put, 0}, /*tombstone=*/false).view(),
               engine::EncodeKeyValue({"conf", put, put, 1, "first value"}));
  WriteRows(kOldFile, unerased);
  WipePagesWith("order/1100");

  Repair();
  db = Open("/new");
  EXPECT_FALSE(db->Get("conf").value().has_value());
  EXPECT_EQ(ValuesOf(db.get(), "conf"),
            (std::vector<std::string>{"deleted", "first value"}));
}

TEST_F(RepairLossesTest, ALostDeadlineIsReportedDespiteALeaseOrAnUpdate) {
  const auto first = Open("/first");
  const LeaseId lease = first->GrantLease(100'000).value();
  for (int i = 0; i < 400; ++i) {
    CHECK_OK(first->Put({.key = Numbered("token/", i),
                         .lease = lease,
                         .ttl = std::chrono::hours(1 + i * i)}));
  }
  CopyToOld(first.get());
  const auto old = Open("/old");
  const std::string before = OldBytes();
  CHECK_OK(old->Update("token/1007", [](auto) { return "renewed"; }));
  CHECK_OK(old->Close());
  // Only the log has the update then, as after a crash.
  CHECK_OK(WriteFileAtomically(&env_, kOldFile, before));
  CHECK_OK(env_.RemoveAll("/old/member/index"));
  WipeTable("strataDeadlines");

  EXPECT_EQ(Repair().uncertain_deadline_count, 400U);
  EXPECT_EQ(ValuesOf(Open("/new").get(), "token/1007").at(0), "renewed");
}

// If the database's list of tables fills two leaf pages, the first leaf looks
// like a complete root page of a database that lacks the later tables.
TEST_F(RepairLossesTest, TheFirstLeafOfTheTableNamesIsNotAWholeRoot) {
  page_bytes_ = 4096;
  const auto old = Open("/old");
  CHECK_OK(old->Put("conf", "value"));
  const auto time = old->History("conf")->at(0).time;
  CHECK_OK(old->Close());
  auto file = engine::btree::Inspection::Open(&env_, kOldFile).value();
  const uint64_t root = file->TreeOf(file->metas().Newest()).meta.root.root;
  file = nullptr;
  std::string leaf = OldBytes().substr(root * page_bytes_, page_bytes_);
  constexpr size_t kCountAt = 10;
  --leaf[kCountAt];  // drops the last name, which is that of the times
  WipePagesWith("strataTimes");
  for (const size_t meta : {0, 1}) WipePage(meta);
  AppendAsFreePage(leaf);

  EXPECT_TRUE(Repair().complete);
  EXPECT_EQ(Open("/new")->History("conf")->at(0).time, time);
}

// --- the check of the result ---

// The fault is a row on an intact page, so only a check of the rows finds it.
TEST_F(RepairLossesTest, AResultThatFailsItsCheckIsNotInstalled) {
  auto db = Open("/first");
  CHECK_OK(db->Put("key", "value"));
  CopyToOld(db.get());
  db = nullptr;
  const std::string before = OldBytes();
  std::string staged;
  env_.SetObserver([&staged](const DiskAccess& access) {
    if (!access.path.starts_with("/old") && access.path.ends_with("/snap/db"))
      staged = access.path;
  });
  for (const engine::Table table :
       {engine::Table::kKept, engine::Table::kKey}) {
    staged.clear();
    const auto inject = [&](const RepairProgress& now) {
      if (staged.empty() || now.done != 0) return true;
      engine::Batch batch;
      batch.Put(table, "v", "not a valid row");
      WriteRows(std::string(staged), batch);
      return true;
    };
    const Status failed =
        RepairStore("/old", "/new",
                    {.keep_revision = true, .progress = inject, .env = &env_})
            .status();
    EXPECT_EQ(failed.code(), Code::kInternal);
    EXPECT_NE(failed.message().find("fails its own check"), std::string::npos)
        << failed;
    EXPECT_FALSE(env_.Exists("/new/member"));
    EXPECT_FALSE(env_.Exists("/new/repair-report.json"));
    EXPECT_EQ(OldBytes(), before);
  }
  env_.SetObserver(nullptr);
  EXPECT_TRUE(Repair().complete);
}

}  // namespace
}  // namespace strata
