// Files that are damaged while a store has them open, after it has verified
// them: no read may return a wrong result, and no write may be based on one.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <csignal>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/btree/testing/file_testing.h"
#include "engine/store/store_impl.h"
#include "engine/testing/index_bed.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;
using testing::index_bed::Bed;
using testing::index_bed::kAll;
using testing::index_bed::kDirectory;
using testing::index_bed::MakeOptions;
using testing::index_bed::Reads;
using testing::index_bed::Rows;
using testing::index_bed::ShortOfMemory;

std::string Content(Env* env, const std::string& path) {
  return ReadFile(env, path, 1 << 30).value();
}

std::vector<std::string> IndexFiles(Env* env,
                                    const std::string& directory = kDirectory) {
  std::vector<std::string> paths;
  const auto names = env->List(directory);
  if (!names.ok()) return paths;
  for (const std::string& name : *names) {
    paths.push_back(JoinPath(directory, name));
  }
  return paths;
}

// Flips a bit, or overwrites a sector, in each index file. That includes one
// that is being written.
void DamageIndex(FakeEnv* env, Random* random) {
  for (const std::string& path : IndexFiles(env)) {
    const auto file = env->Open(path, OpenMode::kReadWrite);
    const uint64_t size = file.ok() ? (*file)->Size().value() : 0;
    if (size == 0) continue;
    const uint64_t offset = random->Below(size);
    if (random->OneIn(4)) {
      const std::string sector(std::min<uint64_t>(512, size - offset),
                               random->OneIn(2) ? '\0' : '\xff');
      CHECK_OK((*file)->WriteAt(offset, sector));
    } else {
      env->FlipBit(path, offset, static_cast<int>(random->Below(8)));
    }
  }
}

std::string Everything(const Store& store) {
  const auto result = store.Range({.range = {kAll, kAll}});
  return result.ok() ? testing::ToString(*result) : result.ToString();
}

void Fill(Bed* bed, int keys, const std::string& value = "value") {
  for (int i = 0; i < keys; ++i) {
    const std::string key = "key" + std::to_string(i);
    CHECK_OK(bed->store()->Put({.key = key, .value = value + key}));
    bed->EndEntry();
  }
  bed->Work(seconds(1));
}

// Flips a bit in every copy of `text`.
void Flip(FakeEnv* env, const std::string& path, const std::string& text) {
  const std::string content = Content(env, path);
  ASSERT_NE(content.find(text), std::string::npos);
  for (size_t at = 0; (at = content.find(text, at)) != std::string::npos;
       ++at) {
    env->FlipBit(path, at + 1, 0);
  }
}

// The errors that the store has reported to its owner.
struct Reports {
  StoreOptions AddTo(StoreOptions options) {
    options.on_damage = [this](const Status& status, bool now_halted) {
      last = status;
      halted = halted || now_halted;
    };
    return options;
  }

  Status last;
  bool halted = false;
};

// --- the index ---

// The same writes and compactions go to two stores, one without index files.
void LiveWithIndexDamage(uint64_t seed, uint64_t* rebuilds) {
  FakeEnv damaged_env, sound_env;
  {
    Reports reports;
    Bed damaged(&damaged_env,
                reports.AddTo(seed % 2 == 0 ? ShortOfMemory(&damaged_env)
                                            : MakeOptions(&damaged_env, true)));
    Bed sound(&sound_env, false);
    Random random(seed), same_a(seed + 1), same_b(seed + 1);
    for (int step = 0; step < 800; ++step) {
      damaged.Change(&same_a, 1);
      sound.Change(&same_b, 1);
      const Duration work = milliseconds(random.OneIn(10) ? 30 : 1);
      const bool compacts = random.OneIn(100);
      for (Bed* const bed : {&damaged, &sound}) {
        if (compacts) bed->Compact(30);
        bed->Work(work);
      }
      if (random.OneIn(25)) DamageIndex(&damaged_env, &random);
      if (!random.OneIn(40)) continue;
      ASSERT_EQ(Everything(*damaged.store()), Everything(*sound.store()));
    }
    for (Bed* const bed : {&damaged, &sound}) {
      bed->Compact(10);
      bed->Work(seconds(20));
    }
    ASSERT_EQ(Reads(*damaged.store()), Reads(*sound.store()));
    ASSERT_TRUE(reports.last.ok()) << reports.last.ToString();
    *rebuilds += damaged.store()->stats().index_rebuilds;
  }
  ASSERT_EQ(Rows(&damaged_env), Rows(&sound_env));  // compactions left nothing
  ASSERT_EQ(Reads(*Bed(&damaged_env, true).store()),
            Reads(*Bed(&sound_env, false).store()));
}

TEST(LiveIndexDamageTest, ChangesNoResult) {
  uint64_t rebuilds = 0;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    ASSERT_NO_FATAL_FAILURE(LiveWithIndexDamage(seed, &rebuilds));
  }
  EXPECT_GT(rebuilds, 100u);
}

TEST(LiveIndexDamageTest, ATransactionMeetsItAfterItsFirstChange) {
  FakeEnv env;
  Bed bed(&env, true);
  Fill(&bed, 300);
  Flip(&env, IndexFiles(&env).at(0), "key99");
  TxnRequest txn;
  txn.success.push_back(PutRequest{.key = "a", .value = "first"});
  txn.success.push_back(DeleteRangeRequest{.range = {"key98", "key999"}});
  txn.success.push_back(RangeRequest{.range = {"a", {}}});
  const auto result = bed.store()->Txn(txn);
  bed.EndEntry();
  ASSERT_TRUE(result.ok()) << result.ToString();
  EXPECT_EQ(std::get<DeleteRangeResult>(result->responses[1]).deleted, 2);
  EXPECT_EQ(std::get<RangeResult>(result->responses[2]).count, 1);
  EXPECT_EQ(bed.store()->stats().index_rebuilds, 1u);
}

TEST(LiveIndexDamageTest, ALargeStoreServesOtherKeysDuringTheRebuild) {
  FakeEnv env;
  StoreOptions options = MakeOptions(&env, true);
  options.index_file.rebuild_wait_bytes = 0;
  Bed bed(&env, options);
  Fill(&bed, 300);
  Flip(&env, IndexFiles(&env).at(0), "key99");
  const Store& store = *bed.store();
  const Status refused = store.Range({.range = {"key99", {}}}).status();
  EXPECT_EQ(refused.code(), Code::kUnavailable);
  EXPECT_THAT(refused.message(), HasSubstr(".index offset "));
  EXPECT_EQ(store.Range({.range = {"key1", {}}})->count, 1);
  EXPECT_EQ(store.stats().index_rebuilds, 0u);
  bed.Work(milliseconds(1));
  EXPECT_EQ(store.Range({.range = {"key99", {}}})->count, 1);
}

// The thread sanitizer's case: any thread may be the one that rebuilds.
TEST(LiveIndexDamageTest, ReadersAndAWriterContinue) {
  FakeEnv env;
  Env* const disk = Env::Posix();
  const std::string directory = ::testing::TempDir() + "/threads";
  const auto flusher = NewThreadedLoop("flusher");
  StoreOptions options = MakeOptions(disk, true);
  options.index_file.directory = directory;
  options.flusher = flusher.get();
  options.batch_interval = milliseconds(1);
  options.index_file.piece_bytes = 64 << 10;
  const auto store =
      Store::Open(Bed::OpenDatabase(&env).value(), options, Logger::Null())
          .value();
  constexpr int kKeys = 200;
  uint64_t entries = 0;
  const auto put = [&] {
    const std::string key = "key" + std::to_string(entries % kKeys);
    CHECK_OK(store->Put({.key = key, .value = "value"}));
    store->EndEntry(LogIndex(++entries), Term(1));
  };
  while (entries < kKeys) put();
  std::atomic<bool> done = false;
  const auto read = [&] {
    while (!done) {
      const auto all = store->Range({.range = {kAll, kAll}});
      ASSERT_TRUE(all.ok()) << all.ToString();
      ASSERT_EQ(all->kvs.size(), size_t{kKeys});
    }
  };
  std::jthread first(read), second(read);
  while (store->stats().index_rebuilds < 20) {
    for (int i = 0; i < 30; ++i) put();
    for (const std::string& path : IndexFiles(disk, directory)) {
      const auto file = disk->Open(path, OpenMode::kReadWrite);
      const uint64_t size = file.ok() ? (*file)->Size().value() : 0;
      // Damages the records of complete files only. A file whose size is a
      // whole number of pieces may still be being written.
      if (size % options.index_file.piece_bytes != 0) {
        (*file)->WriteAt(size / 4, "oops").IgnoreError();
      }
    }
    std::this_thread::sleep_for(milliseconds(1));
  }
  done = true;
}

TEST(IndexFileThresholdTest, CountsChangesAndNotRevisions) {
  FakeEnv env;
  Bed bed(&env, true);
  std::vector<std::string> keys;
  for (int i = 0; i < 30; ++i) keys.push_back("key" + std::to_string(i));
  TxnRequest txn;
  for (const std::string& key : keys) {
    txn.success.push_back(PutRequest{.key = key, .value = "value"});
  }
  CHECK_OK(bed.store()->Txn(txn));
  bed.EndEntry();
  bed.Work(seconds(1));
  const std::vector<std::string> first = IndexFiles(&env);
  ASSERT_EQ(first.size(), 1u);
  Fill(&bed, 5);
  EXPECT_EQ(IndexFiles(&env), first);
  CHECK_OK(bed.store()->DeleteRange({.range = {kAll, kAll}}));
  bed.EndEntry();
  bed.Work(seconds(1));
  EXPECT_NE(IndexFiles(&env), first);
}

// --- the database ---

// Each kind of read, as text or as its error.
std::vector<StatusOr<std::string>> ReadInAllWays(Store* store) {
  const auto text = [](const auto& result, const auto& describe) {
    return result.ok() ? StatusOr<std::string>(describe(*result))
                       : StatusOr<std::string>(result.status());
  };
  const auto of_range = [](const RangeResult& r) {
    return testing::ToString(r);
  };
  return {
      text(store->Range({.range = {kAll, kAll}}), of_range),
      text(store->Range({.range = {kAll, kAll}, .keys_only = true}), of_range),
      text(store->ReadBefore("key7", store->revision(), false),
           [](const auto& value) { return value.value_or("none"); }),
      text(store->ReadChanges({.from = Revision(2), .end = Revision(1000)}),
           [](const ChangeList& list) {
             std::string all;
             for (const Change& change : list.changes) all += change.kv;
             return all;
           }),
      text(store->HashKv(Revision(0)),
           [](const auto& hash) { return std::to_string(hash.hash); }),
      text(store->Get(Table::kMeta, "consistent_index"),
           [](const auto& value) { return value.value_or("none"); })};
}

void ExpectNoFlipIsServed(FakeEnv* env) {
  Reports reports;
  Bed bed(env, reports.AddTo(MakeOptions(env, false)));
  const auto expected = ReadInAllWays(bed.store());
  const uint64_t bytes = bed.store()->Sizes().file_bytes;
  uint64_t errors = 0;
  for (uint64_t offset = 0; offset < bytes; offset += 7) {
    const int bit = static_cast<int>(offset % 8);
    reports.last = Status::Ok();
    env->FlipBit("db", offset, bit);
    const auto got = ReadInAllWays(bed.store());
    env->FlipBit("db", offset, bit);
    for (size_t i = 0; i < got.size(); ++i) {
      SCOPED_TRACE(::testing::Message()
                   << "offset " << offset << " read " << i);
      if (got[i].ok()) {
        ASSERT_EQ(*got[i], *expected[i]);
        continue;
      }
      ++errors;
      ASSERT_THAT(got[i].status().message(), HasSubstr("db offset "));
      ASSERT_EQ(reports.last.code(), Code::kDataLoss);
    }
  }
  EXPECT_GT(errors, 500u);
  EXPECT_FALSE(reports.halted);
}

void MakeDatabase(Env* env) {
  Bed bed(env, false);
  Fill(&bed, 50, std::string(60, 'v'));
}

TEST(LiveDatabaseDamageTest, NoFlipIsServed) {
  FakeEnv env;
  MakeDatabase(&env);
  ExpectNoFlipIsServed(&env);
}

TEST(LiveDatabaseDamageTest, NoFlipIsServedFromPagesThatEtcdWrote) {
  FakeEnv env;
  MakeDatabase(&env);
  CHECK_OK(WriteFileAtomically(&env, "db",
                               btree::WithoutChecksums(Content(&env, "db"))));
  ExpectNoFlipIsServed(&env);
}

// Another member applies the transaction, so this one must neither apply it
// differently nor record it as applied.
void ExpectHalt(const TxnRequest& txn) {
  FakeEnv env;
  MakeDatabase(&env);
  LogIndex applied;
  {
    Reports reports;
    Bed bed(&env, reports.AddTo(MakeOptions(&env, false)));
    Store* const store = bed.store();
    applied = store->applied();
    const Revision revision = store->revision();
    CHECK_OK(store->Range({.range = {kAll, kAll}}));
    Flip(&env, "db", "vvkey7");
    EXPECT_EQ(store->Txn(txn).status().code(), Code::kDataLoss);
    bed.EndEntry();
    bed.Work(seconds(1));
    EXPECT_TRUE(reports.halted);
    EXPECT_EQ(store->revision(), revision);
    EXPECT_EQ(store->applied(), applied);
    EXPECT_EQ(store->Range({.range = {"a", {}}})->count, 0);
    EXPECT_EQ(store->Range({.range = {"key40", {}}})->count, 1);
    store->Close().IgnoreError();
  }
  Flip(&env, "db", "vwkey7");
  EXPECT_EQ(Bed(&env, false).store()->flushed(), applied);
}

TEST(LiveDatabaseDamageTest, ACompareHaltsTheStore) {
  TxnRequest txn;
  txn.compare.push_back(
      {.range = {"key7", {}}, .target = CompareTarget::kValue});
  txn.failure.push_back(PutRequest{.key = "a", .value = "b"});
  ExpectHalt(txn);
}

TEST(LiveDatabaseDamageTest, HalfATransactionIsNeitherShownNorStored) {
  TxnRequest txn;
  txn.success.push_back(PutRequest{.key = "a", .value = "b"});
  txn.success.push_back(PutRequest{.key = "key7", .ignore_value = true});
  ExpectHalt(txn);
}

TEST(LiveDatabaseDamageTest, AFlushHaltsTheStore) {
  FakeEnv env;
  MakeDatabase(&env);
  Reports reports;
  Bed bed(&env, reports.AddTo(MakeOptions(&env, false)));
  Flip(&env, "db", "vvkey49");
  Fill(&bed, 1);
  EXPECT_TRUE(reports.halted);
  EXPECT_EQ(bed.store()->Range({.range = {"key0", {}}})->count, 1);
}

TEST(LiveDatabaseDamageTest, AFailingDiskIsNotDamage) {
  FakeEnv env;
  Reports reports;
  Bed bed(&env, reports.AddTo(MakeOptions(&env, false)));
  env.Inject({.operation = DiskOperation::kSync});
  Fill(&bed, 1);
  EXPECT_TRUE(reports.last.ok());
  EXPECT_EQ(bed.store()->flushed(), LogIndex(0));
}

// --- truncation, which takes the kernel's mappings ---

// The library passes a fatal SIGBUS on to the handler that it found at its
// first mapping. A sanitizer's handler can fault in turn while it prints its
// report, and then never ends, so these tests start without one.
[[maybe_unused]] const auto kSanitizersHandler = std::signal(SIGBUS, SIG_DFL);

class TruncationTest : public ::testing::Test {
 protected:
  TruncationTest() {
    CHECK_OK(env_->RemoveAll(directory_));
    CHECK_OK(env_->MakeDirs(directory_));
    StoreOptions options = reports_.AddTo(MakeOptions(env_, true));
    options.index_file.directory = directory_ + "/index";
    options.index_file.value_bytes = 0;
    options.flusher = flusher_.get();
    store_ = Store::Open(OpenBtreeBackend(env_, database_, {.fsync = false},
                                          Logger::Null())
                             .value(),
                         options, Logger::Null())
                 .value();
    for (uint64_t i = 1; i <= 1000; ++i) {
      CHECK_OK(store_->Put({.key = std::to_string(i), .value = "value"}));
      store_->EndEntry(LogIndex(i), Term(1));
    }
    world_.RunFor(seconds(1));
  }
  ~TruncationTest() override { flusher_->Halt(); }

  void Truncate(const std::string& path, uint64_t bytes) {
    CHECK_OK(env_->Open(path, OpenMode::kReadWrite).value()->Resize(bytes));
  }

  Env* const env_ = Env::Posix();
  const std::string directory_ = ::testing::TempDir() + "/truncation";
  const std::string database_ = directory_ + "/db";
  SimWorld world_;
  const std::unique_ptr<SimLoop> flusher_ = world_.NewLoop("flusher");
  Reports reports_;
  std::unique_ptr<Store> store_;
};

TEST_F(TruncationTest, TheIndexIsRebuilt) {
  const std::string before = Everything(*store_);
  Truncate(IndexFiles(env_, directory_ + "/index").at(0), 5000);
  EXPECT_EQ(Everything(*store_), before);
  EXPECT_EQ(store_->stats().index_rebuilds, 1u);
}

TEST_F(TruncationTest, TheDatabaseIsReported) {
  Truncate(database_, 8192);
  EXPECT_THAT(Everything(*store_), HasSubstr("the file was truncated"));
  EXPECT_THAT(reports_.last.message(), HasSubstr(database_ + " offset "));
}

TEST_F(TruncationTest, AResultThatWasHeldEndsTheProcessWithAMessage) {
  const RangeResult held = store_->Range({.range = {"500", {}}}).value();
  Truncate(database_, 0);
  EXPECT_EXIT(testing::ToString(held), ::testing::KilledBySignal(SIGBUS),
              "/db offset [0-9]+: cannot be read");
}

// --- a meta page that never reached the disk ---

// The sync of a meta fails, and the store is opened again without a reboot.
// Then the power fails at each operation of the following commits.
TEST(UnsyncedMetaTest, ItsPredecessorsPagesAreNotReusedEarly) {
  for (uint64_t point = 1; point < 12; ++point) {
    FakeEnv env;
    {
      Bed bed(&env, false);
      for (int round = 0; round < 4; ++round) Fill(&bed, 20);
      bed.Compact(1);
      bed.Work(seconds(1));
      uint64_t metas = 0;
      env.SetObserver([&](const DiskAccess& access) {
        if (access.operation == DiskOperation::kWrite && access.offset < 2048 &&
            metas++ == 0) {
          env.Inject({.operation = DiskOperation::kSync});
        }
      });
      Fill(&bed, 5);
      env.SetObserver(nullptr);
      ASSERT_EQ(metas, 1u);
    }
    {
      Bed bed(&env, false);
      env.PowerOffAt(point);
      Fill(&bed, 60, "other");
    }
    for (uint64_t seed = 0; seed < 20; ++seed) {
      const auto after = env.AfterPowerLoss(PowerLoss::Random(seed));
      Bed bed(after.get(), false);
      ASSERT_TRUE(bed.open()) << "operation " << point << " seed " << seed;
      ASSERT_TRUE(bed.store()->Range({.range = {kAll, kAll}}).ok());
    }
  }
}

}  // namespace
}  // namespace strata::engine
