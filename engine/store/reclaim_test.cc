// What is compacted goes away: in programs that run only briefly, and on a disk
// with little space.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/meta.h"
#include "engine/store/pinned_reader.h"
#include "engine/store/store_impl.h"
#include "engine/testing/index_bed.h"

namespace strata::engine {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::index_bed::Bed;
using testing::index_bed::kDirectory;
using testing::index_bed::Reads;
using testing::index_bed::Rows;

class ReclaimTest : public ::testing::Test {
 protected:
  static std::string Key(int i) { return std::to_string(1'000'000 + i); }

  static StoreOptions Options(Env* env) {
    return {.index_file = {.env = env,
                           .directory = kDirectory,
                           .changes = 200,
                           .pause = milliseconds(1),
                           .rest = 0,
                           .write_on_close = true}};
  }
  static void Put(Bed* bed, int begin, int end, size_t bytes = 100,
                  int step = 1) {
    for (int i = begin; i < end; i += step) {
      CHECK_OK(
          bed->store()->Put({.key = Key(i), .value = std::string(bytes, 'v')}));
      bed->EndEntry();
    }
  }
  static void Delete(Bed* bed, int begin, int end) {
    CHECK_OK(bed->store()->DeleteRange({.range = {Key(begin), Key(end)}}));
    bed->EndEntry();
  }
  static bool IsCompacted(Bed* bed) {
    const auto done = std::make_shared<bool>(false);
    bed->store()->AfterCompactions([done] { *done = true; });
    return *done;
  }
  static std::vector<std::string> Files(Env* env) {
    const auto names = env->List(kDirectory);
    return names.ok() ? *names : std::vector<std::string>();
  }
  uint64_t IndexBytes() {
    uint64_t bytes = 0;
    for (const std::string& name : Files(&env_)) {
      bytes += ReadFile(&env_, JoinPath(kDirectory, name), 1 << 30)->size();
    }
    return bytes;
  }
  // A start from the files finds what one from the key table does.
  void ExpectFilesAreRight(Bed* bed) {
    static_cast<StoreImpl*>(bed->store())->Check();
    const auto with = env_.AfterPowerLoss(PowerLoss::Everything());
    const auto without = env_.AfterPowerLoss(PowerLoss::Everything());
    const std::string expected = Reads(*Bed(without.get(), false).store());
    EXPECT_TRUE(Reads(*Bed(with.get(), true).store()) == expected);
    EXPECT_TRUE(Reads(*bed->store()) == expected);
    EXPECT_EQ(Files(with.get()), Files(&env_));
  }

  FakeEnv env_{{.file_bytes_max = 64 << 20}};
};

// No run lasts long enough to walk the index, or to erase what it has listed.
TEST_F(ReclaimTest, ACompactionAdvancesBetweenCrashes) {
  constexpr int kKeys = 20'000;
  StoreOptions options = Options(&env_);
  options.compaction_batch = 1;
  {
    Bed bed(&env_, options);
    Put(&bed, 0, kKeys, 1);
    Put(&bed, 0, kKeys, 1, /*step=*/4000);
    bed.Compact(0);
    bed.store()->HoldChanges(Revision(1));
    CHECK_OK(bed.store()->Close());
  }
  uint64_t removed = 0;
  for (int run = 0;; ++run) {
    ASSERT_LT(run, 10);
    Bed bed(&env_, options);
    if (IsCompacted(&bed)) break;
    bed.Work(std::chrono::microseconds(350));
    removed += bed.store()->stats().removed_changes;
  }
  EXPECT_EQ(removed, 5u) << "each row once";
  EXPECT_EQ(std::ranges::count(Rows(&env_), '\n'), kKeys);
  const auto backend = Bed::OpenDatabase(&env_).value();
  for (const auto name : {meta::kCompactionProgress, meta::kRowCounts}) {
    EXPECT_FALSE(*backend->NewView().value()->Get(Table::kMeta, name)) << name;
  }
}

TEST_F(ReclaimTest, CloseDoesABoundedShare) {
  StoreOptions options = Options(&env_);
  options.compaction_batch = 1;
  {
    Bed bed(&env_, options);
    Put(&bed, 0, 600);
    Put(&bed, 0, 600, 100, /*step=*/2);
    CHECK_OK(bed.store()->Close());
  }
  int runs = 0;
  for (;; ++runs) {
    ASSERT_LT(runs, 10);
    Bed bed(&env_, options);
    if (runs == 0) bed.Compact(0);
    if (IsCompacted(&bed)) break;
    CHECK_OK(bed.store()->Close());
  }
  EXPECT_GT(runs, 1);
  EXPECT_EQ(std::ranges::count(Rows(&env_), '\n'), 600);
}

TEST_F(ReclaimTest, FilesServeUntilALaterRowIsErased) {
  {
    Bed bed(&env_, Options(&env_));
    Put(&bed, 0, 300);
    bed.Work(seconds(1));
    Delete(&bed, 0, 3);
    Put(&bed, 5, 7);
    bed.store()->HoldChanges(Revision(1));
    bed.Compact(0);
    bed.Work(seconds(1));
    ASSERT_EQ(Files(&env_).size(), 1u);
    ExpectFilesAreRight(&bed);
  }
  // Another program erases the last change of a revision, and crashes.
  Batch batch;
  batch.Erase(Table::kKey, RevisionKey({Revision(4), 0}, false).view());
  batch.Erase(Table::kKey, RevisionKey({Revision(302), 2}, true).view());
  CHECK_OK(Bed::OpenDatabase(&env_).value()->Write(batch));
  Bed bed(&env_, true);
  EXPECT_TRUE(Files(&env_).empty());
  EXPECT_EQ(bed.store()->stats().keys, 297u);
}

TEST_F(ReclaimTest, LargeValuesMakeAFileDue) {
  StoreOptions options = Options(&env_);
  options.index_file.changes = 1000;
  {
    Bed bed(&env_, options);
    Put(&bed, 0, 2, 30'000);
    CHECK_OK(bed.store()->Close());
  }
  EXPECT_TRUE(Files(&env_).empty());
  Bed bed(&env_, options);
  Put(&bed, 2, 4, 30'000);
  CHECK_OK(bed.store()->Close());
  EXPECT_EQ(Files(&env_).size(), 1u) << "the rows that the start read count";
}

TEST_F(ReclaimTest, ADeadFileIsDroppedWithoutAMergeOfAll) {
  StoreOptions options = Options(&env_);
  options.index_file.pause = std::chrono::hours(1);  // no merge of recent files
  options.index_file.write_on_close = false;
  std::vector<std::string> dead;
  for (const int begin : {0, 1000}) {
    Bed bed(&env_, options);
    Put(&bed, begin, begin + 1000);
    bed.Work(seconds(1));
    if (dead.empty()) dead = Files(&env_);
  }
  std::vector<std::string> kept = Files(&env_);
  std::erase(kept, dead.at(0));
  ASSERT_EQ(kept.size(), 1u);
  Bed bed(&env_, options);
  Delete(&bed, 0, 1000);
  Put(&bed, 1999, 2001);
  bed.Compact(0);
  bed.Work(seconds(1));
  EXPECT_FALSE(env_.Exists(JoinPath(kDirectory, dead[0])));
  EXPECT_TRUE(env_.Exists(JoinPath(kDirectory, kept[0])));
  ExpectFilesAreRight(&bed);
}

TEST_F(ReclaimTest, IndexFilesShrinkOnADiskWithoutSpaceForAMerge) {
  Bed bed(&env_, Options(&env_));
  Put(&bed, 0, 4000);
  bed.Work(seconds(1));
  const uint64_t loaded = IndexBytes();
  Delete(&bed, 1000, 2000);
  Put(&bed, 0, 1);
  bed.Work(seconds(1));
  env_.SetCapacity(env_.UsedBytes() + loaded / 8);
  bed.Compact(0);
  bed.Work(seconds(5));
  EXPECT_LT(IndexBytes(), loaded * 4 / 5);
  EXPECT_GT(IndexBytes(), loaded * 2 / 3) << "with the values";
  env_.SetCapacity(UINT64_MAX);
  ExpectFilesAreRight(&bed);
}

TEST_F(ReclaimTest, AReaderThatHoldsACompactionBackDoesNotSlowTheWriters) {
  Bed bed(&env_, Options(&env_));
  Put(&bed, 0, 2);
  auto reader = bed.store()->Pin();
  bed.Compact(0);
  Put(&bed, 0, 3, 1 << 20);
  EXPECT_GT(bed.store()->write_delay(), Duration::zero());
  bed.Work(seconds(1));
  Put(&bed, 0, 3, 1 << 20);
  EXPECT_EQ(bed.store()->write_delay(), Duration::zero());
  EXPECT_FALSE(IsCompacted(&bed));
}

}  // namespace
}  // namespace strata::engine
