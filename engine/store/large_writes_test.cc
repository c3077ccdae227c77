#include <gtest/gtest.h>
#include <malloc.h>

#include <chrono>
#include <deque>
#include <fstream>
#include <memory>
#include <string>

#include "base/format.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/store/change_reader.h"
#include "engine/store/store_impl.h"
#include "engine/store/write_cost.h"
#include "engine/testing/index_bed.h"

namespace strata::engine {
namespace {

using testing::index_bed::kAll;
using IndexBed = testing::index_bed::Bed;

constexpr Duration kSettled = std::chrono::seconds(20);

std::string NumberedKey(uint64_t i) { return Format("key/{}", 10'000'000 + i); }

std::string PutsOf(uint64_t count) {
  std::string ops;
  for (uint64_t i = 0; i < count; ++i) {
    AppendOp(&ops, {.key = NumberedKey(i), .value = "a value"});
  }
  return ops;
}

void WriteEntry(IndexBed* bed, std::string_view ops) {
  CHECK_OK(bed->store()->Write(ops));
  bed->EndEntry();
}

int64_t CountKeys(IndexBed* bed) {
  return bed->store()
      ->Range({.range = {kAll, kAll}, .count_only = true})
      ->count;
}

// Always 0 with another allocator than glibc's, as under a sanitizer.
int64_t HeapBytes() {
  const struct mallinfo2 heap = mallinfo2();
  if (heap.arena == 0) return 0;
  // Huge pages are mapped apart from the heap.
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != "VmData:";) {
  }
  int64_t kibibytes = 0;
  CHECK(status >> kibibytes);
  return (kibibytes << 10) - static_cast<int64_t>(heap.fordblks);
}

StoreOptions WithIndexFiles(Env* env) {
  StoreOptions options;
  options.index_file = {
      .env = env, .directory = "index", .write_on_close = true};
  return options;
}

// Ascending puts, and between them deletes of other keys and ranges.
std::string RandomBatch(Random* random) {
  std::string ops;
  const uint64_t begin = random->Below(300);
  const uint64_t end = begin + random->Below(200);
  const uint64_t step = random->Between(1, 5);
  for (uint64_t i = begin; i < end; i += step) {
    AppendOp(&ops, {.key = NumberedKey(i),
                    .value = NumberedKey(random->Below(9)),
                    .lease = LeaseId(random->OneIn(9) ? 1 : 0)});
    if (!random->OneIn(15)) continue;
    const uint64_t from = random->OneIn(2) ? end + random->Below(200) : 0;
    const std::string key = NumberedKey(from);
    const std::string limit = NumberedKey(
        from < end ? random->Below(begin + 1) : from + random->Below(40));
    if (from >= end && random->OneIn(3)) {
      AppendOp(&ops, PlainOp::Delete({key, random->OneIn(9) ? kAll : ""}));
    } else {
      AppendOp(&ops, PlainOp::Delete({key, limit}));
    }
  }
  return ops;
}

void WriteAsTxn(IndexBed* bed, std::string_view ops) {
  TxnRequest txn;
  for (PlainOp op; ConsumeOp(&ops, &op);) {
    if (op.deletes) {
      txn.success.emplace_back(DeleteRangeRequest{.range = op.range()});
    } else {
      txn.success.emplace_back(op.put());
    }
  }
  CHECK_OK(bed->store()->Txn(txn));
  bed->EndEntry();
}

// The store that splits its revisions stops at random times, and replays.
TEST(LargeWritesTest, SplitRevisionsEqualPlainOnes) {
  using testing::index_bed::Reads;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    FakeEnv plain_env, env;
    StoreOptions options = testing::index_bed::MakeOptions(&env, true);
    options.compaction_batch = 100;
    options.eager_deletes_max = seed % 3 * 3;
    options.batch_delta_bytes = 1000;
    IndexBed plain(&plain_env, false);
    auto split = std::make_unique<IndexBed>(&env, options);
    for (IndexBed* bed : {&plain, split.get()}) {
      CHECK_OK(bed->store()->GrantLease({.id = LeaseId(1), .ttl_seconds = 9}));
      bed->store()->SetChecksum(1);
      bed->EndEntry();
      bed->Work(kSettled);
    }
    bool has_checksum = true;
    std::deque<std::string> log(2);
    for (int i = 0; i < 40; ++i) {
      WriteAsTxn(&plain, log.emplace_back(RandomBatch(&random)));
      WriteEntry(split.get(), log.back());
      if (has_checksum) {
        ASSERT_EQ(split->store()->checksum(), plain.store()->checksum());
      }
      if (random.OneIn(3))
        split->Work(std::chrono::milliseconds(random.Below(9)));
      if (!random.OneIn(8)) continue;
      ASSERT_EQ(Reads(*split->store()), Reads(*plain.store()));
      static_cast<StoreImpl*>(split->store())->Check();
      split.reset();
      split = std::make_unique<IndexBed>(&env, options);
      has_checksum = false;
      for (uint64_t at = split->store()->flushed().value() + 1; at < log.size();
           ++at) {
        WriteEntry(split.get(), log[at]);
      }
    }
    ASSERT_EQ(Reads(*split->store()), Reads(*plain.store()));
  }
}

TEST(LargeWritesTest, RangeDeletesTakeNoMemoryForEachKey) {
  constexpr uint64_t kKeys = 200'000;
  for (const uint64_t ranges : {1, 200}) {
    FakeEnv env;
    IndexBed bed(&env, WithIndexFiles(&env));
    WriteEntry(&bed, PutsOf(kKeys));
    std::string ops;
    for (uint64_t i = 0; i < kKeys; i += kKeys / ranges) {
      AppendOp(&ops, PlainOp::Delete(
                         {NumberedKey(i), NumberedKey(i + kKeys / ranges)}));
    }
    const int64_t before = HeapBytes();
    WriteEntry(&bed, ops);
    EXPECT_LT(HeapBytes() - before, 2 << 20);
    EXPECT_EQ(CountKeys(&bed), 0);
  }
}

// The apply thread finds it, while the key table still has all that is needed.
TEST(LargeWritesTest, DamageInADeletedRangeRebuildsTheIndex) {
  constexpr uint64_t kKeys = 50'000;
  FakeEnv env;
  {
    IndexBed bed(&env, WithIndexFiles(&env));
    WriteEntry(&bed, PutsOf(kKeys));
    CHECK_OK(bed.store()->Close());
  }
  const std::string path = JoinPath("index", env.List("index")->front());
  const auto file = env.Open(path, OpenMode::kReadWrite).value();
  CHECK_OK(file->WriteAt(file->Size().value() / 2, "damage"));
  IndexBed bed(&env, WithIndexFiles(&env));
  EXPECT_EQ(bed.store()->DeleteRange({.range = {kAll, kAll}})->deleted,
            int64_t{kKeys});
  bed.EndEntry();
  EXPECT_EQ(bed.store()->stats().index_rebuilds, 1u);
  bed.Work(kSettled);
  EXPECT_EQ(bed.store()->flushed(), LogIndex(2));
  EXPECT_EQ(CountKeys(&bed), 0);
}

TEST(LargeWritesTest, ABatchStaysWithinItsCost) {
  constexpr uint64_t kKeys = 400'000;
  FakeEnv env;
  IndexBed bed(&env, WithIndexFiles(&env));
  const std::string ops = PutsOf(kKeys);
  const int64_t before = HeapBytes();
  WriteEntry(&bed, ops);
  EXPECT_LE(HeapBytes() - before,
            static_cast<int64_t>(kCopiesOfLargeBatch * ops.size() +
                                 kBytesPerBatchOperation * kKeys));
  EXPECT_EQ(CountKeys(&bed), int64_t{kKeys});
}

TEST(LargeWritesTest, ARevocationFreesMoreMemoryThanItTakes) {
  constexpr uint64_t kKeys = 200'000;
  FakeEnv env;
  IndexBed bed(&env, WithIndexFiles(&env));
  CHECK_OK(bed.store()->GrantLease({.id = LeaseId(1), .ttl_seconds = 60}));
  bed.EndEntry();
  std::string ops;
  for (uint64_t i = 0; i < kKeys; ++i)
    AppendOp(&ops, {.key = NumberedKey(i), .lease = LeaseId(1)});
  WriteEntry(&bed, ops);
  bed.Work(kSettled);
  const int64_t before = HeapBytes();
  CHECK_OK(bed.store()->RevokeLease(LeaseId(1)));
  bed.EndEntry();
  EXPECT_LE(HeapBytes(), before);
  EXPECT_EQ(CountKeys(&bed), 0);
  bed.Work(kSettled);
  EXPECT_EQ(bed.store()->flushed(), LogIndex(3));
}

TEST(LargeWritesTest, ALargeRevisionIsReadInParts) {
  constexpr uint32_t kKeys = 10'000;
  FakeEnv env;
  IndexBed bed(&env, WithIndexFiles(&env));
  WriteEntry(&bed, PutsOf(kKeys));
  CHECK_OK(bed.store()->DeleteRange({.range = {kAll, kAll}}));
  bed.EndEntry();
  for (int flushed = 0; flushed < 2; ++flushed, bed.Work(kSettled)) {
    uint32_t count = 0;
    for (ChangeRequest request = {.from = Revision(2),
                                  .end = Revision(4),
                                  .max_of_revision = 700};
         request.from < request.end;) {
      const ChangeList list = bed.store()->ReadChanges(request).value();
      ASSERT_LE(list.changes.size(), 1400u);
      for (const Change& change : list.changes) {
        ASSERT_EQ(change.id,
                  (ChangeId{Revision(2 + count / kKeys), count % kKeys}));
        ASSERT_EQ(DecodeKeyValue(change.kv)->key, NumberedKey(count++ % kKeys));
      }
      request.from = list.next;
      request.from_sub = list.next_sub;
    }
    EXPECT_EQ(count, 2 * kKeys);
  }
}

TEST(LargeWritesTest, AReaderOfOneKeyHoldsLittleOfALargeRevision) {
  constexpr uint32_t kKeys = 100'000;
  FakeEnv env;
  IndexBed bed(&env, WithIndexFiles(&env));
  WriteEntry(&bed, PutsOf(kKeys));
  CHECK_OK(bed.store()->DeleteRange({.range = {NumberedKey(1), kAll}}));
  bed.EndEntry();
  const std::string last = NumberedKey(kKeys - 1);
  const auto deletes = [&](const std::string& key) {
    return *DeletesAny(*bed.store(), Revision(3),
                       [&](std::string_view each) { return each == key; });
  };
  for (int flushed = 0; flushed < 2; ++flushed, bed.Work(kSettled)) {
    const KeyRange range = {last};
    const ChangeList list =
        *ChangeReader({&range, 1})
             .Read(*bed.store(), {.from = Revision(3), .end = Revision(4)});
    ASSERT_FALSE(list.changes.empty());
    EXPECT_LT(list.changes.size(), kKeys / 10);
    EXPECT_EQ(DecodeKeyValue(list.changes.back().kv)->key, last);
    EXPECT_EQ(list.next, Revision(4));
    EXPECT_TRUE(deletes(last));
    EXPECT_FALSE(deletes(NumberedKey(0)));
  }
}

// Both revisions are longer than what a start reads at a time.
TEST(LargeWritesTest, AnIndexIsBuiltFromLargeRevisions) {
  constexpr uint64_t kKeys = 220'000;
  FakeEnv env;
  uint32_t hash = 0;
  {
    IndexBed bed(&env, false);
    WriteEntry(&bed, PutsOf(kKeys));
    CHECK_OK(bed.store()->DeleteRange({.range = {NumberedKey(7), kAll}}));
    bed.EndEntry();
    WriteEntry(&bed, PutsOf(9));
    hash = bed.store()->HashKv(Revision(0))->hash;
    CHECK_OK(bed.store()->Close());
  }
  StoreOptions options = WithIndexFiles(&env);
  options.index_file.resident_bytes = 1 << 20;
  // In memory, then into files, and then from those.
  for (const StoreOptions& each : {StoreOptions(), options, options}) {
    IndexBed bed(&env, each);
    EXPECT_EQ(CountKeys(&bed), 9);
    EXPECT_EQ(bed.store()
                  ->Range({.range = {kAll, kAll},
                           .revision = Revision(2),
                           .count_only = true})
                  ->count,
              int64_t{kKeys});
    EXPECT_EQ(
        bed.store()->KeyChanges(NumberedKey(kKeys / 2), Revision(4), 9).size(),
        2u);
    EXPECT_EQ(bed.store()->HashKv(Revision(0))->hash, hash);
    CHECK_OK(bed.store()->Close());
  }
}

}  // namespace
}  // namespace strata::engine
