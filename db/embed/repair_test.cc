#include "strata/repair.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/btree/inspect.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/key_value.h"
#include "strata/db.h"
#include "strata/restore.h"
#include "tests/harness/eventually.h"

namespace strata {
namespace {

namespace btree = engine::btree;

constexpr char kDamagedDb[] = "/old/member/snap/db";
constexpr size_t kPage = 1024;  // so that small trees have three levels

// All that a program can read.
struct Contents {
  static StatusOr<Contents> Of(Db* db) {
    Contents all;
    Iterator records = db->NewIterator();
    for (const KeyValue& kv : records) {
      all.values.emplace(kv.key, kv.value);
      all.history += std::to_string(kv.mod_revision.value()) + " ";
    }
    RETURN_IF_ERROR(records.status());
    ASSIGN_OR_RETURN(const DbStats stats, db->GetStats());
    ChangeIterator changes = db->Changes({.after = stats.oldest_revision});
    for (const WatchedChange& change : changes) {
      all.history += EncodeKeyValue(*change.kv);
      for (const auto& time : {change.time, change.deadline}) {
        all.history += std::to_string(
            time.value_or(Timestamp()).time_since_epoch().count());
      }
    }
    RETURN_IF_ERROR(changes.status());
    for (const LeaseId id : db->Leases()) all.leases.insert(id);
    return all;
  }
  bool operator==(const Contents&) const = default;

  std::map<std::string, std::string> values;
  std::string history;
  std::set<LeaseId> leases;
};

StatusOr<std::unique_ptr<Db>> OpenOn(Env* env, const std::string& path,
                                     DbOptions options = {}) {
  options.env = env;
  options.btree.initial_mmap_bytes = 0;
  options.btree.page_size = kPage;
  options.batch_interval = std::chrono::hours(1);
  return Db::Open(path, options);
}

std::string BytesOf(Env* env, const std::string& path) {
  return ReadFile(env, path, 1 << 30).value();
}

void Patch(Env* env, const std::string& path, uint64_t at,
           std::string_view bytes) {
  const auto file = env->Open(path, OpenMode::kReadWrite).value();
  CHECK_OK(file->WriteAt(at, bytes));
  CHECK_OK(file->Sync());
}

struct Shape {
  bool compressed = false;
  bool compacted = false;
  bool crashed = false;    // with writes that only the log has
  bool indexed = true;     // its index files exist
  bool whole_log = false;  // from the first write on
};

// A store with random contents, and the truth about it.
class Victim {
 public:
  Victim(uint64_t seed, const Shape& shape) : random_(seed), shape_(shape) {
    FakeEnv env;
    auto db = Open(&env, shape.whole_log ? "/old" : "/first");
    Write(db.get(), 150);
    if (!shape.whole_log) {
      CHECK_OK(db->Snapshot("/backup"));
      CHECK_OK(RestoreBackup("/backup", "/old",
                             {.env = &env, .compression = compression()})
                   .status());
      db = Open(&env, "/old");
    }
    for (int round = 0; round < 8; ++round) {
      Write(db.get(), random_.Below(round < 5 ? 60 : 8) + 1);
      if (shape.compacted && round % 3 == 0)
        CHECK_OK(db->Compact(db->revision() - 1));
      CHECK_OK(db->Snapshot("/backup"));  // flushes
      images.push_back(BytesOf(&env, kDamagedDb));
      if (round != 4) continue;
      db = nullptr;  // writes the index
      db = Open(&env, "/old");
    }
    Write(db.get(), 6);
    truth = Contents::Of(db.get()).value();
    if (!shape.crashed) CHECK_OK(db->Close());
    disk_ = env.AfterPowerLoss(PowerLoss::Everything());
    if (!shape.indexed) CHECK_OK(disk_->RemoveAll("/old/member/index"));
    MapPages();
  }

  std::unique_ptr<FakeEnv> Copy() const {
    return disk_->AfterPowerLoss(PowerLoss::Everything());
  }
  std::unique_ptr<Db> Open(Env* env, const std::string& path) const {
    return OpenOn(env, path, {.compression = compression()}).value();
  }

  // The pages of `bucket` that have this role.
  std::vector<uint64_t> Pages(
      std::string_view bucket,
      btree::PageRole role = btree::PageRole::kLeaf) const {
    std::vector<uint64_t> ids;
    for (uint64_t id = 0; id < map.pages.size(); ++id) {
      const btree::PageUse& use = map.pages[id];
      if (use.role == role && map.buckets[use.bucket] == bucket)
        ids.push_back(id);
    }
    return ids;
  }

  Contents truth;
  std::vector<std::string> images;  // earlier versions of the file
  btree::PageMap map;
  // The pages of each key's last row: [first, end).
  std::map<std::string, std::pair<uint64_t, uint64_t>> places;

 private:
  Compression compression() const {
    return shape_.compressed ? Compression::kZstd : Compression::kNone;
  }
  std::string Key() { return "key" + std::to_string(random_.Below(600)); }
  std::string Value() {
    std::string value = std::to_string(random_.Next());
    for (uint64_t i = random_.Below(random_.Below(50) == 0 ? 200 : 20); i > 0;
         --i) {
      value += " word" + std::to_string(random_.Below(20) * 987654321);
    }
    return value;
  }

  void Write(Db* db, uint64_t count) {
    for (; count > 0; --count) {
      WriteBatch batch;
      const uint64_t kind = random_.Below(8);
      if (kind == 0) batch.Put(Key(), Value(), db->GrantLease(9000).value());
      if (kind == 1) batch.Put(Key(), Value(), std::chrono::hours(9));
      if (kind == 2) batch.Delete(Key());
      if (kind == 3) CHECK_OK(db->Increment("counter").status());
      for (uint64_t i = kind < 4 ? 0 : random_.Below(24); i > 0; --i) {
        i % 5 == 0 ? batch.Delete(Key()) : batch.Put(Key(), Value());
      }
      CHECK_OK(db->Write(batch).status());
    }
  }

  void MapPages() {
    const auto file = btree::Inspection::Open(disk_.get(), kDamagedDb).value();
    const btree::Tree tree = file->TreeOf(file->metas().Newest());
    btree::RowDecoder decoder(tree.raw, tree.meta);
    const auto note = [&](const btree::Checker::Visit& visit) {
      if (!visit.page.is_leaf() || visit.bucket.empty() ||
          visit.bucket[0] != "key")
        return;
      const uint64_t id = visit.id.value();
      btree::Item item;
      for (int i = 0; i < visit.page.count() && visit.page.Get(i, &item); ++i) {
        CHECK_OK(decoder.ForEachRow(item.key, item.value, [&](auto, auto row) {
          places[std::string(DecodeKeyValue(row)->key)] = {
              id, id + visit.page.bytes() / kPage};
          return true;
        }));
      }
    };
    map = btree::MapPages(
        tree, [](const Status&) { return true; }, note);
    CHECK_EQ(map.faults, 0u);
  }

  Random random_;
  const Shape shape_;
  std::unique_ptr<FakeEnv> disk_;
};

bool Lists(const std::vector<RepairReport::Key>& keys, const std::string& key) {
  return std::ranges::binary_search(keys, key, {}, &RepairReport::Key::key);
}

bool Warns(const RepairReport& report, std::string_view words) {
  return std::ranges::any_of(report.warnings, [words](const std::string& text) {
    return text.find(words) != std::string::npos;
  });
}

struct Repaired {
  RepairReport report;
  Contents contents;
};

// Repairs the store, and checks the promises that hold after any damage.
Repaired RepairAndCheck(FakeEnv* env, const Contents& truth) {
  env->SetObserver([](const DiskAccess& access) {
    EXPECT_TRUE(access.operation == DiskOperation::kRead ||
                !access.path.starts_with("/old"));
  });
  const auto report = RepairStore("/old", "/new", {.env = env});
  env->SetObserver(nullptr);
  EXPECT_EQ(report.status(), Status::Ok());
  if (!report.ok()) return {};
  env->Crash(PowerLoss::Nothing());
  const auto db = OpenOn(env, "/new").value();
  const Contents got = Contents::Of(db.get()).value();
  EXPECT_EQ(report->revision, db->revision());
  EXPECT_EQ(report->keys, got.values.size());
  EXPECT_TRUE(!report->complete || got == truth);
  std::vector<std::string> unreported;
  for (const auto& [key, value] : got.values) {
    const bool right =
        truth.values.contains(key) && truth.values.at(key) == value;
    if (!right && !Lists(report->uncertain_keys, key))
      unreported.push_back(key);
  }
  for (const auto& [key, value] : truth.values) {
    if (got.values.contains(key) || Lists(report->lost_keys, key)) continue;
    if (report->uncertain_revisions.empty() ||
        !Warns(*report, "more keys may be missing"))
      unreported.push_back("no " + key);
  }
  EXPECT_EQ(unreported, std::vector<std::string>());
  EXPECT_EQ(db->Put("later", "write").status(), Status::Ok());
  EXPECT_EQ(db->Compact(db->revision()), Status::Ok());
  EXPECT_EQ(db->Close(), Status::Ok());
  return {*report, got};
}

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

enum class Harm {
  kHead,
  kRoot,
  kBranch,
  kBranchBit,
  kLeaf,
  kTable,
  kEnd,
  kStalePage,
  kLiveCopy,
  kScattered,
  kCount
};

void Inflict(Harm harm, const Victim& victim, Random* random, FakeEnv* env) {
  std::string file = BytesOf(env, kDamagedDb);
  const size_t bytes = victim.map.pages.size() * kPage;
  const auto any = [random](const auto& all) {
    return all[random->Below(all.size())];
  };
  const auto wipe = [&file](uint64_t page) {
    file.replace(page * kPage, kPage, kPage, '\0');
  };
  const auto flip = [&](uint64_t page) {
    file[page * kPage + random->Below(kPage)] ^= 4;
  };
  std::string old = any(victim.images);
  old.resize(file.size());
  std::vector<uint64_t> others;
  std::vector<uint64_t> changed = {0};
  for (uint64_t id = 2; id < victim.map.pages.size(); ++id) {
    const btree::PageUse& use = victim.map.pages[id];
    if (use.role == btree::PageRole::kFree) continue;
    if (victim.map.buckets[use.bucket] != "key") others.push_back(id);
    if (old[id * kPage] != 0 &&
        old.compare(id * kPage, kPage, file, id * kPage, kPage) != 0)
      changed.push_back(id);
  }
  const uint64_t branch = any(victim.Pages("key", btree::PageRole::kBranch));
  const size_t stale = any(changed) * kPage;
  if (harm == Harm::kHead) file.replace(0, 2 * kPage, 2 * kPage, 'x');
  if (harm == Harm::kRoot) flip(any(victim.Pages("")));
  if (harm == Harm::kBranch) wipe(branch);
  if (harm == Harm::kBranchBit) flip(branch);
  if (harm == Harm::kLeaf) flip(any(victim.Pages("key")));
  if (harm == Harm::kTable) wipe(any(others));
  if (harm == Harm::kEnd) file.resize(bytes - 1 - random->Below(bytes / 20));
  if (harm == Harm::kStalePage) file.replace(stale, kPage, old, stale, kPage);
  if (harm == Harm::kLiveCopy) file.replace(0, stale, old, 0, stale);
  for (int i = 0; harm == Harm::kScattered && i < 60; ++i)
    flip(random->Below(bytes / kPage));
  CHECK_OK(env->Open(kDamagedDb, OpenMode::kReadWrite).value()->Resize(0));
  Patch(env, kDamagedDb, 0, file);
}

// The keys that did not come back, although their pages are unchanged.
std::vector<std::string> NeedlesslyLost(const Victim& victim, FakeEnv* env,
                                        const Contents& got) {
  const std::string before = BytesOf(victim.Copy().get(), kDamagedDb);
  std::string after = BytesOf(env, kDamagedDb);
  after.resize(before.size(), 'x');
  std::vector<std::string> keys;
  for (const auto& [key, value] : victim.truth.values) {
    if (got.values.contains(key) && got.values.at(key) == value) continue;
    const auto [first, end] = victim.places.contains(key)
                                  ? victim.places.at(key)
                                  : std::pair<uint64_t, uint64_t>();
    const size_t size = (end - first) * kPage;
    if (before.substr(first * kPage, size) == after.substr(first * kPage, size))
      keys.push_back(key);
  }
  return keys;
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
    EXPECT_TRUE(harm > Harm::kRoot || repaired.report.complete);
    // These may take both copies of a dictionary.
    const bool is_wide = harm == Harm::kEnd || harm >= Harm::kLiveCopy;
    if (!is_wide || (seed_ & 1) == 0) {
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
      RepairStore("/old", "/brief",
                  {.skip_revisions = true, .max_listed = 1, .env = env.get()})
          .value();
  EXPECT_EQ(brief.lost_keys.size(), 1u);
  EXPECT_EQ(brief.lost_key_count, report.lost_key_count);
  EXPECT_EQ(brief.lost_revisions.at(0).last, report.lost_revisions.back().last);
  EXPECT_EQ(victim.Open(env.get(), "/brief")->revision(),
            report.revision + 1'000'000'000);
  // The change that records the skip is not a key.
  EXPECT_EQ(victim.Open(env.get(), "/brief")->GetStats()->keys,
            static_cast<int64_t>(report.keys));
  EXPECT_EQ(RepairStore("/brief", "/again", {.env = env.get()})->keys,
            report.keys);
}

TEST(RepairTest, EitherCopyOfADictionaryIsEnough) {
  const Victim victim(2, {.compressed = true});
  const std::vector<uint64_t> copies = victim.Pages(btree::kDictionaryBucket);
  ASSERT_GE(copies.size(), 2u);
  const auto all = victim.Copy();
  for (const uint64_t page : copies) {
    const auto env = victim.Copy();
    for (FakeEnv* disk : {env.get(), all.get()})
      disk->FlipBit(kDamagedDb, page * kPage + 500, 0);
    EXPECT_TRUE(RepairAndCheck(env.get(), victim.truth).report.complete);
  }
  EXPECT_GT(RepairAndCheck(all.get(), victim.truth).report.lost_key_count, 0u);
}

TEST(RepairTest, TimesDeadlinesAndLeasesOutliveTheirBranches) {
  const Victim victim(3, {});
  const auto env = victim.Copy();
  ASSERT_EQ(env->RemoveAll("/old/member/wal"), Status::Ok());
  for (const char* table : {"lease", "strataTimes", "strataDeadlines"}) {
    for (const uint64_t page : victim.Pages(table, btree::PageRole::kBranch)) {
      Patch(env.get(), kDamagedDb, page * kPage, std::string(kPage, '\0'));
    }
  }
  const Repaired repaired = RepairAndCheck(env.get(), victim.truth);
  EXPECT_GT(repaired.report.faults.size(), 1u);
  EXPECT_TRUE(repaired.contents == victim.truth);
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
  EXPECT_TRUE(Warns(report, "may repeat earlier writes"));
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
    CHECK_OK(RestoreBackup("/backup", "/old", {.env = &env}));
    const std::string first_run = WithoutRootPages(&env);
    db = OpenOn(&env, "/old").value();
    CHECK_OK(db->Put("price", "new"));
    CHECK_OK(db->Put("job", "done"));
    const Contents truth = Contents::Of(db.get()).value();
    CHECK_OK(db->Close());
    CHECK_OK(env.RemoveAll("/old/member/index"));
    CHECK_OK(WriteFileAtomically(&env, kDamagedDb, first_run));
    const Repaired repaired = RepairAndCheck(&env, truth);
    EXPECT_TRUE(earlier_writes == 10 ||
                repaired.contents.values == truth.values);
  }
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
  EXPECT_EQ(RepairStore("/text", "/new", {.env = env.get()}).status().code(),
            Code::kInvalidArgument);
}

TEST(RepairTest, ADiscardedEndOfTheLogIsNamed) {
  const Victim victim(7, {.crashed = true});
  const auto env = victim.Copy();
  EXPECT_FALSE(Warns(RepairStore("/old", "/whole", {.env = env.get()}).value(),
                     "discarded"));
  std::vector<std::string> names = env->List("/old/member/wal").value();
  std::erase_if(
      names, [](const std::string& name) { return !name.ends_with(".wal"); });
  const std::string path = "/old/member/wal/" + std::ranges::max(names);
  const size_t end = BytesOf(env.get(), path).find_last_not_of('\0');
  Patch(env.get(), path, (end / 512 - 1) * 512, std::string(1024, '\0'));
  EXPECT_TRUE(Warns(RepairStore("/old", "/new", {.env = env.get()}).value(),
                    "bytes at " + path));
}

TEST(RepairTest, WhatADamagedLeafStillServesComesBack) {
  for (const bool compressed : {false, true}) {
    const Victim victim(1, {.compressed = compressed});
    const auto env = victim.Copy();
    const std::vector<uint64_t> leaves = victim.Pages("key");
    for (size_t i = leaves.size() / 8; i < leaves.size() / 3; ++i)
      env->FlipBit(kDamagedDb, leaves[i] * kPage + 400, 0);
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
  {
    const auto db = OpenOn(&source, "/first").value();
    CHECK_OK(db->Keep({"key", Duration::max()}));
    for (int i = 2; i < kVersions; ++i)
      CHECK_OK(db->Put(key_of(i), std::to_string(i) + std::string(300, '.')));
    CHECK_OK(db->Compact(db->revision()));
    CHECK_OK(db->Shrink());
    CHECK_OK(db->Snapshot("/backup"));
    CHECK_OK(
        RestoreBackup("/backup", "/old", {.env = &source}));  // without a log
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
  for (const uint64_t page : {pages[0], pages[1], pages[2], pages.back()}) {
    const auto env = source.AfterPowerLoss(PowerLoss::Everything());
    Patch(env.get(), kDamagedDb, page * kPage, std::string(64, 'x'));
    EXPECT_FALSE(
        RepairStore("/old", "/new", {.env = env.get()}).value().complete);
    const auto db = OpenOn(env.get(), "/new").value();
    EXPECT_TRUE(db->ListKeepRules().value().at(0).lost);
    int lost = 0;
    for (int i = 2; i < kVersions; ++i) {
      const auto found = db->Get(key_of(i), Revision(i));
      lost += found.ok() ? 0 : 1;
      ASSERT_TRUE(
          found.ok() ? found->has_value() &&
                           (**found)->value.starts_with(std::to_string(i) + ".")
                     : found.status().reason() == Reason::kCompacted)
          << i;
    }
    EXPECT_LT(lost, kVersions / 5) << "page " << page;
  }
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
    CHECK_OK(RestoreBackup("/backup", "/old", {.env = &env}));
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
  EXPECT_FALSE(RepairStore("/old", "/new", {.env = &env}).value().complete);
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
}  // namespace strata
