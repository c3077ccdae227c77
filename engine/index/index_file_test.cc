#include "engine/index/index_file.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/index/key_index.h"

namespace strata::engine {
namespace {

using Files = std::vector<std::shared_ptr<const IndexFile>>;

std::string Key(uint64_t number) {
  return (number % 3 == 0 ? "/registry/pods/default/" : "k") +
         std::to_string(number);
}

// All keys and histories, as text, without what compactions have removed.
std::string Dump(const KeyIndex& index) {
  std::string text;
  for (KeyIndex::Cursor at = index.First(); at.Valid(); at.Next()) {
    KeyHistory left;
    left.CopyFrom(at->history);
    if (const size_t removed = index.CountRemoved(*at))
      left.EraseFront(removed);
    text += std::string(at->key()) + " " + left.ToString() + "\n";
  }
  return text;
}

// Puts and deletes of some of `keys` keys, on each index alike.
void Change(const std::vector<KeyIndex*>& indexes, uint64_t keys, int changes,
            Random* random, int64_t* now) {
  for (int i = 0; i < changes; ++i) {
    const std::string key = Key(random->Below(keys));
    const ChangeId id{Revision(++*now), 0};
    const KeyRecord* const known = indexes[0]->Find(key).value();
    const bool erase =
        random->Below(4) == 0 && known != nullptr && known->history.live();
    for (KeyIndex* const index : indexes) {
      if (erase) {
        CHECK_OK(index->Delete(key, id));
      } else {
        CHECK_OK(index->Put(key, id));
      }
    }
  }
}

std::vector<RemovedChange> Compact(KeyIndex* index, int64_t at,
                                   bool keep_tombstone = false) {
  std::vector<RemovedChange> removed;
  std::string resume;
  while (
      !index->CompactStep(Revision(at), keep_tombstone, 100, &resume, &removed)
           .value()) {
  }
  std::ranges::sort(removed);
  return removed;
}

std::shared_ptr<const IndexFile> Write(KeyIndex* index, Env* env,
                                       const std::string& path, uint64_t id) {
  auto writer = IndexFileWriter::Create(env, path, id, index->newest());
  CHECK_OK(writer);
  std::string resume;
  while (!index->PackStep(1000, &resume, writer->get()).value()) {
    CHECK_OK((*writer)->Flush());
  }
  (*writer)->AddNotes("notes");
  CHECK_OK((*writer)->Finish());
  auto file = IndexFile::Open(env, path);
  CHECK_OK(file);
  return *file;
}

// An index that moves into files, is changed and compacted there, and moves on
// into the next one, is at each moment as one that stays in memory.
TEST(IndexFileTest, AnIndexInFilesIsAsOneInMemory) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    FakeEnv env;
    KeyIndex plain;
    KeyIndex filed;
    int64_t now = 1;
    const uint64_t keys = 500 + random.Below(3000);
    for (uint64_t round = 1; round <= 6; ++round) {
      Change({&plain, &filed}, keys, 2000, &random, &now);
      const std::string path = "index" + std::to_string(round);
      auto writer = IndexFileWriter::Create(&env, path, round, Revision(now));
      ASSERT_TRUE(writer.ok());
      std::string resume;
      // Changes come between the steps, and one that is in the file or not.
      while (!filed.PackStep(4000, &resume, writer->get()).value()) {
        Change({&plain, &filed}, keys, 5, &random, &now);
      }
      ASSERT_TRUE((*writer)->Finish().ok());
      const auto file = IndexFile::Open(&env, path);
      ASSERT_TRUE(file.ok()) << file.status().ToString();
      Change({&plain, &filed}, keys, 100, &random, &now);
      resume.clear();
      for (Files released;
           !filed.AdoptStep(*file, 3, &resume, &released).value();) {
        Change({&plain, &filed}, keys, 2, &random, &now);
        if (random.Below(10) == 0) {
          const int64_t at = now - static_cast<int64_t>(random.Below(1000));
          ASSERT_EQ(Compact(&filed, at), Compact(&plain, at));
        }
      }
      filed.Check();
      ASSERT_EQ(Dump(filed), Dump(plain));
      ASSERT_EQ(Compact(&filed, now - 500, /*keep_tombstone=*/true),
                Compact(&plain, now - 500, /*keep_tombstone=*/true));
      filed.Check();
      ASSERT_EQ(Dump(filed), Dump(plain));
      ASSERT_EQ(filed.live(), plain.live());
    }
    // A loaded index knows of no compaction: the file must lack what was
    // removed.
    KeyIndex loaded;
    loaded.Load(Write(&filed, &env, "last", 7));
    ASSERT_EQ(Dump(loaded), Dump(plain));
  }
}

TEST(IndexFileTest, ALoadedIndexIsTheOneThatWasWritten) {
  for (const int changes : {0, 1, 64, 65, 5000, 40000}) {
    SCOPED_TRACE(changes);
    Random random(7);
    FakeEnv env;
    KeyIndex index;
    int64_t now = 1;
    Change({&index}, 30000, changes, &random, &now);
    const auto file = Write(&index, &env, "index", 1);
    EXPECT_EQ(file->notes().substr(0, 5), "notes");
    KeyIndex loaded;
    loaded.Load(file);
    loaded.Check();
    EXPECT_EQ(Dump(loaded), Dump(index));
    Change({&loaded, &index}, 60000, 1000, &random, &now);
    EXPECT_EQ(Dump(loaded), Dump(index));
    loaded.Check();
  }
}

// What is written may have changes that came after its revision, and lacks
// others. Once they are redone the index is as the one that was written, even
// if that has been compacted up to the revision meanwhile.
TEST(IndexFileTest, RedoingBringsItUpToDate) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    FakeEnv env;
    KeyIndex index;
    int64_t now = 1;
    const uint64_t keys = 50 + random.Below(500);
    Change({&index}, keys, 1000, &random, &now);
    const int64_t since = now;
    auto writer = IndexFileWriter::Create(&env, "index", 1, Revision(since));
    ASSERT_TRUE(writer.ok());
    std::string resume;
    while (!index.PackStep(1000, &resume, writer->get()).value()) {
      Change({&index}, keys, 10, &random, &now);
    }
    ASSERT_TRUE((*writer)->Finish().ok());
    Change({&index}, keys, 1000, &random, &now);
    const int64_t compacted = since - static_cast<int64_t>(random.Below(500));
    Compact(&index, compacted);
    KeyIndex loaded;
    loaded.Load(*IndexFile::Open(&env, "index"));
    for (KeyIndex::Cursor at = index.First(); at.Valid(); at.Next()) {
      for (const ChangeId id : at->history.Since(Revision(since + 1))) {
        if (loaded.Has(at->key(), id).value()) continue;
        const auto state = at->history.Get(id.main);
        if (state) {
          CHECK_OK(loaded.Restore(at->key(), *state));
        } else {
          ASSERT_TRUE(loaded.RestoreTombstone(at->key(), id).value());
        }
      }
    }
    loaded.Check();
    ASSERT_EQ(loaded.live(), index.live());
    ASSERT_EQ(loaded.newest(), index.newest());
    Compact(&loaded, compacted);
    ASSERT_EQ(Dump(loaded), Dump(index));
  }
}

TEST(IndexFileTest, DamageIsNoticed) {
  FakeEnv env;
  KeyIndex index;
  Random random(1);
  int64_t now = 1;
  Change({&index}, 100, 200, &random, &now);
  const uint64_t bytes = Write(&index, &env, "index", 1)->bytes();
  for (uint64_t at = 0; at < bytes; at += 7) {
    env.FlipBit("index", at, static_cast<int>(at % 8));
    const auto file = IndexFile::Open(&env, "index");
    ASSERT_EQ(file.status().code(), Code::kDataLoss) << "bit at byte " << at;
    ASSERT_EQ(file.status().message().substr(0, 6), "index:");
    env.FlipBit("index", at, static_cast<int>(at % 8));
  }
  ASSERT_TRUE(IndexFile::Open(&env, "index").ok());
  auto file = env.Open("index", OpenMode::kReadWrite);
  ASSERT_TRUE(file.ok());
  for (const uint64_t size :
       {bytes - 1, bytes / 2, uint64_t{10}, uint64_t{0}}) {
    ASSERT_TRUE((*file)->Resize(size).ok());
    EXPECT_EQ(IndexFile::Open(&env, "index").status().code(), Code::kDataLoss);
  }
  EXPECT_EQ(IndexFile::Open(&env, "other").status().code(), Code::kNotFound);
}

// Every way to read one key at one revision; an error reads as "damaged".
std::vector<std::string> ReadsOf(const KeyIndex& index, const std::string& key,
                                 Revision at) {
  const auto describe = [](const std::optional<KeyState>& state) {
    if (!state) return std::string("none");
    return std::to_string(state->id.main.value()) + " " +
           std::to_string(state->create_revision.value()) + " " +
           std::to_string(state->version) + " " +
           std::to_string(state->checksum);
  };
  const auto of_cursor = [&](const KeyIndex::Cursor& cursor) -> std::string {
    if (!cursor.status().ok()) return "damaged";
    if (!cursor.Valid()) return "end";
    return std::string(cursor->key()) + describe(cursor->history.Get(at));
  };
  const auto got = index.Get(key, at);
  const auto count = index.CountLive({key, "z"});
  return {got.ok() ? describe(*got) : "damaged",
          count.ok() ? std::to_string(*count) : "damaged",
          of_cursor(index.LowerBound(key, at)),
          of_cursor(index.Before(key, at))};
}

// The history of "hot" has several groups of changes, of which a read verifies
// only those that it needs.
TEST(IndexFileTest, NoByteThatFlipsAfterTheOpenChangesARead) {
  FakeEnv env;
  KeyIndex plain;
  int64_t now = 1;
  const auto checksum = [&](const KeyState&) {
    return static_cast<uint32_t>(now);
  };
  for (int i = 0; i < 100; ++i) {
    const ChangeId id{Revision(++now), 0};
    CHECK_OK(i == 30 ? plain.Delete("hot", id)
                     : plain.Put("hot", id, checksum).status());
  }
  const std::vector<std::string> keys = {"a", "hot", "long/prefix/1",
                                         "long/prefix/2"};
  for (const std::string& key : keys) {
    CHECK_OK(plain.Put(key, {Revision(++now), 0}, checksum));
  }
  KeyIndex loaded;
  loaded.Load(Write(&plain, &env, "index", 1));
  uint64_t errors = 0;
  for (uint64_t offset = 0; offset < loaded.file_bytes(); ++offset) {
    env.FlipBit("index", offset, static_cast<int>(offset % 8));
    for (const std::string& key : keys) {
      for (int64_t at = now; at > 0; at -= key == "hot" ? 5 : now) {
        const auto expected = ReadsOf(plain, key, Revision(at));
        auto got = ReadsOf(loaded, key, Revision(at));
        for (size_t i = 0; i < got.size(); ++i) {
          if (got[i] != "damaged") continue;
          ++errors;
          got[i] = expected[i];
        }
        ASSERT_EQ(got, expected) << offset << " " << key << " " << at;
      }
    }
    env.FlipBit("index", offset, static_cast<int>(offset % 8));
  }
  EXPECT_GT(errors, 1000u);
  EXPECT_EQ(loaded.damage().code(), Code::kDataLoss);
}

// What lies in a file is the memory of some classes. Whoever changes them finds
// another sum here, and has to raise IndexFileFooter::kVersion with it.
TEST(IndexFileTest, TheFormatIsThatOfItsVersion) {
  FakeEnv env;
  KeyIndex index;
  CHECK_OK(index.Put("a", {Revision(2), 0}));
  CHECK_OK(index.Put("a", {Revision(3), 1}));
  CHECK_OK(index.Put("bcd", {Revision(4), 0}));
  CHECK_OK(index.Delete("bcd", {Revision(5), 0}));
  CHECK_OK(index.Put("e", {Revision(6), 0}));
  const uint64_t bytes = Write(&index, &env, "index", 1)->bytes();
  const auto content = ReadFile(&env, "index", 1 << 20);
  ASSERT_TRUE(content.ok());
  ASSERT_EQ(IndexFileFooter::kVersion, 2u);
  EXPECT_EQ(bytes, 432u);
  EXPECT_EQ(crc32c::Value(*content), 1436123986u);
}

TEST(IndexFileTest, OnlyWhatHasChangedSinceItWasPackedStaysInMemory) {
  FakeEnv env;
  KeyIndex index;
  int64_t now = 1;
  for (int i = 0; i < 5000; ++i)
    CHECK_OK(index.Put(Key(i), {Revision(++now), 0}));
  const auto file = Write(&index, &env, "index", 1);
  // Old keys in every leaf, and new ones that split some.
  for (int i = 0; i < 5000; i += 10)
    CHECK_OK(index.Put(Key(i), {Revision(++now), 0}));
  for (int i = 10'000; i < 11'000; ++i)
    CHECK_OK(index.Put(Key(i), {Revision(++now), 0}));
  const std::string before = Dump(index);
  std::string resume;
  Files released;
  ASSERT_TRUE(index.AdoptStep(file, SIZE_MAX, &resume, &released).value());
  EXPECT_EQ(Dump(index), before);
  int in_memory = 0;
  for (KeyIndex::Cursor at = index.First(); at.Valid(); at.Next()) {
    if (!file->Has(&*at)) ++in_memory;
  }
  EXPECT_EQ(in_memory, 500 + 1000);
}

// An open leaf would be 1,100 bytes more for the eight keys that change in it.
TEST(IndexFileTest, ChangedKeysTakeNoMemoryForTheirLeaves) {
  constexpr int kKeys = 64'000;
  constexpr int kChanged = kKeys / 8;
  const auto key = [](int i) { return std::to_string(1'000'000 + i); };
  FakeEnv env;
  KeyIndex first;
  int64_t now = 1;
  for (int i = 0; i < kKeys; ++i)
    CHECK_OK(first.Put(key(i), {Revision(++now), 0}));
  const auto older = Write(&first, &env, "older", 1);
  KeyIndex index;
  index.Load(older);
  const auto file = Write(&index, &env, "index", 2);
  const size_t before = mallinfo2().uordblks;
  for (int i = 0; i < kChanged; ++i)
    CHECK_OK(index.Put(key(8 * i), {Revision(++now), 0}));
  std::string resume;
  Files released;
  ASSERT_TRUE(index.AdoptStep(file, SIZE_MAX, &resume, &released).value());
  EXPECT_EQ(std::ssize(Compact(&index, now)), kChanged);
  index.Check();
  const size_t bytes = mallinfo2().uordblks - before;
  if (bytes == 0) GTEST_SKIP() << "this allocator does not count";
  EXPECT_LE(bytes / kChanged, 80u);
}

TEST(IndexFileTest, ACompactionCopiesNoRecordOutOfItsFile) {
  constexpr int kKeys = 3000;
  FakeEnv env;
  KeyIndex first;
  int64_t now = 0;
  for (int i = 0; i < 3 * kKeys; ++i)
    CHECK_OK(first.Put(Key(i % kKeys), {Revision(++now), 0}));
  // Leaves become small enough to be merged.
  for (int i = 0; i < kKeys; ++i) {
    if (i % 10 != 0) CHECK_OK(first.Delete(Key(i), {Revision(++now), 0}));
  }
  const auto file = Write(&first, &env, "index", 1);
  KeyIndex index;
  index.Load(file);
  for (const int64_t at : {now / 2, now / 2 + 100, now - 500, now}) {
    const std::vector<RemovedChange> removed = Compact(&index, at);
    EXPECT_GE(removed.size(), 100u);
    ASSERT_EQ(removed, Compact(&first, at));
    for (KeyIndex::Cursor key = index.First(); key.Valid(); key.Next())
      ASSERT_TRUE(file->Has(&*key));
  }
  index.Check();
  EXPECT_EQ(index.size(), kKeys / 10u);
}

// Records move between the heap and two files while a compaction is on its way.
TEST(IndexFileTest,
     ACompactionNamesEachChangeOnceWhateverComesBetweenItsSteps) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Random random(seed);
    FakeEnv env;
    KeyIndex plain;
    KeyIndex filed;
    int64_t now = 1;
    for (uint64_t round = 1; round <= 6; ++round) {
      Change({&plain, &filed}, 1000, 2000, &random, &now);
      const auto file = Write(&filed, &env, std::to_string(round), round);
      const int64_t at = now - static_cast<int64_t>(random.Below(1000));
      std::vector<RemovedChange> removed;
      std::string compacted_to;
      std::string adopted_to;
      Files released;
      for (bool compacted = false, adopted = false; !compacted || !adopted;) {
        Change({&plain, &filed}, 1000, 5, &random, &now);
        if (random.OneIn(2)) {
          adopted = adopted ||
                    filed.AdoptStep(file, 1, &adopted_to, &released).value();
        } else {
          compacted =
              compacted ||
              filed.CompactStep(Revision(at), true, 1, &compacted_to, &removed)
                  .value();
        }
      }
      std::ranges::sort(removed);
      ASSERT_EQ(removed, Compact(&plain, at, /*keep_tombstone=*/true));
      filed.Check();
      ASSERT_EQ(Dump(filed), Dump(plain));
    }
  }
}

TEST(IndexFileTest, TwoThreadsFindDamageInEitherHalf) {
  FakeEnv env({.file_bytes_max = 16 << 20});
  KeyIndex index;
  for (int i = 0; i < 500; ++i) {
    CHECK_OK(
        index.Put(Key(i) + std::string(10'000, 'x'), {Revision(i + 2), 0}));
  }
  const uint64_t bytes = Write(&index, &env, "index", 1)->bytes();
  const auto helper = NewThreadedLoop("helper");
  // An opener that is dropped calls its helper off.
  EXPECT_EQ(IndexFileOpener(&env, "index", helper.get()).path(), "index");
  for (const uint64_t offset : {bytes / 4, bytes / 4 * 3}) {
    EXPECT_TRUE(IndexFile::Open(&env, "index", helper.get()).ok());
    env.FlipBit("index", offset, 0);
    EXPECT_EQ(IndexFile::Open(&env, "index", helper.get()).status().message(),
              "index: checksum mismatch");
    env.FlipBit("index", offset, 0);
  }
}

}  // namespace
}  // namespace strata::engine
