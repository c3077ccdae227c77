// A store that keeps its index in files, on a disk that loses power at each of
// its operations: whatever is left, a start that takes the index from a file
// finds what one without it does.

#include "engine/store/index_keeper.h"

#include <gtest/gtest.h>

#include <csignal>
#include <functional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/meta.h"
#include "engine/store/store_impl.h"
#include "engine/testing/index_bed.h"
#include "engine/testing/store_testing.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

using testing::index_bed::Bed;
using testing::index_bed::kAll;
using testing::index_bed::kDirectory;
using testing::index_bed::MakeOptions;
using testing::index_bed::Reads;
using testing::index_bed::Rows;
using testing::index_bed::ShortOfMemory;

bool NamesFile(Env* env) {
  const auto backend = Bed::OpenDatabase(env);
  CHECK_OK(backend);
  const auto view = (*backend)->NewView();
  CHECK_OK(view);
  const auto named = (*view)->Get(Table::kMeta, meta::kIndexFile);
  CHECK_OK(named);
  return named->has_value();
}

void Live(Bed* bed, uint64_t seed) {
  Random random(seed);
  for (int round = 0; round < 50; ++round) {
    // Changes come between the steps in which a file is written, too.
    for (uint64_t left = random.Below(20); left > 0; --left) {
      bed->Change(&random, 1);
      bed->Work(milliseconds(1));
    }
    bed->Work(milliseconds(random.Below(10)));
    if (random.OneIn(15)) bed->Compact(static_cast<int64_t>(random.Below(90)));
  }
}

// Three starts from the same disk, and what they make of the same work after
// it: with the file, without any, and with one that is made first.
void ExpectSame(const FakeEnv& disk, uint64_t seed) {
  const auto with = disk.AfterPowerLoss(PowerLoss::Everything());
  const auto without = disk.AfterPowerLoss(PowerLoss::Everything());
  const auto anew = disk.AfterPowerLoss(PowerLoss::Everything());
  CHECK_OK(anew->RemoveAll(kDirectory));
  {
    Bed a(with.get(), true);
    Bed b(without.get(), false);
    Bed c(anew.get(), ShortOfMemory(anew.get()));
    ASSERT_TRUE(a.open() && b.open() && c.open());
    const auto expect_same = [&] {
      const std::string expected = Reads(*b.store());
      for (Bed* const bed : {&a, &c}) {
        static_cast<StoreImpl*>(bed->store())->Check();
        ASSERT_EQ(Reads(*bed->store()), expected);
      }
    };
    ASSERT_NO_FATAL_FAILURE(expect_same());
    for (Bed* const bed : {&a, &b, &c}) {
      Random random(seed);
      bed->Change(&random, 30);
      bed->Compact(0);
      bed->Work(seconds(20));
      bed->Change(&random, 1);
      bed->Work(seconds(1));
    }
    ASSERT_NO_FATAL_FAILURE(expect_same());
  }
  ASSERT_EQ(Rows(with.get()), Rows(without.get()));
  ASSERT_EQ(Rows(anew.get()), Rows(without.get()));
}

// Loses power at every `stride`th operation of the disk in a store's life.
void ExpectSameAfterPowerLosses(uint64_t seed, uint64_t stride) {
  uint64_t points = 0;
  uint64_t named = 0;
  for (uint64_t point = 1;; point += stride, ++points) {
    FakeEnv env({.file_bytes_max = 16 << 20});
    env.PowerOffAt(point);
    {
      Bed bed(&env, true);
      if (bed.open()) Live(&bed, seed);
    }
    if (!env.powered_off()) break;
    SCOPED_TRACE("seed " + std::to_string(seed) + " point " +
                 std::to_string(point));
    const auto after = env.AfterPowerLoss(
        point % 2 == 0 ? PowerLoss::Nothing() : PowerLoss::Random(point));
    if (!after->Exists("db")) continue;
    ASSERT_NO_FATAL_FAILURE(ExpectSame(*after, seed));
    if (NamesFile(after.get())) ++named;
  }
  EXPECT_GT(points * stride, 250u);
  EXPECT_GT(named, points / 3) << "too few starts had a file";
}

TEST(IndexKeeperTest, AStartFromAFileIsAsOneWithout) {
  ExpectSameAfterPowerLosses(/*seed=*/1, /*stride=*/1);
  for (const uint64_t seed : {2, 3}) ExpectSameAfterPowerLosses(seed, 7);
}

// By a comparison or by a CHECK of the store, so in a process of its own.
void ExpectFound(const char* name, const std::function<void()>& test) {
  const planted::Scope mistake(name);
  const auto run = [&] {
    test();
    CHECK(!::testing::Test::HasFatalFailure());
  };
  EXPECT_EXIT(run(), ::testing::KilledBySignal(SIGABRT), "") << name;
}

TEST(IndexKeeperTest, PlantedMistakesAreFound) {
  for (const char* name :
       {"index/record_early", "index/forget_leases", "index/outdated_lease",
        "index/redo_too_few", "index/redo_twice"}) {
    ExpectFound(name,
                [] { ExpectSameAfterPowerLosses(/*seed=*/1, /*stride=*/3); });
  }
}

class IndexFilesTest : public ::testing::Test {
 protected:
  // A store with a file that is of use.
  void SetUp() override {
    Bed bed(&env_, true);
    ASSERT_TRUE(bed.open());
    Random random(1);
    bed.Change(&random, 200);
    bed.Work(seconds(1));
    bed.Change(&random, 10);
    bed.Work(seconds(1));
    ASSERT_EQ(Names().size(), 1u);
  }
  std::vector<std::string> Names() {
    const auto names = env_.List(kDirectory);
    return names.ok() ? *names : std::vector<std::string>();
  }
  // Rows of the key table that a start reads.
  void ExpectSameAsWithout() { ExpectSame(env_, 1); }

  FakeEnv env_{{.file_bytes_max = 16 << 20}};
};

TEST_F(IndexFilesTest, ADamagedOrMissingFileIsMadeAnew) {
  const std::string path = JoinPath(kDirectory, Names()[0]);
  env_.FlipBit(path, 10, 3);
  ExpectSameAsWithout();
  {
    Bed bed(&env_, true);
    EXPECT_TRUE(Names().empty()) << "what is of no use is removed";
    Random random(2);
    bed.Change(&random, 60);
    bed.Work(seconds(10));
    EXPECT_EQ(Names().size(), 1u);
  }
  ASSERT_TRUE(env_.RemoveAll(kDirectory).ok());
  ExpectSameAsWithout();
}

// Another program, such as etcd, writes to the database and compacts it.
TEST_F(IndexFilesTest, AFileBehindAnothersCompactionIsOfNoUse) {
  {
    Bed bed(&env_, false);
    Random random(3);
    bed.Change(&random, 100);
    bed.Compact(0);
    bed.Work(seconds(10));
  }
  ExpectSameAsWithout();
  ExpectFound("index/trust_old_file", [this] { ExpectSameAsWithout(); });
  const Bed bed(&env_, true);
  EXPECT_TRUE(Names().empty());
}

TEST_F(IndexFilesTest, AFileBehindAnothersChangesIsOfUse) {
  {
    Bed bed(&env_, false);
    Random random(3);
    bed.Change(&random, 100);
    bed.Compact(150);
    bed.Work(seconds(10));
  }
  ExpectSameAsWithout();
  const Bed bed(&env_, true);
  EXPECT_EQ(Names().size(), 1u);
}

TEST_F(IndexFilesTest, ACompactionRunsWhileAFileIsWritten) {
  Bed bed(&env_, true);
  Random random(5);
  bed.Change(&random, 1000);
  const std::vector<std::string> before = Names();
  for (int i = 0; i < 1000 && Names() == before; ++i) bed.Work(milliseconds(1));
  ASSERT_EQ(Names().size(), 2u) << "the next one has been begun";
  bed.Compact(500);
  for (int i = 0; i < 100; ++i) {
    bed.Work(milliseconds(1));
    if (i % 10 == 0) ExpectSameAsWithout();
  }
}

// A disk without space for index files never blocks a compaction forever.
TEST_F(IndexFilesTest, ACompactionGoesOnWithoutAFile) {
  Bed bed(&env_, true);
  env_.Inject({.operation = DiskOperation::kCreate,
               .path_part = kDirectory,
               .count = 1000000,
               .status = ErrnoError("injected", 28)});
  Random random(3);
  bed.Change(&random, 100);
  bool done = false;
  CHECK_OK(bed.store()->Compact(bed.store()->revision(), [&] { done = true; }));
  bed.store()->EndEntry(LogIndex(1000), Term(1));
  bed.Work(seconds(1));
  EXPECT_TRUE(done);
  EXPECT_FALSE(NamesFile(env_.AfterPowerLoss(PowerLoss::Everything()).get()));
  ExpectSameAsWithout();
}

TEST(IndexKeeperTest, AFullDeltaEndsThePauseBetweenFiles) {
  FakeEnv env;
  StoreOptions options = ShortOfMemory(&env);
  options.index_file.rest = 1'000'000;
  Bed bed(&env, options);
  Random random(1);
  const auto files_after = [&](int changes) {
    bed.Change(&random, changes);
    bed.Work(seconds(1));
    return *env.List(kDirectory);
  };
  const std::vector<std::string> first = files_after(100);
  EXPECT_EQ(files_after(50), first);
  EXPECT_NE(files_after(400), first);
}

TEST_F(IndexFilesTest, AnOpenerOfOtherFilesIsIgnored) {
  const auto opener =
      Store::BeginOpen(**Bed::OpenDatabase(&env_).value()->NewView(), &env_,
                       kDirectory, nullptr);
  ASSERT_NE(opener, nullptr);
  FakeEnv other;
  StoreOptions options = MakeOptions(&other, true);
  options.index_opener = opener.get();
  EXPECT_EQ(Bed(&other, options).store()->stats().keys, 0u);
}

TEST_F(IndexFilesTest, TheDiskIsAskedAheadOnlyIfTheFileOutgrowsMemory) {
  for (const uint64_t resident : {100, 1'000'000}) {
    StoreOptions options = MakeOptions(&env_, true);
    options.index_file.resident_bytes = resident;
    Bed bed(&env_, options);
    const auto first = bed.store()->Range({.range = {kAll, kAll}, .limit = 1});
    const std::string_view key = DecodeKeyValue(first->kvs.at(0))->key;
    const std::vector<std::string_view> keys = {"", key, "zzz"};
    // The first searches also request the file's filter and directory.
    for (int i = 0; i < 8; ++i) bed.store()->Prefetch(keys);
    const uint64_t before = env_.prefetches();
    bed.store()->Prefetch(keys);
    EXPECT_EQ(env_.prefetches() - before, resident == 100 ? 1u : 0u);
  }
}

TEST_F(IndexFilesTest, AFileMadeAtTheStartServesTheNextOne) {
  const std::vector<std::string> lost = Names();
  env_.FlipBit(JoinPath(kDirectory, lost[0]), 10, 3);
  std::vector<std::string> made;
  {
    Bed bed(&env_, ShortOfMemory(&env_));
    made = Names();
    ASSERT_EQ(made.size(), 1u);
    Random random(2);
    bed.Change(&random, 1);
    bed.Work(seconds(1));
  }
  ExpectSameAsWithout();
  const Bed bed(&env_, true);
  EXPECT_EQ(Names(), made);
}

TEST_F(IndexFilesTest, PowerIsLostWhileAFileIsMadeAtTheStart) {
  CHECK_OK(env_.RemoveAll(kDirectory));
  uint64_t point = 1;
  for (;; ++point) {
    const auto env = env_.AfterPowerLoss(PowerLoss::Everything());
    env->PowerOffAt(point);
    {
      Bed bed(env.get(), ShortOfMemory(env.get()));
      Random random(4);
      if (bed.open()) bed.Change(&random, 5);
      bed.Work(seconds(1));
    }
    if (!env->powered_off()) break;
    ASSERT_NO_FATAL_FAILURE(
        ExpectSame(*env->AfterPowerLoss(PowerLoss::Random(point)), point))
        << "point " << point;
  }
  EXPECT_GT(point, 15u);
}

TEST_F(IndexFilesTest, WithoutSpaceTheIndexIsMadeInMemory) {
  const std::string expected = Reads(*Bed(&env_, false).store());
  CHECK_OK(env_.RemoveAll(kDirectory));
  env_.Inject({.operation = DiskOperation::kWrite,
               .path_part = ".index",
               .status = ErrnoError("injected", 28)});
  Bed bed(&env_, ShortOfMemory(&env_));
  ASSERT_TRUE(bed.open());
  EXPECT_EQ(Reads(*bed.store()), expected);
  EXPECT_TRUE(Names().empty());
  bed.EndEntry();
  bed.Work(seconds(1));
  EXPECT_EQ(Names().size(), 1u) << "there is space again";
}

// More keys than are in memory at a time, each with several changes.
TEST(IndexKeeperTest, AFileOfManyKeysIsMadeAtTheStart) {
  FakeEnv env({.file_bytes_max = 16 << 20});
  const auto all = [](Bed* bed, int64_t at) {
    return testing::ToString(*bed->store()->Range(
        {.range = {kAll, kAll}, .revision = Revision(at)}));
  };
  std::string earlier;
  std::string now;
  {
    Bed bed(&env, false);
    for (int i = 0; i < 40'000; ++i) {
      CHECK_OK(bed.store()->Put({.key = std::to_string(i % 10'000)}));
      bed.EndEntry();
    }
    bed.Work(seconds(1));
    earlier = all(&bed, 15'000);
    now = all(&bed, 0);
  }
  Bed bed(&env, ShortOfMemory(&env));
  EXPECT_EQ(env.List(kDirectory)->size(), 2u);
  static_cast<StoreImpl*>(bed.store())->Check();
  EXPECT_TRUE(all(&bed, 15'000) == earlier);
  EXPECT_TRUE(all(&bed, 0) == now);
}

std::string Job(int number) { return std::to_string(1'000'000 + number); }

void PutJobs(Bed* bed, int begin, int end) {
  for (int i = begin; i < end; ++i) {
    CHECK_OK(bed->store()->Put({.key = Job(i), .value = "work"}));
    bed->EndEntry();
  }
}

uint64_t IndexBytes(Env* env) {
  uint64_t bytes = 0;
  for (const std::string& name : env->List(kDirectory).value()) {
    bytes += ReadFile(env, JoinPath(kDirectory, name), 1 << 30)->size();
  }
  return bytes;
}

TEST(IndexKeeperTest, AQueueKeepsItsSizeAcrossRestarts) {
  FakeEnv env({.file_bytes_max = 16 << 20});
  for (int head = 0; head < 5000; head += 500) {
    Bed bed(&env, true);
    PutJobs(&bed, head, head + 500);
    bed.Work(seconds(1));
    EXPECT_GT(IndexBytes(&env), 10'000u);
    CHECK_OK(bed.store()->DeleteRange({.range = {Job(0), Job(head + 490)}}));
    PutJobs(&bed, head + 499, head + 500);
    bed.Compact(0);
    bed.Work(seconds(5));
    EXPECT_LT(IndexBytes(&env), 2000u);
  }
}

TEST(IndexKeeperTest, OverwritesAndCompactionsLeaveALargeFileAlone) {
  FakeEnv env({.file_bytes_max = 16 << 20});
  Bed bed(&env, true);
  PutJobs(&bed, 0, 5000);
  bed.Work(seconds(5));
  const std::string base = env.List(kDirectory)->at(0);
  for (int first = 0; first < 1000; first += 50) {
    PutJobs(&bed, first, first + 50);
    bed.Compact(0);
    bed.Work(seconds(1));
    ASSERT_LE(env.List(kDirectory)->size(), 8u);
  }
  EXPECT_EQ(bed.store()->stats().removed_changes, 1000u);
  EXPECT_TRUE(env.Exists(JoinPath(kDirectory, base)));
}

// Else the next start would have to read the whole key table.
TEST_F(IndexFilesTest, CloseBringsTheFilesUpToAWaitingCompaction) {
  {
    Bed bed(&env_, true);
    bed.Compact(0);
    CHECK_OK(bed.store()->Close());
  }
  const std::vector<std::string> closed = Names();
  const Bed bed(&env_, true);
  EXPECT_FALSE(closed.empty());
  EXPECT_EQ(Names(), closed);
}

TEST_F(IndexFilesTest, DamageThatCloseMeetsIsNotLeftInUse) {
  {
    StoreOptions options = MakeOptions(&env_, true);
    options.index_file.write_on_close = true;
    Bed bed(&env_, options);
    env_.FlipBit(JoinPath(kDirectory, Names()[0]), 10, 3);
    PutJobs(&bed, 0, 500);
    CHECK_OK(bed.store()->Close());
  }
  EXPECT_FALSE(NamesFile(&env_));
}

// The file still has the compacted changes, before a start and after it.
TEST_F(IndexFilesTest, AKeysChangesAreThoseThatCanBeRead) {
  const auto changes = [](Bed* bed) {
    return bed->store()->KeyChanges("k", bed->store()->revision(), 10).size();
  };
  {
    Bed bed(&env_, true);
    for (int i = 0; i < 5; ++i) {
      CHECK_OK(bed.store()->Put({.key = "k", .value = "v"}));
      bed.EndEntry();
    }
    EXPECT_EQ(changes(&bed), 5u);
    bed.Compact(1);
    bed.Work(seconds(10));
    EXPECT_EQ(changes(&bed), 2u);
  }
  Bed bed(&env_, true);
  EXPECT_EQ(changes(&bed), 2u);
}

}  // namespace
}  // namespace strata::engine
