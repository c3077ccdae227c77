#include "strata/repair.h"

#include <gtest/gtest.h>

#include "engine/btree/zstd/dictionary_files.h"
#include "engine/store/lease_table.h"
#include "library/embedded/testing/repair_model.h"
#include "tests/harness/eventually.h"

namespace strata::repair_model {
namespace {

// A reader walks no pages when it opens, like a writer of a large file.
void ExpectNoticedOrRight(FakeEnv* env, const Contents& truth) {
  for (const bool read_only : {true, false}) {
    const auto db = OpenOn(env, "/old", {.read_only = read_only});
    const auto got = db.ok() ? Contents::Of(db->get()) : db.status();
    EXPECT_TRUE(got.ok() ? *got == truth
                         : got.status().code() == Code::kDataLoss)
        << got.status();
    EXPECT_EQ(got.ok(),
              got.status().hint().find("db repair") == std::string::npos)
        << got.status();
  }
}

class RepairModelTest : public testing::TestWithParam<int> {
 protected:
  // --gtest_shuffle --gtest_repeat=N tries other seeds.
  const uint64_t seed_ =
      GetParam() + (GTEST_FLAG_GET(shuffle)
                        ? 8 * testing::UnitTest::GetInstance()->random_seed()
                        : 0);
  Random random_{seed_};
  const Victim victim_{seed_,
                       {.compressed = (seed_ & 1) != 0,
                        .compacted = (seed_ & 2) != 0,
                        .crashed = (seed_ & 4) != 0,
                        .indexed = seed_ % 3 != 0}};
};
INSTANTIATE_TEST_SUITE_P(Seeds, RepairModelTest, testing::Range(0, 8));

TEST_P(RepairModelTest, DamageOfTheDatabase) {
  for (int kind = 0; kind < static_cast<int>(Harm::kCount); ++kind) {
    SCOPED_TRACE(testing::Message() << "seed " << seed_ << ", harm " << kind);
    const auto harm = static_cast<Harm>(kind);
    const auto env = victim_.Copy();
    Inflict(harm, victim_, &random_, env.get());
    const Repaired repaired = RepairAndCheck(env.get(), victim_.truth);
    EXPECT_TRUE(harm > Harm::kRoot || repaired.report.complete)
        << testing::PrintToString(repaired.report.warnings)
        << testing::PrintToString(repaired.report.faults);
    // These may take both copies of a dictionary that are in the file.
    const bool is_wide = (harm >= Harm::kEnd && harm <= Harm::kFirstRun) ||
                         harm >= Harm::kLiveCopy;
    const bool indexed = seed_ % 3 != 0;
    if (indexed) ExpectNoNeedlessDoubt(victim_, env.get(), repaired);
    if (!is_wide || (seed_ & 1) == 0 || indexed) {
      EXPECT_EQ(NeedlesslyLost(victim_, env.get(), repaired.contents),
                std::vector<std::string>());
    }
    if (harm >= Harm::kStalePage)
      ExpectNoticedOrRight(env.get(), victim_.truth);
  }
}

TEST_P(RepairModelTest, LostAndMisdirectedWrites) {
  for (const bool lost : {true, false}) {
    const auto env = victim_.Copy();
    const auto db = victim_.Open(env.get(), "/old");
    ASSERT_TRUE(db->Put("last", std::string(3000, 'l')).ok());
    const Contents truth = Contents::Of(db.get()).value();
    const uint64_t skip = random_.Below(4);
    const uint64_t offset = random_.Below(victim_.map.pages.size()) * kPage;
    env->Inject(lost ? DiskFault::LostWrite(kDamagedDb, skip)
                     : DiskFault::MisdirectedWrite(kDamagedDb, offset, skip));
    db->Close().IgnoreError();
    env->Crash(PowerLoss::Everything());
    env->ClearFaults();
    const Repaired repaired = RepairAndCheck(env.get(), truth);
    EXPECT_TRUE(!lost || repaired.contents.values == truth.values);
    ExpectNoticedOrRight(env.get(), truth);
  }
}

TEST_P(RepairModelTest, DamageOfAllFiles) {
  for (const Harm harm : {Harm::kCount, Harm::kRoot, Harm::kScattered}) {
    SCOPED_TRACE(testing::Message()
                 << "seed " << seed_ << ", harm " << static_cast<int>(harm));
    const auto env = victim_.Copy();
    Inflict(harm, victim_, &random_, env.get());
    for (const std::string folder :
         {"/old/member/wal/", "/old/member/index/"}) {
      if (!env->Exists(folder)) continue;
      const std::vector<std::string> names = env->List(folder).value();
      for (const std::string& name : names) {
        const size_t size =
            BytesOf(env.get(), folder + name).find_last_not_of('\0') + 1;
        if (size < 3000) continue;
        if (random_.Below(4) != 0)
          env->FlipBit(folder + name, size - 1 - random_.Below(3000), 2);
        if (random_.Below(4) == 0) CHECK_OK(env->Remove(folder + name));
      }
    }
    RepairAndCheck(env.get(), victim_.truth);
  }
}

TEST(RepairTest, TheIndexNamesExactlyTheLostKeys) {
  const Victim victim(1, {});
  const auto env = victim.Copy();
  const std::vector<uint64_t> leaves = victim.Pages("key");
  for (size_t i = 50; i < 100; ++i)
    env->FlipBit(kDamagedDb, leaves[i] * kPage + 99, 0);
  const auto [report, got] = RepairAndCheck(env.get(), victim.truth);
  EXPECT_GT(report.lost_key_count, 0u);
  EXPECT_EQ(report.lost_key_count + report.keys, victim.truth.values.size());
  EXPECT_EQ(report.uncertain_key_count, 0u);
  EXPECT_FALSE(report.lost_revisions.empty());
  EXPECT_TRUE(report.incomplete_tables.empty());
  EXPECT_EQ(got.leases, victim.truth.leases);

  const RepairReport brief =
      RepairStore("/old", "/brief", {.max_listed = 1, .env = env.get()})
          .value();
  EXPECT_EQ(brief.lost_keys.size(), 1u);
  EXPECT_EQ(brief.lost_key_count, report.lost_key_count);
  EXPECT_EQ(brief.lost_revisions.at(0).last, report.lost_revisions.back().last);
  EXPECT_EQ(victim.Open(env.get(), "/brief")->revision(), brief.revision);
  EXPECT_EQ(victim.Open(env.get(), "/brief")->GetStats()->keys,
            static_cast<int64_t>(report.keys));
  EXPECT_EQ(
      RepairStore("/brief", "/again", {.keep_revision = true, .env = env.get()})
          ->keys,
      report.keys);
}

void RemoveDictionaryFiles(Env* env) {
  CHECK_OK(btree::DictionaryFiles(env, kDamagedDb).RemoveAllBut({}));
}

TEST(RepairTest, TheCopiesOfDictionariesFollowAShrinkAndARestore) {
  const Victim victim(2, {.compressed = true, .indexed = false});
  const auto env = victim.Copy();
  const btree::DictionaryFiles copies(env.get(), kDamagedDb);
  const auto db = victim.Open(env.get(), "/old");
  const auto before = copies.Read();
  ASSERT_FALSE(before.empty());
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  ASSERT_EQ(copies.Read().size(), 1u);
  EXPECT_FALSE(before.contains(copies.Read().begin()->first));
  CHECK_OK(db->Snapshot("/backup"));
  CHECK_OK(RestoreBackup("/backup", "/copy",
                         {.keep_revision = true,
                          .env = env.get(),
                          .compression = Compression::kZstd}));
  EXPECT_FALSE(
      btree::DictionaryFiles(env.get(), "/copy/member/snap/db").Read().empty());
}

TEST(RepairTest, AnyCopyOfADictionaryIsEnough) {
  const Victim victim(2, {.compressed = true});
  const std::vector<uint64_t> copies = victim.Pages(btree::kDictionaryBucket);
  ASSERT_GE(copies.size(), 2u);
  const auto all = victim.Copy();
  for (const uint64_t page : copies) {
    const auto env = victim.Copy();
    for (FakeEnv* disk : {env.get(), all.get()})
      disk->FlipBit(kDamagedDb, page * kPage + 500, 0);
    RemoveDictionaryFiles(env.get());
    EXPECT_TRUE(RepairAndCheck(env.get(), victim.truth).report.complete);
  }
  EXPECT_TRUE(RepairAndCheck(all.get(), victim.truth).report.complete);
  CHECK_OK(all->RemoveAll("/new"));
  RemoveDictionaryFiles(all.get());
  EXPECT_GT(RepairAndCheck(all.get(), victim.truth).report.lost_key_count, 0u);
}

TEST(RepairTest, TimesDeadlinesAndLeasesOutliveTheirBranches) {
  // The times of quick writes take fewer bytes. This many need a branch on any
  // machine.
  const Victim victim(3, {.first_writes = 1500});
  const auto env = victim.Copy();
  ASSERT_EQ(env->RemoveAll("/old/member/wal"), Status::Ok());
  for (const char* table : {"lease", "strataTimes", "strataDeadlines"}) {
    const auto branches = victim.Pages(table, btree::PageRole::kBranch);
    ASSERT_FALSE(branches.empty()) << table;
    for (const uint64_t page : branches)
      Patch(env.get(), kDamagedDb, page * kPage, std::string(kPage, '\0'));
  }
  auto [report, got] = RepairAndCheck(env.get(), victim.truth);
  EXPECT_GE(report.faults.size(), 3u);
  // Without its branch, a table's free pages look like its current ones. They
  // can bring back a revoked lease, though none of its keys.
  EXPECT_TRUE(Warns(report, "had ended may be back"));
  std::erase_if(got.leases, [&victim](LeaseId lease) {
    return !victim.truth.leases.contains(lease);
  });
  EXPECT_TRUE(got == victim.truth);
}

TEST(RepairTest, OnlyALogFromTheFirstWriteReplacesTheDatabase) {
  for (const bool whole_log : {true, false}) {
    const Victim victim(4, {.compacted = true, .whole_log = whole_log});
    const auto env = victim.Copy();
    ASSERT_EQ(env->Remove(kDamagedDb), Status::Ok());
    const RepairReport report = RepairAndCheck(env.get(), victim.truth).report;
    EXPECT_EQ(report.complete, whole_log);
    EXPECT_EQ(Warns(report, "set the rules again"), !whole_log);
  }
}

// The database's bytes, with damage in the root page of every state.
std::string WithoutRootPages(Env* env) {
  std::string file = BytesOf(env, kDamagedDb);
  for (size_t at = file.find("alarm"); at != std::string::npos;
       at = file.find("alarm", at)) {
    file[at] = 'x';
  }
  return file;
}

// When the index is rebuilt, its new files exist a moment before the database
// refers to them. The repair must not take such files as a sign of lost writes.
TEST(RepairTest, UnnamedIndexFilesCastNoDoubtOnAStateThatEndsWithTheLog) {
  const Victim victim(1, {});
  const auto env = victim.Copy();
  const std::string index = "/old/member/index/";
  const std::vector<std::string> names = env->List(index).value();
  ASSERT_FALSE(names.empty());
  for (const std::string& name : names)
    ASSERT_EQ(env->Rename(index + name, index + "f" + name.substr(1)),
              Status::Ok());
  env->FlipBit(kDamagedDb, victim.Pages("key").at(50) * kPage + 99, 0);
  EXPECT_EQ(RepairAndCheck(env.get(), victim.truth).report.incomplete_tables,
            std::vector<std::string>());
}

// Neither file says that the log is the older one.
TEST(RepairTest, AnOlderLogDoesNotPassForTheLastWrites) {
  const Victim victim(5, {.crashed = true});
  const auto env = victim.Copy();
  const auto later = victim.Copy();
  const auto db = victim.Open(later.get(), "/old");
  for (const auto& [key, value] : victim.truth.values)
    ASSERT_TRUE(db->Put(key, "newer").ok());
  const Contents truth = Contents::Of(db.get()).value();
  ASSERT_EQ(db->Close(), Status::Ok());
  Patch(env.get(), kDamagedDb, 0, WithoutRootPages(later.get()));
  EXPECT_FALSE(RepairAndCheck(env.get(), truth).report.complete);
}

TEST(RepairTest, ATruncationLosesNoRepeatedPut) {
  FakeEnv env;
  auto db = OpenOn(&env, "/old").value();
  ASSERT_TRUE(db->Put("gone", "").ok());
  ASSERT_TRUE(db->Delete("gone").ok());
  ASSERT_TRUE(db->Purge({.key = "gone"}).ok());  // cuts the log's beginning
  for (int i = 0; i < 400; ++i)
    ASSERT_TRUE(db->Put(std::to_string(i % 100), std::string(500, 'v')).ok());
  const Contents truth = Contents::Of(db.get()).value();
  ASSERT_EQ(db->Close(), Status::Ok());
  ASSERT_EQ(env.RemoveAll("/old/member/index"), Status::Ok());
  ASSERT_EQ(
      env.Open(kDamagedDb, OpenMode::kReadWrite).value()->Resize(48 * kPage),
      Status::Ok());
  Patch(&env, kDamagedDb, 0, WithoutRootPages(&env));
  const auto [report, contents] = RepairAndCheck(&env, truth);
  EXPECT_TRUE(contents.values == truth.values);
  EXPECT_EQ(report.revision, truth.deeds.rbegin()->first);
  EXPECT_EQ(report.uncertain_key_count, 0u);
}

TEST(RepairTest, ALaterEqualPutDoesNotHideTheWritesBeforeIt) {
  for (const int earlier_writes :
       {10, 3000}) {  // with times on pages of their own
    FakeEnv env;
    auto db = OpenOn(&env, "/first").value();
    for (int i = 0; i < earlier_writes; ++i)
      CHECK_OK(db->Put("price", std::string(200, 'o')));
    CHECK_OK(db->Put("job", "done"));
    CHECK_OK(db->Snapshot("/backup"));
    CHECK_OK(
        RestoreBackup("/backup", "/old", {.keep_revision = true, .env = &env}));
    const std::string first_run = WithoutRootPages(&env);
    db = OpenOn(&env, "/old").value();
    CHECK_OK(db->Put("price", "new"));
    CHECK_OK(db->Put("job", "done"));
    const Contents truth = Contents::Of(db.get()).value();
    CHECK_OK(db->Close());
    CHECK_OK(env.RemoveAll("/old/member/index"));
    CHECK_OK(WriteFileAtomically(&env, kDamagedDb, first_run));
    const Repaired repaired = RepairAndCheck(&env, truth);
    EXPECT_TRUE(repaired.contents.values == truth.values);
  }
}

TEST(RepairTest, ALogWithoutWritesStillShowsTheEnd) {
  for (const bool restored : {false, true}) {
    FakeEnv env;
    auto db = OpenOn(&env, restored ? "/first" : "/old").value();
    for (int i = 0; i < 2500; ++i)  // so that Close removes the log
      CHECK_OK(db->Put(std::to_string(i), std::string(1800, 'v')));
    if (restored) {
      CHECK_OK(db->Snapshot("/backup"));
      CHECK_OK(RestoreBackup("/backup", "/old",
                             {.keep_revision = true, .env = &env}));
      db = OpenOn(&env, "/old").value();
    }
    const Contents truth = Contents::Of(db.get()).value();
    CHECK_OK(db->Close());
    CHECK_OK(WriteFileAtomically(&env, kDamagedDb,
                                 WithoutRootPages(&env).substr(0, 4 << 20)));
    const RepairReport report = RepairAndCheck(&env, truth).report;
    EXPECT_GT(report.lost_key_count, 0u);
    EXPECT_EQ(report.uncertain_key_count, 0u);
  }
}

// Zeroes each page that has `text`.
void WipePagesWith(Env* env, std::string_view text) {
  const std::string file = BytesOf(env, kDamagedDb);
  for (size_t at = 0; (at = file.find(text, at + 1)) != std::string::npos;)
    Patch(env, kDamagedDb, at / kPage * kPage, std::string(kPage, '\0'));
}

TEST(RepairTest, ARevocationReachesTheKeysFromBeforeTheReplay) {
  const Victim victim(9, {});
  const auto env = victim.Copy();
  const auto db = victim.Open(env.get(), "/old");
  const LeaseId lease = db->GrantLease(9000).value();
  for (const char* key : {"early", "late"}) {
    CHECK_OK(db->Compact(db->revision()));
    WriteBatch batch;
    batch.Put(key, "", lease);
    CHECK_OK(db->Write(batch));
  }
  CHECK_OK(db->Snapshot("/backup"));  // flushes
  const std::string before = WithoutRootPages(env.get());
  CHECK_OK(db->RevokeLease(lease));
  const Contents truth = Contents::Of(db.get()).value();
  const auto crashed = env->AfterPowerLoss(PowerLoss::Everything());
  CHECK_OK(WriteFileAtomically(crashed.get(), kDamagedDb, before));
  WipePagesWith(crashed.get(), engine::LeaseRecordKey(lease));
  EXPECT_FALSE(
      RepairAndCheck(crashed.get(), truth).contents.values.contains("early"));
}

TEST(RepairTest, LoggedWritesComeBackWithoutAnIndex) {
  for (const bool compacted : {false, true}) {
    const Victim victim(8, {});
    const auto env = victim.Copy();
    const auto db = victim.Open(env.get(), "/old");
    for (int i = 0; i < 60; ++i)
      CHECK_OK(db->Put("new" + std::to_string(i), std::string(100, 'n')));
    CHECK_OK(db->Delete("new31"));
    if (compacted) CHECK_OK(db->Compact(db->revision()));
    CHECK_OK(db->Shrink());  // leaves no older state
    const Contents truth = Contents::Of(db.get()).value();
    CHECK_OK(db->Close());
    CHECK_OK(env->RemoveAll("/old/member/index"));
    WipePagesWith(env.get(), "new30");
    const auto [report, got] = RepairAndCheck(env.get(), truth);
    EXPECT_TRUE(got.values == truth.values);
    EXPECT_EQ(report.complete, !compacted);
  }
}

TEST(RepairTest, ALostVersionIsAGapAndNoUndoDeletesForIt) {
  FakeEnv env;
  auto db = OpenOn(&env, "/first").value();
  CHECK_OK(db->Keep({"conf", Duration::max()}));
  for (const std::string by : {"joe", "ann", "bob"})
    CHECK_OK(db->By(by)->Put("conf", by + "'s" + std::string(900, '.')));
  for (int i = 0; i < 2500; ++i) CHECK_OK(db->Put("other", ""));
  const auto first_time = db->History("conf").value().back().time;
  CHECK_OK(db->Snapshot("/backup"));
  CHECK_OK(
      RestoreBackup("/backup", "/old", {.keep_revision = true, .env = &env}));
  CHECK_OK(OpenOn(&env, "/old").value()->Close());
  WipePagesWith(&env, "ann's");
  const auto report =
      RepairStore("/old", "/new", {.keep_revision = true, .env = &env}).value();
  ASSERT_EQ(report.lost_versions.size(), 1u);
  EXPECT_EQ(report.lost_versions[0].key, "conf");
  EXPECT_EQ(report.complete_revision, Revision(2));
  EXPECT_EQ(report.complete_time, first_time);
  db = OpenOn(&env, "/new").value();
  for (const bool compacted : {false, true}) {
    if (compacted) CHECK_OK(db->Compact(db->revision()));
    EXPECT_EQ(db->History("conf").value().size(), 2u);
    EXPECT_TRUE(db->Get("conf", Revision(2)).value().has_value());
    EXPECT_EQ(db->Get("conf", Revision(3)).status().reason(),
              Reason::kCompacted);
    const auto undone = db->Undo(Revision(3), {.prefix = "conf"});
    EXPECT_TRUE(!undone.ok() || undone->written == 0);
    EXPECT_TRUE(db->Get("conf").value().has_value());
  }

  // A purge removes the versions around the gap, and names the report.
  CHECK_OK(db->Delete("conf"));
  const auto remnants = db->Purge({"conf"}).value().remnants;
  ASSERT_EQ(remnants.size(), 1u);
  EXPECT_TRUE(remnants[0].description.starts_with("/new/repair-report.json"));
  EXPECT_FALSE(db->Get("conf", Revision(2)).value().has_value());
  db = nullptr;
  CHECK_OK(RepairStore("/new", "/whole", {.keep_revision = true, .env = &env}));
  db = OpenOn(&env, "/whole").value();
  EXPECT_TRUE(db->Purge({"other"}).value().remnants.empty());
}

TEST(RepairTest, ABackupFileIsRepairedWithoutALog) {
  const Victim victim(6, {});
  const auto env = victim.Copy();
  CHECK_OK(victim.Open(env.get(), "/old")->Snapshot("/backup"));
  const std::string backup = BytesOf(env.get(), "/backup");
  for (const size_t cut : {size_t{20}, backup.size() / 3}) {
    FakeEnv disk;
    CHECK_OK(WriteFileAtomically(&disk, "/old",
                                 backup.substr(0, backup.size() - cut)));
    const RepairReport report = RepairAndCheck(&disk, victim.truth).report;
    EXPECT_EQ(report.complete, cut == 20);  // a part of the checksum
    EXPECT_GT(report.keys, victim.truth.values.size() / 2);
  }
  CHECK_OK(WriteFileAtomically(env.get(), "/text", std::string(9000, 't')));
  EXPECT_EQ(
      RepairStore("/text", "/new", {.keep_revision = true, .env = env.get()})
          .status()
          .code(),
      Code::kInvalidArgument);
}

TEST(RepairTest, ADiscardedEndOfTheLogIsNamed) {
  const Victim victim(7, {.crashed = true});
  const auto env = victim.Copy();
  EXPECT_FALSE(Warns(
      RepairStore("/old", "/whole", {.keep_revision = true, .env = env.get()})
          .value(),
      "discarded"));
  std::vector<std::string> names = env->List("/old/member/wal").value();
  std::erase_if(
      names, [](const std::string& name) { return !name.ends_with(".wal"); });
  const std::string path = "/old/member/wal/" + std::ranges::max(names);
  const size_t end = BytesOf(env.get(), path).find_last_not_of('\0');
  Patch(env.get(), path, (end / 512 - 1) * 512, std::string(1024, '\0'));
  const RepairReport synced =
      RepairStore("/old", "/damaged", {.keep_revision = true, .env = env.get()})
          .value();
  EXPECT_FALSE(synced.complete);
  EXPECT_TRUE(synced.faults.at(0).contains(path + " offset"));
  // After a power loss, nothing may show that the end was synced.
  CHECK_OK(env->Remove("/old/member/wal/0.synced"));
  EXPECT_TRUE(Warns(
      RepairStore("/old", "/new", {.keep_revision = true, .env = env.get()})
          .value(),
      "bytes at " + path));
}

TEST(RepairTest, WhatADamagedLeafStillServesComesBack) {
  for (const bool compressed : {false, true}) {
    const Victim victim(1, {.compressed = compressed});
    const auto env = victim.Copy();
    const std::vector<uint64_t> leaves = victim.Pages("key");
    // Timing decides where compressed rows lie, and few of them are current and
    // not in the log. So it takes many bits to hit one of those in every run.
    for (size_t i = 0; i < leaves.size() / 2; ++i) {
      for (const uint64_t offset : {200, 300, 400, 500, 600})
        env->FlipBit(kDamagedDb, leaves[i] * kPage + offset, 0);
    }
    const RepairReport report = RepairAndCheck(env.get(), victim.truth).report;
    ASSERT_FALSE(report.lost_keys.empty());
    const auto db = OpenOn(env.get(), "/old", {.read_only = true}).value();
    for (const RepairReport::Key& lost : report.lost_keys)
      EXPECT_EQ(db->Get(lost.key).status().code(), Code::kDataLoss) << lost.key;
  }
}

TEST(RepairTest, KeptVersionsComeBackAndALostOneIsNotAnAbsentKey) {
  constexpr int kVersions = 3000;
  const auto key_of = [](int i) { return "key" + std::to_string(i % 100); };
  FakeEnv source;
  std::vector<Timestamp> times(2);
  {
    const auto db = OpenOn(&source, "/first").value();
    CHECK_OK(db->Keep({"key", Duration::max()}));
    for (int i = 2; i < kVersions; ++i)
      CHECK_OK(db->Put(key_of(i), std::to_string(i) + std::string(300, '.')));
    for (const WatchedChange& put : db->Changes({})) times.push_back(*put.time);
    CHECK_OK(db->Compact(db->revision()));
    CHECK_OK(db->Shrink());
    CHECK_OK(db->Snapshot("/backup"));
    CHECK_OK(RestoreBackup(
        "/backup", "/old",
        {.keep_revision = true, .env = &source}));  // without a log
  }
  const auto file = btree::Inspection::Open(&source, kDamagedDb).value();
  std::vector<uint64_t> pages;  // the root, and then the leaf with the rules
  btree::MapPages(
      file->TreeOf(file->metas().Newest()), [](const Status&) { return true; },
      [&](const btree::Checker::Visit& visit) {
        if (!visit.bucket.empty() && visit.bucket[0] == "strataKept")
          pages.push_back(visit.id.value());
      });
  ASSERT_GT(pages.size(), 8U);
  for (const uint64_t page :
       {pages[0], pages[1], pages[2], pages[3], pages.back()}) {
    const auto env = source.AfterPowerLoss(PowerLoss::Everything());
    Patch(env.get(), kDamagedDb, page * kPage, std::string(64, 'x'));
    const auto report =
        RepairStore("/old", "/new", {.keep_revision = true, .env = env.get()})
            .value();
    EXPECT_FALSE(report.complete);
    // The first two pages of kept history lead to the rules. Losing a page of
    // the journal, which only lists the kept changes, loses no version.
    const bool lacks_rules = page == pages[0] || page == pages[1];
    EXPECT_EQ(report.complete_revision == Revision(1), lacks_rules) << page;
    const auto db = OpenOn(env.get(), "/new").value();
    EXPECT_EQ(db->ListKeepRules().value().at(0).lost,
              lacks_rules || report.lost_version_count > 0);
    size_t lost = 0;
    for (int i = 2; i < kVersions; ++i) {
      const auto then = db->RevisionAt(times.at(i));
      ASSERT_TRUE(!then.ok() || *then == Revision(i)) << i << ", " << page;
      const auto found = db->Get(key_of(i), Revision(i));
      if (!found.ok()) {
        const RepairReport::Key& named = report.lost_versions.at(lost++);
        ASSERT_TRUE(named.key == key_of(i) && named.revision == Revision(i));
      }
      ASSERT_TRUE(
          found.ok() ? found->has_value() &&
                           (**found)->value.starts_with(std::to_string(i) + ".")
                     : found.status().reason() == Reason::kCompacted)
          << i;
    }
    EXPECT_EQ(lost, report.lost_version_count);
    EXPECT_LT(lost, kVersions / 5U) << "page " << page;
  }
}

TEST(RepairTest, WithoutAnIndexTheJournalNamesALostKey) {
  FakeEnv env;
  auto db = OpenOn(&env, "/first").value();
  CHECK_OK(db->Keep({"", Duration::max()}));
  const std::string padding(900, '.');
  for (const std::string value : {"old", "current"}) {
    for (const std::string key : {"a", "b", "c", "d", "e", "f", "g"})
      CHECK_OK(db->Put(key, key + "'s " + value + padding));
  }
  CHECK_OK(db->Delete("c"));
  CHECK_OK(db->Compact(db->revision()));
  CHECK_OK(db->Shrink());
  CHECK_OK(db->Snapshot("/backup"));
  CHECK_OK(
      RestoreBackup("/backup", "/old", {.keep_revision = true, .env = &env}));
  CHECK_OK(env.RemoveAll("/old/member/index"));
  WipePagesWith(&env, "d's current");
  const auto report =
      RepairStore("/old", "/new", {.keep_revision = true, .env = &env}).value();
  EXPECT_TRUE(Lists(report.lost_keys, "d"));
  EXPECT_FALSE(Lists(report.lost_keys, "c"));
  EXPECT_EQ(report.keys + report.lost_key_count, 6U);
  db = OpenOn(&env, "/new").value();
  EXPECT_EQ(db->History("d").value().at(0).by, "strata-repair");
  EXPECT_EQ(db->Get("d", Revision(11)).value().value()->value,
            "d's old" + padding);
  EXPECT_EQ(db->Get("d", Revision(16)).status().reason(), Reason::kCompacted);
}

TEST(RepairTest, BufferedVersionsComeBackWithoutTheirLayout) {
  FakeEnv env;
  Random random(1);
  {
    const auto db = OpenOn(&env, "/first").value();
    CHECK_OK(db->Keep({"key", Duration::max()}));
    for (uint64_t i = 2; i <= 220; ++i) {
      std::string value = std::to_string(i);
      while (value.size() < 2000) AppendBig64(&value, random.Next());
      CHECK_OK(db->Put("key", value));
      if (i != 200 && i != 220) continue;
      CHECK_OK(db->Compact(db->revision()));
      ASSERT_TRUE(Eventually(
          [&] { return db->ListKeepRules().value().at(0).versions == i - 2; }));
    }
    CHECK_OK(db->Snapshot("/backup"));
    CHECK_OK(
        RestoreBackup("/backup", "/old", {.keep_revision = true, .env = &env}));
  }
  const auto file = btree::Inspection::Open(&env, kDamagedDb).value();
  std::vector<uint64_t> pages;
  btree::MapPages(
      file->TreeOf(file->metas().Newest()), [](const Status&) { return true; },
      [&](const btree::Checker::Visit& visit) {
        if (!visit.bucket.empty() && visit.bucket[0] == "strataKept")
          pages.push_back(visit.id.value());
      });
  Patch(&env, kDamagedDb, pages.at(1) * kPage, std::string(64, 'x'));
  EXPECT_FALSE(RepairStore("/old", "/new", {.keep_revision = true, .env = &env})
                   .value()
                   .complete);
  const auto db = OpenOn(&env, "/new").value();
  EXPECT_EQ(db->History("key").value().size(), 219U);
  CHECK_OK(db->Shrink());
  EXPECT_EQ(db->History("key").value().size(), 219U);
}

TEST(RepairTest, ARefusedOrFailedRepairLeavesNoStore) {
  FakeEnv env;
  const auto repair = [&env](const char* from, const char* to,
                             RepairOptions options = {}) {
    options.env = &env;
    return RepairStore(from, to, options).status().code();
  };
  EXPECT_EQ(repair("/old", "/new"), Code::kNotFound);
  auto db = OpenOn(&env, "/old").value();
  ASSERT_TRUE(db->Put("key", std::string(100'000, 'v')).ok());
  EXPECT_EQ(repair("/old", "/new"), Code::kUnavailable);
  db = nullptr;
  EXPECT_EQ(repair("/old", "/old/new"), Code::kInvalidArgument);
  EXPECT_EQ(repair("/old", "/new",
                   {.progress =
                        [](const RepairProgress& now) {
                          return now.step != std::string("finishing");
                        }}),
            Code::kCanceled);
  EXPECT_NE(
      repair("/old", "/new", {.progress = [](const RepairProgress&) -> bool {
               return std::stoi("not a number") > 0;
             }}),
      Code::kOk);
  env.SetCapacity(env.UsedBytes() + 50'000);
  EXPECT_EQ(repair("/old", "/new"), Code::kResourceExhausted);
  EXPECT_FALSE(env.Exists("/new/member"));
  env.SetCapacity(UINT64_MAX);
  EXPECT_EQ(repair("/old", "/new"), Code::kOk);
  EXPECT_EQ(repair("/old", "/new"), Code::kAlreadyExists);
}

}  // namespace
}  // namespace strata::repair_model
