#include "engine/background/compactor.h"

#include <gtest/gtest.h>

#include <string>

#include "base/random.h"
#include "engine/testing/work_bed.h"

namespace strata::engine {
namespace {

using std::chrono::seconds;

constexpr int kKeys = 20;

// A keyspace with 20 keys, of each of which there are five changes.
class CompactorTest : public ::testing::Test {
 protected:
  CompactorTest() {
    bed_.after_run = [this]() REQUIRES(kWork) { compactor_.Resume(); };
    CHECK_OK(compactor_.Open(Revision(-1), Revision(-1)));
    for (int i = 0; i < 5 * kKeys; ++i) {
      bed_.Put("key" + std::to_string(i % kKeys), std::to_string(i));
    }
    bed_.world.RunFor(seconds(1));
    bed_.backend.largest = 0;
  }

  Revision SetCompacted(int64_t at) {
    const WriterLock lock(&bed_.keyspace.lock);
    return std::exchange(bed_.keyspace.compacted, Revision(at));
  }
  // As the apply thread does, but for the watermark's record.
  void Compact(int64_t at) {
    const Revision previous = SetCompacted(at);
    compactor_.Start(
        Revision(at), /*sequence=*/0, [this, at] { done_.push_back(at); },
        CompactionHash(previous, Revision(at)));
  }
  size_t Hashes() const {
    const ReaderLock lock(&bed_.keyspace.lock);
    return bed_.keyspace.compaction_hashes.size();
  }

  testing::WorkBed bed_;
  ShrinkScheduler shrinker_{
      &bed_.worker, &bed_.backend, &bed_.flusher, {}, Logger::Null()};
  WritePacer pacer_{bed_.loop.get(), &bed_.backend, &bed_.keyspace};
  Compactor compactor_{&bed_.worker,
                       &bed_.backend,
                       &bed_.keyspace,
                       &bed_.flusher,
                       &shrinker_,
                       &pacer_,
                       [this](Revision) { return may_begin_; },
                       [] {},
                       {.compaction_batch = 2, .compaction_stage = 30},
                       Logger::Null()};
  bool may_begin_ = true;
  std::vector<int64_t> done_;
};

TEST_F(CompactorTest, WaitsUntilItMayBegin) {
  may_begin_ = false;
  Compact(bed_.keyspace.revision().value());
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(bed_.backend.Rows(), 5u * kKeys);
  may_begin_ = true;
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(bed_.backend.Rows(), size_t{kKeys});
  EXPECT_EQ(done_.size(), 1u);
}

TEST_F(CompactorTest, ErasesInSmallBatchesWhatCannotBeRead) {
  const int writes = bed_.backend.writes;
  Compact(bed_.keyspace.revision().value());
  EXPECT_EQ(bed_.backend.Rows(), 5u * kKeys) << "nothing is done at once";
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(done_.size(), 1u);
  EXPECT_EQ(bed_.backend.Rows(), size_t{kKeys});
  EXPECT_GE(bed_.backend.writes - writes, 3) << "in stages";
  EXPECT_LE(bed_.backend.largest, 21u) << "ten side by side count as one";
  EXPECT_EQ(Hashes(), 1u);
  StoreStats stats;
  compactor_.Count(&stats);
  EXPECT_EQ(stats.removed_changes, 4u * kKeys);
}

// A store of 100 MiB that need not yield the disk.
class SparseCompactionTest : public CompactorTest {
 protected:
  SparseCompactionTest() {
    compactor_.StopYielding();
    bed_.backend.sizes.in_use_bytes = 100 << 20;
    bed_.backend.sizes.file_bytes = 100 << 20;
  }
  void Request(int64_t at) {
    SetCompacted(at);
    compactor_.Start(
        Revision(at), /*sequence=*/1, [this, at] { done_.push_back(at); },
        std::nullopt);
  }
  void Write(uint64_t mib_per_second, int milliseconds) {
    for (int i = 0; i < milliseconds; ++i) {
      pacer_.SetWritten(pacer_.written() + (mib_per_second << 20) / 1000);
      bed_.world.RunFor(std::chrono::milliseconds(1));
    }
  }
};

TEST_F(SparseCompactionTest, JoinsTheNextOne) {
  const int writes = bed_.backend.writes;
  Request(25);
  Write(20, 1000);
  EXPECT_EQ(bed_.backend.writes, writes);
  EXPECT_EQ(pacer_.Delay(), Duration::zero());
  Write(20, 100);
  pacer_.SetWritten(26 << 20);
  Request(40);
  Write(20, 60);
  EXPECT_EQ(done_, (std::vector<int64_t>{25, 40}));
  EXPECT_EQ(bed_.backend.writes, writes + 1);
}

TEST_F(SparseCompactionTest, DoesNotWaitForSlowWriters) {
  Request(40);
  Write(1, 60);
  EXPECT_EQ(done_.size(), 1u);
}

TEST_F(SparseCompactionTest, WaitsForAQuarterOfTheStoreAtMost) {
  Request(40);
  Write(100, 310);
  EXPECT_EQ(done_.size(), 1u);
}

TEST_F(SparseCompactionTest, PacesWritersThatOutrunItsWait) {
  Request(40);
  Write(20, 1);
  for (int mib = 1; mib <= 50; ++mib) {
    pacer_.SetWritten(pacer_.written() + (1 << 20));
    EXPECT_TRUE(mib >= 25 || pacer_.Delay() == Duration::zero()) << mib;
  }
  EXPECT_GT(pacer_.Delay(), Duration::zero());
}

TEST_F(SparseCompactionTest, TheFileShrinksOnlyOnceFastWritersHaveStopped) {
  bed_.backend.sizes.file_bytes = 300 << 20;
  bed_.Put("large", std::string(1 << 20, 'v'));
  Request(40);
  bed_.world.RunFor(std::chrono::milliseconds(90));
  ASSERT_EQ(done_.size(), 1u);
  EXPECT_EQ(bed_.backend.shrink_steps, 0);
  bed_.world.RunFor(std::chrono::milliseconds(20));
  EXPECT_GT(bed_.backend.shrink_steps, 0);
}

TEST_F(SparseCompactionTest, WaitsForThreeSecondsAtMost) {
  Request(40);
  Write(3, 3060);
  EXPECT_EQ(done_.size(), 1u);
}

// The hash of a compaction, from all of the table that it left.
uint32_t HashWithoutKnownRanges(const View& before, const View& after,
                                Revision previous, Revision at) {
  CompactionHash hash(previous, at);
  HashedRanges none;
  while (!*hash.AddNew(before, at)) continue;
  while (!*hash.AddOld(after, &none)) continue;
  return hash.hash();
}

TEST_F(CompactorTest, KnownRangesDoNotChangeTheHash) {
  constexpr uint64_t kLargeKeys = 2000;
  const auto put = [this](uint64_t key) {
    bed_.Put("large" + std::to_string(key),
             std::to_string(bed_.entries) + std::string(4000, 'x'));
  };
  for (uint64_t key = 0; key < kLargeKeys; ++key) put(key);
  Random random(1);
  Revision previous(-1);
  for (int round = 0; round < 12; ++round) {
    for (int i = 0; i < 3; ++i) put(random.Below(kLargeKeys));
    bed_.world.RunFor(seconds(1));
    const auto before = *bed_.backend.NewView();
    const Revision at = bed_.keyspace.revision();
    Compact(at.value());
    bed_.world.RunFor(seconds(5));
    const auto after = *bed_.backend.NewView();
    const ReaderLock lock(&bed_.keyspace.lock);
    const CompactionHash& hash = bed_.keyspace.compaction_hashes.back();
    ASSERT_EQ(hash.at(), at);
    EXPECT_EQ(hash.hash(),
              HashWithoutKnownRanges(*before, *after, previous, at))
        << round;
    previous = at;
  }
}

TEST_F(CompactorTest, KnownRangesAreNotReadAgain) {
  for (int i = 0; i < 2000; ++i) {
    bed_.Put(std::to_string(i), std::string(4000, 'x'));
  }
  bed_.world.RunFor(seconds(1));
  const auto view = *bed_.backend.NewView();
  HashedRanges known;
  // A step reads about 1 MiB.
  const auto steps = [&] {
    CompactionHash hash(bed_.keyspace.revision(), bed_.keyspace.revision());
    int count = 1;
    while (!*hash.AddOld(*view, &known)) ++count;
    return count;
  };
  EXPECT_GE(steps(), 7);
  known.Forget({Revision(1000), 0});
  EXPECT_EQ(steps(), 1);
}

TEST_F(CompactorTest, WaitsForWhoHoldsTheChanges) {
  compactor_.HoldChanges(Revision(10));
  Compact(50);
  bed_.world.RunFor(seconds(10));
  EXPECT_EQ(bed_.backend.Rows(), 5u * kKeys);
  compactor_.HoldChanges(Revision(51));
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(done_, (std::vector<int64_t>{50}));
  EXPECT_LT(bed_.backend.Rows(), 5u * kKeys);
}

TEST_F(CompactorTest, OneThatWaitsIsTakenOver) {
  Compact(40);
  Compact(50);
  Compact(60);
  bed_.world.RunFor(seconds(1));
  EXPECT_EQ(done_, (std::vector<int64_t>{40, 50, 60}));
  EXPECT_EQ(Hashes(), 1u) << "of the first alone";
}

TEST_F(CompactorTest, AFullDiskIsTriedAgain) {
  bed_.backend.refusal = ResourceExhaustedError("full");
  Compact(50);
  bed_.world.RunFor(seconds(10));
  EXPECT_TRUE(done_.empty());
  bed_.backend.refusal = Status::Ok();
  bed_.world.RunFor(seconds(6));
  EXPECT_EQ(done_.size(), 1u);
}

TEST_F(CompactorTest, WaitsUntilTheWatermarkIsInTheBackend) {
  bed_.Put("more", "");
  SetCompacted(50);
  compactor_.Start(Revision(50), /*sequence=*/2, nullptr, std::nullopt);
  bed_.backend.refusal = ResourceExhaustedError("full");
  bed_.world.RunFor(seconds(10));
  EXPECT_EQ(bed_.backend.Rows(), 5u * kKeys);
  bed_.backend.refusal = Status::Ok();
  bed_.world.RunFor(seconds(10));
  EXPECT_LT(bed_.backend.Rows(), 5u * kKeys);
}

}  // namespace
}  // namespace strata::engine
