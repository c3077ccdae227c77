#include "engine/index/sorted_run.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/crc32c_copy.h"
#include "engine/index/read_probe.h"
#include "engine/index/shortcuts.h"
#include "engine/testing/index_model.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine {
namespace {

constexpr int kRunKeys = 70;

std::string RunKey(int number) { return "key" + std::to_string(number); }

// Like a path: long, and with the same first bytes as many of its neighbors.
std::string PathKey(int number) {
  return "/usr/" +
         std::string(number % 5 == 0 ? "lib" : "share/documentation") +
         "/\303\251dition-of-a-package-" + std::to_string(number / 9 % 40) +
         "/examples/" + std::to_string(number);
}

// Three leaves, with leases, histories and tombstones.
void FillSmallRun(IndexModel* model, std::string (*key)(int) = RunKey) {
  for (int i = 0; i < kRunKeys; ++i) model->Put(key(i), "a", LeaseId(i % 2));
  for (int i = 0; i < kRunKeys; i += 7) model->Put(key(i), "b");
  for (int i = 0; i < kRunKeys; i += 9) model->Delete(key(i));
  model->MergeAll();
}

std::string ContentOf(IndexModel* model) {
  return ReadFile(&model->env, model->path(), 1 << 30).value();
}

run_format::Footer FooterOf(const std::string& file) {
  run_format::Footer footer;
  file.copy(reinterpret_cast<char*>(&footer), sizeof(footer),
            file.size() - sizeof(footer));
  return footer;
}

// File 1 with the version and the sections that release 1.0 wrote.
std::string AsVersion3(const std::string& file) {
  run_format::Footer footer = FooterOf(file);
  const size_t footer_at = file.size() - sizeof(footer);
  footer.version = 3;
  std::string old = file.substr(0, footer.recency_at());
  const auto append = [&old](std::string part) {
    StoreLittle32(part.data(), crc32c::ExtendPortable(
                                   run_format::Seed(1, old.size()),
                                   part.substr(run_format::kChecksumBytes)));
    old += part;
  };
  constexpr size_t kLeasedBytes = sizeof(run_format::LeasedSlots);
  for (size_t at = footer.leased_at; at < footer_at; at += kLeasedBytes) {
    append(file.substr(at, kLeasedBytes));
  }
  footer.leased_at = footer.recency_at();
  append({reinterpret_cast<const char*>(&footer), sizeof(footer)});
  return old;
}

// Flips a bit in each byte of an open file, and counts the wrong results.
int WrongResultsAfterFlips(std::string (*key)(int) = RunKey) {
  IndexModel model;
  FillSmallRun(&model, key);
  const size_t size = ContentOf(&model).size();
  int wrong = 0;
  size_t noticed = 0;
  for (size_t offset = 0; offset < size && wrong == 0; ++offset) {
    Status error;
    const auto check = [&](const StatusOr<bool>& agrees) {
      if (!agrees.ok()) error = agrees.status();
      if (agrees.ok() && !*agrees) ++wrong;
    };
    model.env.FlipBit(model.path(), offset, static_cast<int>(offset % 8));
    for (const Revision at : {model.revision(), Revision(kRunKeys + 1)}) {
      for (int i = 0; i <= kRunKeys; ++i) check(model.GetAgrees(key(i), at));
      check(model.WalkAgrees("", at, /*reverse=*/offset % 2 == 0));
    }
    check(model.CountAgrees({key(2), key(68)}));
    check(model.CountAgrees({key(2), key(68)}, EndOf(Revision(kRunKeys)), 100));
    model.index.Warm(std::vector<std::string_view>{key(1), key(5)},
                     offset % 2 == 0);
    model.env.FlipBit(model.path(), offset, static_cast<int>(offset % 8));
    if (error.ok()) continue;
    ++noticed;
    EXPECT_EQ(error.code(), Code::kDataLoss);
    EXPECT_THAT(error.message(), ::testing::HasSubstr("1 offset "));
  }
  EXPECT_TRUE(wrong > 0 || noticed > size * 8 / 10) << noticed << "/" << size;
  return wrong;
}

TEST(SortedRunTest, NoFlippedBitChangesAResult) {
  EXPECT_EQ(WrongResultsAfterFlips(), 0);
  EXPECT_EQ(WrongResultsAfterFlips(PathKey), 0);
  const planted::Scope bug("runs/trust_filter");
  EXPECT_GT(WrongResultsAfterFlips(), 0);
}

TEST(ShortcutLineTest, PacksAChangeExactlyOrNotAtAll) {
  const Revision first(int64_t{1} << 50);
  for (int sub_bits = 0; sub_bits <= 32; ++sub_bits) {
    for (int bits = 0; bits <= 40; ++bits) {
      const ChangeId id = {
          first + ((int64_t{1} << bits) - 1),
          static_cast<uint32_t>((uint64_t{1} << sub_bits) - 1)};
      const auto packed = ShortcutLine::Pack(id, first);
      ASSERT_EQ(packed.has_value(),
                sub_bits <= 24 && bits + (sub_bits + 7) / 8 * 8 <= 38);
      if (!packed) continue;
      ShortcutLine line = {};
      line.Add(/*hash=*/5, *packed, /*row_checksum=*/7);
      KeyState put;
      EXPECT_FALSE(line.Find(6, first, &put));
      ASSERT_TRUE(line.Find(5, first, &put) && put.id == id &&
                  put.checksum == 7);
    }
  }
}

TEST(SortedRunTest, ATruncatedOrForeignFileDoesNotOpen) {
  IndexModel model;
  FillSmallRun(&model);
  const auto file = model.env.Open(model.path(), OpenMode::kReadWrite).value();
  EXPECT_TRUE(SortedRun::Open(file.get(), 1).ok());
  EXPECT_EQ(SortedRun::Open(file.get(), 2).status().code(), Code::kDataLoss);
  for (uint64_t size = file->Size().value(); size-- > 0;) {
    CHECK_OK(file->Resize(size));
    ASSERT_EQ(SortedRun::Open(file.get(), 1).status().code(), Code::kDataLoss);
  }
}

TEST(SortedRunTest, OpenReadsOnlyTheEnds) {
  IndexModel model;
  for (int i = 0; i < 10'000; ++i) model.Put(RunKey(i));
  model.MergeAll();
  const auto file = model.env.Open(model.path(), OpenMode::kReadWrite).value();
  CHECK_OK(file->WriteAt(4096, std::string(file->Size().value() * 8 / 10, 0)));
  EXPECT_EQ(SortedRun::Open(file.get(), 1).value()->summary().live, 10'000);
}

TEST(SortedRunTest, TheFormatIsThatOfItsVersion) {
  IndexModel model;
  FillSmallRun(&model, PathKey);
  EXPECT_EQ(run_format::Footer::kVersion, 4u);
  EXPECT_EQ(HashedKey(ContentOf(&model)).hash, 15185736168131112065u)
      << "increment the version, unless earlier releases skip what is new";
}

// Each record of such a file is a block of its own, and ends with its value.
TEST(SortedRunTest, ABlockOfVersion3IsRead) {
  for (const std::string value : {"b", ""}) {
    std::string block = std::string("\2sum.\5\0\1a", 9) + value;
    const size_t size = block.size();
    block.resize(size + BlockReader::KeyRoom(size));
    BlockReader reader;
    reader.Open(block.data(), size, /*older_at=*/0);
    KeyRecord record;
    ASSERT_TRUE(reader.Next(&record));
    EXPECT_EQ(record.key, "a");
    EXPECT_EQ(record.value, value);
    EXPECT_EQ(record.newest.id.main, Revision(5));
  }
}

TEST(SortedRunTest, ARecordThatLeavesItsBlockIsRefused) {
  using std::string_literals::operator""s;
  for (std::string block : {
           ""s,
           "\2sum.\5\0\2a"s,       // the key has one byte of two
           "\102sum.\5\0\1a\2b"s,  // the value has one byte of two
           "\42sum.\5\0\1\1a"s,    // no previous key has the shared byte
           "\2sum."s + std::string(200, '\xff'),  // varints without an end
       }) {
    const size_t size = block.size();
    block.resize(size + BlockReader::KeyRoom(size));
    BlockReader reader;
    reader.Open(block.data(), size, /*older_at=*/0);
    KeyRecord record;
    EXPECT_FALSE(reader.Next(&record)) << Printable(block.substr(0, size));
  }
}

TEST(SortedRunTest, AFileWithoutRecencyIsReadInFull) {
  IndexModel model;
  FillSmallRun(&model);
  model.index.Reset(
      {SortedRun::InMemory(AsVersion3(ContentOf(&model)), 1).value()}, {});
  for (Revision at(1); at <= model.revision(); ++at) {
    ASSERT_TRUE(model.Agrees("key3", at)) << at;
  }
}

TEST(SortedRunTest, TheInlineChecksumIsCrc32c) {
  Random random(1);
  for (std::string bytes; bytes.size() < 600;
       bytes += static_cast<char>(random.Next())) {
    std::string copy(bytes.size(), 0);
    ASSERT_EQ(crc32c::CopyAndExtend(7, bytes.data(), bytes.size(), copy.data()),
              crc32c::ExtendPortable(7, bytes));
    ASSERT_EQ(copy, bytes);
  }
}

// Its lowest level is too large to be kept in memory.
TEST(SortedRunTest, ALargeDirectoryIsVerifiedAtEachUse) {
  IndexModel model;
  for (int i = 100'000; i < 240'000; ++i) model.Put(RunKey(i));
  model.MergeAll();
  model.index.Check();
  const run_format::Footer footer = FooterOf(ContentOf(&model));
  model.env.FlipBit(model.path(), footer.directory_at + 15, 7);
  EXPECT_EQ(
      model.GetAgrees(RunKey(100'040), model.revision()).status().message(),
      "1 offset " + std::to_string(footer.directory_at) +
          ": checksum mismatch");
}

TEST(SortedRunTest, LongKeysShareTheirPrefixes) {
  IndexModel model;
  size_t key_bytes = 0;
  for (int i = 0; i < 5000; ++i) {
    model.Put(PathKey(i));
    key_bytes += PathKey(i).size();
  }
  model.MergeAll();
  EXPECT_LT(model.index.file_bytes(), key_bytes * 2 / 3);
}

// The lowest level's separators are read from the file, and others from memory.
TEST(SortedRunTest, PathsAreFoundWithoutReadingOtherLeaves) {
  IndexModel model;
  for (int i = 0; i < 140'000; ++i) model.Put(PathKey(i));
  model.MergeAll();
  model.index.Check();
  static int parts = 0;
  read_probe = [] { ++parts; };
  for (int i = 0; i < 140'000; i += 140) {
    EXPECT_TRUE(*model.GetAgrees(PathKey(i), model.revision()));
  }
  read_probe = nullptr;
  EXPECT_LT(parts, 6 * 1000);  // filter, node, separators, leaf and block
}

TEST(SortedRunTest, SeeksAmongPathsMatchTheModel) {
  IndexModel model;
  Random random(1);
  for (int i = 0; i < 1500; ++i) model.Put(PathKey(i));
  // Histories that wait for the end of their block, and that end it.
  for (int i = 0; i < 600; ++i)
    model.Put(PathKey(random.Below(i % 2 == 0 ? 4 : 1500)));
  model.MergeAll();
  for (int i = 0; i < 60; ++i) {
    std::string key = PathKey(random.Below(1500));
    key.resize(key.size() - random.Below(i % 2 == 0 ? 2 : key.size()));
    if (random.OneIn(3)) key += static_cast<char>(random.Next());
    ASSERT_TRUE(model.Agrees(key, model.ReadableRevision(&random))) << key;
  }
}

TEST(SortedRunTest, TheFilterStopsMostMissingKeys) {
  std::vector<FilterLine> filter(1000);
  int passed = 0;
  for (uint64_t i = 0; i < 2000 * FilterLine::kKeys; ++i) {
    const uint64_t hash =
        HashedKey(std::to_string(1'000'000'000'000'000 + i)).hash;
    FilterLine& line = filter[FilterLine::NumberOf(hash, filter.size())];
    if (i < 1000 * FilterLine::kKeys) {
      line.Add(hash);
    } else if (line.MayHave(hash)) {
      ++passed;
    }
  }
  EXPECT_LT(passed, 400);  // one percent
}

// Such a file is read in huge pages. Another Env's mapping is left alone.
TEST(SortedRunTest, ALargeFileIsWalkedAndSearched) {
  constexpr int kFirst = 100'000;
  constexpr int kEnd = 700'000;
  FakeEnv fake;
  for (Env* const env : {Env::Posix(), static_cast<Env*>(&fake)}) {
    ASSERT_TRUE(env->MakeDirs(::testing::TempDir()).ok());
    const std::string path = JoinPath(::testing::TempDir(), "large.index");
    RunWriter writer({.file = env->Open(path, OpenMode::kCreateNew).value()},
                     kEnd - kFirst);
    for (int i = kFirst; i < kEnd; ++i) {
      const std::string key = RunKey(i);
      ASSERT_TRUE(
          writer.Add({.key = key, .newest = {.id = {Revision(i), 0}}}).ok());
    }
    const SortedRun::Pointer run = writer.Finish(Revision(kEnd)).value();
    ASSERT_TRUE(env->Remove(path).ok());
    const auto cursor = run->NewCursor(/*reverse=*/false);
    int walked = 0;
    for (bool valid = *cursor->Seek(""); valid; valid = *cursor->Next())
      ++walked;
    EXPECT_EQ(walked, kEnd - kFirst);
    for (int i = kFirst; i < kEnd; i += 997) {
      RecordBuffer buffer;
      KeyRecord record;
      ASSERT_TRUE(*run->Find(HashedKey(RunKey(i)), &buffer, &record));
      EXPECT_EQ(record.newest.id.main, Revision(i));
    }
  }
}

TEST(SortedRunTest, CompactedKeysLeaveNothingBehind) {
  IndexModel model;
  for (int i = 0; i < 10'000; ++i) model.Put(RunKey(i));
  for (int i = 0; i < 10'000; ++i) model.Delete(RunKey(i));
  model.Put("last");
  ASSERT_TRUE(model.Compact(model.revision()));
  model.MergeAll();
  EXPECT_LT(model.index.file_bytes(), 2000u);
  EXPECT_TRUE(model.Agrees("last", model.revision()));
}

TEST(LayerMergeTest, ALongHistoryIsWrittenInSteps) {
  IndexModel model;
  for (int i = 0; i < 3000; ++i) {
    model.Put("hot");
    if (i % 1000 == 999) model.Freeze();
  }
  LayerMerge merge(model.index.frozen(), Revision(), IndexModel::kValueBytes,
                   {.piece_bytes = 1000});
  for (int step = 0; step < 100; ++step) ASSERT_EQ(*merge.Step(), nullptr);
  model.index.Replace(merge.inputs(), *merge.Finish(), {});
  for (Revision at(1); at <= model.revision(); ++at)
    ASSERT_TRUE(*model.GetAgrees("hot", at));
}

TEST(LayerMergeTest, LayersStayFewAndAChangeIsSeldomRewritten) {
  IndexModel model;
  Random random(1);
  uint64_t written = 0;
  for (int delta = 0; delta < 300; ++delta) {
    for (uint64_t i = random.Between(18, 22); i > 0; --i)
      model.Put(std::to_string(random.Next()));
    model.Freeze();
    const LayerSpan layers = model.index.frozen();
    const size_t count = std::max<size_t>(1, ChooseBySize(layers));
    written += Total(layers.last(count)).changes;
    model.Merge(layers.last(count));
    ASSERT_LE(model.index.frozen().size(), 10u);
  }
  EXPECT_LT(written, 5 * model.index.changes());
}

}  // namespace
}  // namespace strata::engine
