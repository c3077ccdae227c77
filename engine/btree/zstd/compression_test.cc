#include <gtest/gtest.h>

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/database.h"
#include "engine/btree/inspect.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/pinned_backend.h"
#include "engine/btree/testing/file_testing.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/convertible.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::btree {
namespace {

constexpr char kPath[] = "db";
constexpr BtreeOptions kOptions = {.page_size = 1024, .initial_mmap_bytes = 0};
constexpr FakeEnvOptions kDisk = {.file_bytes_max = 16 << 20};

using Rows = std::map<std::string, std::string>;

StatusOr<std::unique_ptr<Backend>> Open(
    Env* env, Compression compression = Compression::kZstd) {
  return OpenBtreeBackend(env, kPath, kOptions, Logger::Null(), compression);
}

uint64_t RevisionOf(uint64_t number) { return 200 + number / 3; }

// Like an engine::RevisionKey, with a few of another form.
std::string Key(uint64_t number) {
  std::string key;
  AppendBig64(&key, RevisionOf(number));
  key += '_';
  AppendBig64(&key, number % 3);
  if (number % 7 == 6) key += number % 5 == 0 ? "other" : "t";
  return key;
}

std::string KeyValueOf(uint64_t create, uint64_t mod, uint64_t version,
                       const std::string& value) {
  std::string row = "\x0a\x03key";
  for (const auto& [tag, number] : {std::pair('\x10', create),
                                    {'\x18', mod},
                                    {'\x20', version},
                                    {'\x2a', value.size()}}) {
    row += tag;
    AppendVarint64(&row, number);
  }
  return row + value;
}

Convertible& Converter(Backend* backend) {
  return dynamic_cast<Convertible&>(*backend);
}

std::string Noise(Random* random, size_t bytes) {
  std::string noise(bytes, '\0');
  for (char& byte : noise) byte = static_cast<char>(random->Next());
  return noise;
}

// Rows of one kind share 200 bytes, which only a dictionary can compress.
std::string RowOfKind(uint64_t kind, Random* random) {
  Random shared(kind);
  return "\n" + Noise(&shared, 200) + Noise(random, 20);
}

// Adds `count` rows to `rows`, and returns the batch that writes them.
Batch Append(uint64_t kind, int count, Rows* rows) {
  Random random(rows->size() + 1000);
  Batch batch;
  for (int i = 0; i < count; ++i) {
    const std::string key = Key(kind * 10000 + rows->size());
    batch.Put(Table::kKey, key, (*rows)[key] = RowOfKind(kind, &random));
  }
  return batch;
}

Batch EraseFirst(int count, Rows* rows) {
  Batch batch;
  for (int i = 0; i < count && !rows->empty(); ++i) {
    batch.Erase(Table::kKey, rows->begin()->first);
    rows->erase(rows->begin());
  }
  return batch;
}

Status Expect(bool holds, const char* otherwise) {
  return holds ? Status::Ok() : FailedPreconditionError(otherwise);
}

StatusOr<Rows> Scan(const View& view) {
  Rows rows;
  const auto row = view.NewIterator(Table::kKey);
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    rows.emplace(row->key(), row->value());
  }
  RETURN_IF_ERROR(row->status());
  return rows;
}

Status Shows(const View& view, const Rows& rows) {
  for (const auto& [key, value] : rows) {
    ASSIGN_OR_RETURN(const auto found, view.GetUnverified(Table::kKey, key));
    RETURN_IF_ERROR(Expect(found == value, "a get differs"));
  }
  ASSIGN_OR_RETURN(const Rows scanned, Scan(view));
  RETURN_IF_ERROR(Expect(scanned == rows, "a scan differs"));
  const auto* const summed = dynamic_cast<const SummedView*>(&view);
  if (summed == nullptr) return Status::Ok();
  auto next = rows.begin();
  bool same = true;
  RETURN_IF_ERROR(summed->VisitSums({}, [&](const RowSum& row) {
    same = next != rows.end() && row.key == next->first &&
           row.crc == crc32c::Value(next->second) &&
           row.bytes == next->second.size();
    if (same) ++next;
    return same;
  }));
  return Expect(same && next == rows.end(), "the checksums differ");
}

Status Holds(Backend* backend, const Rows& rows) {
  RETURN_IF_ERROR(Shows(*backend->NewView().value(), rows));
  Status fault;
  RETURN_IF_ERROR(backend->Check(
      [&](const std::string& text) { fault = DataLossError(text); }));
  return fault;
}

std::string Bytes(Env* env) { return ReadFile(env, kPath, UINT64_MAX).value(); }

void Store(Env* env, std::string_view bytes) {
  CHECK_OK(env->Open(kPath, OpenMode::kCreate).value()->WriteAt(0, bytes));
}

int CompressedMetas(Env* env) {
  const auto file = Inspection::Open(env, kPath).value();
  return file->metas().metas[0].compressed() +
         file->metas().metas[1].compressed();
}

CompressionCatalog CatalogOf(const FakeEnv& env) {
  const auto copy = env.AfterPowerLoss(PowerLoss::Mask(0));
  const auto file = Inspection::Open(copy.get(), kPath).value();
  const Tree tree = file->TreeOf(file->metas().Newest());
  return CompressionCatalog::Read(tree.source, tree.meta).value();
}

Status SnapshotIsPlain(Backend* backend, const View& view, const Rows& rows) {
  std::string image;
  RETURN_IF_ERROR(backend->WriteSnapshot(view, [&](std::string_view piece) {
    image += piece;
    return Status::Ok();
  }));
  FakeEnv env(kDisk);
  Store(&env, image);
  RETURN_IF_ERROR(Expect(CompressedMetas(&env) == 0 &&
                             image.find(kUsageBucket) == std::string::npos,
                         "the snapshot is not in etcd's format"));
  ASSIGN_OR_RETURN(const auto copy,
                   OpenDatabase(&env, kPath, kOptions, Logger::Null()));
  return Holds(copy.get(), rows);
}

class CompressionTest : public testing::Test {
 protected:
  size_t Dictionaries() const {
    return CatalogOf(env_).decompressor->dictionaries().size();
  }

  FakeEnv env_{kDisk};
  std::unique_ptr<Backend> backend_ = Open(&env_).value();
  Rows rows_;
};

TEST_F(CompressionTest, ADictionaryStaysWhileARowOrAViewNeedsIt) {
  CHECK_OK(backend_->Write(Append(1, 200, &rows_)));
  CHECK_OK(backend_->Write(Append(2, 500, &rows_)));
  EXPECT_GT(backend_->Sizes().saved_bytes, 700 * 170u);
  const Rows before = rows_;
  const auto view = backend_->NewView().value();
  const auto reader = PinnedBackend::Open(&env_, kPath).value();
  CHECK_OK(backend_->Write(EraseFirst(199, &rows_)));
  EXPECT_EQ(Dictionaries(), 2u);
  CHECK_OK(backend_->Write(EraseFirst(1, &rows_)));
  EXPECT_EQ(Dictionaries(), 1u);
  CHECK_OK(backend_->Write(EraseFirst(500, &rows_)));
  EXPECT_EQ(backend_->Sizes().saved_bytes, 0u);
  EXPECT_EQ(Shows(*view->Fork(), before), Status::Ok());
  EXPECT_EQ(Shows(*reader->NewView().value()->Fork(), before), Status::Ok());
}

TEST_F(CompressionTest, ASnapshotCanBeCanceledBeforeItsFirstByte) {
  Batch batch;
  for (int i = 0; i < 100; ++i) {
    batch.Put(Table::kKey, Key(i), std::string(50'000, '\n'));
  }
  CHECK_OK(backend_->Write(batch));
  const Status status = backend_->WriteSnapshot(
      *backend_->NewView().value(), [](std::string_view piece) {
        EXPECT_TRUE(piece.empty());
        return UnavailableError("stopped");
      });
  EXPECT_EQ(status.code(), Code::kUnavailable);
}

TEST_F(CompressionTest, ProgramsThatWriteLittleInEachRunGetADictionary) {
  for (int run = 0; run < 40; ++run) {
    backend_.reset();
    backend_ = Open(&env_).value();
    CHECK_OK(backend_->Write(Append(1, 5, &rows_)));
  }
  EXPECT_EQ(Dictionaries(), 1u);
  EXPECT_GT(backend_->Sizes().saved_bytes, 0u);
}

TEST_F(CompressionTest, IncompressibleRowsTakeNoMoreSpace) {
  Random random(1);
  Batch batch;
  for (int i = 0; i < 1000; ++i) {
    batch.Put(Table::kKey, Key(i), "\n" + Noise(&random, 200));
  }
  FakeEnv other(kDisk);
  const auto plain = Open(&other, Compression::kNone).value();
  CHECK_OK(plain->Write(batch));
  CHECK_OK(backend_->Write(batch));
  EXPECT_LE(backend_->Sizes().file_bytes, plain->Sizes().file_bytes + 4096);
  EXPECT_EQ(plain->NewView().value()->Fork(), nullptr);
  // Compression resumes when the data changes.
  batch.Clear();
  for (int i = 0; i < 100; ++i) {
    batch.Put(Table::kKey, Key(i), std::string(1000, 'x'));
  }
  CHECK_OK(backend_->Write(batch));
  EXPECT_GT(backend_->Sizes().saved_bytes, 75000u);
}

TEST_F(CompressionTest, AWriteCanBeRetriedAfterAFullDisk) {
  const Batch batch = Append(1, 200, &rows_);
  int failures = 0;
  for (;; ++failures) {
    env_.SetCapacity(env_.UsedBytes() + 4096);
    const Status status = backend_->Write(batch);
    if (status.ok()) break;
    ASSERT_EQ(status.code(), Code::kResourceExhausted);
    ASSERT_LT(failures, 100);
  }
  EXPECT_GT(failures, 0);
  EXPECT_EQ(Holds(backend_.get(), rows_), Status::Ok());
}

TEST_F(CompressionTest, ReadersRunWhileDictionariesChange) {
  std::atomic<bool> done = false;
  const auto read = [&] {
    while (!done) ASSERT_TRUE(Scan(*backend_->NewView().value()).ok());
  };
  const std::jthread readers[] = {std::jthread(read), std::jthread(read)};
  for (int kind = 1, count = 200; kind <= 3; ++kind, count *= 3) {
    CHECK_OK(backend_->Write(Append(kind, count, &rows_)));
    CHECK_OK(backend_->Write(EraseFirst(count, &rows_)));
  }
  done = true;
  EXPECT_EQ(CatalogOf(env_).newest, DictionaryId{6});
}

TEST_F(CompressionTest, ASmallRowTakesFewBytesBesidesItsContent) {
  Random random(1);
  const std::string shared = Noise(&random, 100);
  for (uint64_t number = 0; number < 6000;) {
    Batch batch;
    for (uint64_t i = number == 0 ? 1000 : 10; i > 0; --i, ++number) {
      const uint64_t revision = RevisionOf(number);
      batch.Put(Table::kKey, Key(number),
                KeyValueOf(revision, revision, 1, shared + Noise(&random, 20)));
    }
    CHECK_OK(backend_->Write(batch));
  }
  const auto live = [this] {
    return backend_->Sizes().in_use_bytes - backend_->Sizes().pending_bytes;
  };
  const uint64_t full = live();
  EXPECT_LT(full, 6000 * (20 + 24u));
  // Groups that lose their rows one at a time share pages again.
  for (uint64_t i = 0; i < 6000; i += 4) {
    Batch batch;
    for (uint64_t j = 0; j < 3; ++j) {
      batch.Erase(Table::kKey, Key(i * 7 % 6000 + j));
    }
    CHECK_OK(backend_->Write(batch));
  }
  EXPECT_LT(live(), full * 2 / 3);
}

// Returns whether a view of an erased row blocks a purge.
bool PurgeWaitsForView() {
  FakeEnv env(kDisk);
  const auto backend = Open(&env).value();
  Rows rows;
  CHECK_OK(backend->Write(Append(0, 3, &rows)));
  const auto view = backend->NewView().value();
  Batch batch;
  batch.Erase(Table::kKey, Key(1));
  CHECK_OK(backend->Write(batch));
  for (int steps = 0; steps < 100; ++steps) {
    if (backend->PurgeStep(1 << 20).value().done) return false;
  }
  return true;
}

TEST_F(CompressionTest, TheChecksumOfALargeRowNeedsNoDecompression) {
  Batch batch;
  // One block, and a frame of several.
  for (const uint64_t bytes : {10'000, 1'000'000}) {
    const std::string key = Key(bytes);
    rows_[key] = KeyValueOf(1, RevisionOf(bytes), 2, std::string(bytes, 'v'));
    batch.Put(Table::kKey, key, rows_[key]);
  }
  ASSERT_EQ(backend_->Write(batch), Status::Ok());
  EXPECT_EQ(Holds(backend_.get(), rows_), Status::Ok());
  const auto view = backend_->NewView().value();
  uint64_t touched = 0;
  EXPECT_EQ(dynamic_cast<const SummedView&>(*view).VisitSums(
                {},
                [&](const RowSum& row) {
                  touched += row.touched_bytes;
                  return true;
                }),
            Status::Ok());
  EXPECT_GT(touched, 0u);
  EXPECT_LT(touched, 1000u);
}

TEST_F(CompressionTest, TheFileOfAViewIsACompressedDatabaseWithItsRows) {
  ASSERT_EQ(backend_->Write(Append(1, 1000, &rows_)), Status::Ok());
  const auto view = backend_->NewView().value();
  Rows later = rows_;
  ASSERT_EQ(backend_->Write(EraseFirst(1000, &later)), Status::Ok());
  const CompressedFile file =
      Converter(backend_.get()).FileOf(*view).value_or(CompressedFile());
  ASSERT_EQ(file.version, kCompressedVersion);
  std::string bytes;
  ASSERT_EQ(file.write([&](std::string_view piece) {
    bytes += piece;
    return Status::Ok();
  }),
            Status::Ok());
  EXPECT_EQ(bytes.size(), file.bytes);
  FakeEnv env(kDisk);
  Store(&env, bytes);
  EXPECT_EQ(CompressedMetas(&env), 2);
  EXPECT_EQ(Holds(Open(&env).value().get(), rows_), Status::Ok());
}

// Its receiver would need room for the plain rows.
TEST_F(CompressionTest, AViewWithRowsToConvertHasNoCompressedFile) {
  ASSERT_EQ(backend_->Write(Append(1, 100, &rows_)), Status::Ok());
  backend_.reset();
  backend_ = Open(&env_, Compression::kNone).value();
  ASSERT_EQ(backend_->Write(Append(2, 100, &rows_)), Status::Ok());
  EXPECT_FALSE(Converter(backend_.get()).FileOf(*backend_->NewView().value()));
}

TEST_F(CompressionTest, APurgeWaitsForAViewOfARowErasedFromAGroup) {
  EXPECT_TRUE(PurgeWaitsForView());
  const planted::Scope bug("compression/erasure_not_noticed");
  EXPECT_FALSE(PurgeWaitsForView());
}

TEST_F(CompressionTest, AConversionResumesAndReusesThePagesThatItFrees) {
  backend_.reset();
  CHECK_OK(
      Open(&env_, Compression::kNone).value()->Write(Append(1, 4500, &rows_)));
  backend_ = Open(&env_).value();
  const uint64_t plain = backend_->Sizes().file_bytes;
  for (uint64_t left = UINT64_MAX; left > 0;) {
    CHECK_OK(Converter(backend_.get()).ConvertStep(40'000));
    backend_.reset();
    backend_ = Open(&env_).value();
    const uint64_t before =
        std::exchange(left, Converter(backend_.get()).RevisionsToConvert());
    ASSERT_LT(left, before);
  }
  EXPECT_EQ(Holds(backend_.get(), rows_), Status::Ok());
  EXPECT_LT(backend_->Sizes().in_use_bytes, plain / 4);
  EXPECT_LT(backend_->Sizes().file_bytes, plain + plain / 8);
}

TEST_F(CompressionTest, APurgeConvertsWhatWasWrittenWhileCompressionWasOff) {
  EXPECT_EQ(Converter(backend_.get()).RevisionsToConvert(), 0u);
  CHECK_OK(backend_->Write(Append(1, 300, &rows_)));
  backend_.reset();
  backend_ = Open(&env_, Compression::kNone).value();
  CHECK_OK(backend_->Write(Append(1, 300, &rows_)));
  EXPECT_EQ(Converter(backend_.get()).RevisionsToConvert(), 0u);
  backend_.reset();
  backend_ = Open(&env_).value();
  EXPECT_EQ(Converter(backend_.get()).RevisionsToConvert(), 101u);
  while (!backend_->PurgeStep(10'000).value().done) continue;
  EXPECT_EQ(Converter(backend_.get()).RevisionsToConvert(), 0u);
  EXPECT_GT(backend_->Sizes().saved_bytes, 600 * 170u);
  EXPECT_EQ(Holds(backend_.get(), rows_), Status::Ok());
}

// The element is a single row, as version 1002 has them.
TEST(RowCodecTest, TheRecordedSizeBoundsDecompression) {
  const std::string plain(100000, 'x');
  std::string frame(1000, '\0');
  frame.resize(
      ZSTD_compress(frame.data(), frame.size(), plain.data(), plain.size(), 3));
  for (const uint64_t size : {0, 10, 99999, 100000, 100001, 1 << 30}) {
    std::string element(6, '\0');
    AppendVarint64(&element, size);
    element += frame;
    StoreLittle32(element.data() + 1, crc32c::Value(element.substr(5)));
    const ElementRows rows("key", element);
    std::string buffer;
    const Status status =
        rows.Valid()
            ? RowDecompressor({}).Decompress(rows.row(), &buffer).status()
            : rows.status();
    EXPECT_EQ(status.code(), size == 100000 ? Code::kOk : Code::kDataLoss);
    EXPECT_LE(buffer.size(), std::min<uint64_t>(size, 100001));
  }
}

TEST(RowCodecTest, EveryRowComesBackExactly) {
  const std::string value(300, 'v');
  const uint64_t mod = RevisionOf(0);
  std::string long_varint = KeyValueOf(1, mod, 1, value);
  long_varint.replace(6, 1, "\x81\x00", 2);
  RowCompressor compressor(DictionaryId::kNone, "");
  for (const std::string& plain :
       {KeyValueOf(mod, mod, 1, value), KeyValueOf(mod, mod, 2, value),
        KeyValueOf(0, mod, 0, value), KeyValueOf(1, mod, INT64_MAX, value),
        KeyValueOf(1, mod, UINT64_MAX, value), KeyValueOf(1, mod + 1, 1, value),
        KeyValueOf(mod + 1, mod, 1, value), long_varint,
        KeyValueOf(1, mod, 2, std::string(ZSTD_BLOCKSIZE_MAX - 9, 'v')),
        KeyValueOf(1, mod, 2, std::string(1 << 20, 'v'))}) {
    GroupBuilder group;
    group.Add(Key(0), compressor.Compress(Key(0), plain).value());
    const ElementRows rows(Key(0), group.Finish());
    ASSERT_TRUE(rows.Valid());
    EXPECT_LT(group.bytes(), plain.size() / 2);
    std::string buffer;
    EXPECT_TRUE(RowDecompressor({}).Decompress(rows.row(), &buffer).value() ==
                plain);
  }
}

// --- random operations, compared with a map ---

Batch RandomBatch(uint64_t kind, Random* random, Rows* rows) {
  Batch batch = EraseFirst(random->OneIn(8) ? 100 : 0, rows);
  for (uint64_t i = random->Below(80); i > 0; --i) {
    const uint64_t number = random->Below(500);
    const std::string key = Key(number);
    std::string value = RowOfKind(kind, random);
    if (random->OneIn(2)) {
      value = KeyValueOf(RevisionOf(number) - random->Below(2),
                         RevisionOf(number), 1 + random->Below(2), value);
    }
    if (random->OneIn(50)) value = "\n" + Noise(random, 3000);
    if (random->OneIn(10)) value = Noise(random, random->Below(50));
    if (random->OneIn(20)) value.insert(0, 1, '\0');  // looks compressed
    if (random->OneIn(50)) value.append(random->Below(5000), '.');
    batch.Put(Table::kKey, key, (*rows)[key] = value);
    if (!random->OneIn(10)) continue;
    batch.Erase(Table::kKey, key);
    rows->erase(key);
  }
  return batch;
}

Status RunRandomOperations(uint64_t seed) {
  Random random(seed);
  FakeEnv env(kDisk);
  Rows rows;
  CHECK_OK(Open(&env, Compression::kNone).value()->Write(Append(0, 50, &rows)));
  for (uint64_t run = 0; run < 8; ++run) {
    const bool off = run > 0 && random.OneIn(4);
    ASSIGN_OR_RETURN(const auto backend,
                     Open(&env, off ? Compression::kNone : Compression::kZstd));
    const auto old_view = backend->NewView().value();
    const Rows old_rows = rows;
    for (int i = 0; i < 5; ++i) {
      RETURN_IF_ERROR(backend->Write(RandomBatch(run, &random, &rows)));
      if (random.OneIn(3)) RETURN_IF_ERROR(backend->ShrinkStep(9999).status());
      if (random.OneIn(15)) RETURN_IF_ERROR(backend->PurgeStep(9999).status());
      if (random.OneIn(3)) {
        RETURN_IF_ERROR(Converter(backend.get()).ConvertStep(9999));
      }
      RETURN_IF_ERROR(Holds(backend.get(), rows));
    }
    RETURN_IF_ERROR(Shows(*old_view, old_rows));
    RETURN_IF_ERROR(SnapshotIsPlain(backend.get(), *old_view, old_rows));
  }
  return Status::Ok();
}

TEST(CompressionPropertyTest, BehavesLikeAMap) {
  for (uint64_t seed = 1; seed <= 15; ++seed) {
    EXPECT_EQ(RunRandomOperations(seed), Status::Ok()) << "seed " << seed;
  }
}

TEST(CompressionPropertyTest, FindsInjectedBugs) {
  for (const char* name :
       {"compression/dictionary_dropped_early",
        "compression/group_spans_element", "compression/overwrite_not_counted",
        "compression/snapshot_not_plain"}) {
    const planted::Scope bug(name);
    EXPECT_FALSE(RunRandomOperations(1).ok()) << name;
  }
}

// --- power losses ---

// Turns compression on, converts rows, trains two dictionaries, and removes
// one. Returns the acknowledged rows, and those of the write that was in
// flight.
std::pair<Rows, Rows> WriteUntilPowerLoss(FakeEnv* env, uint64_t point) {
  Rows rows;
  CHECK_OK(Open(env, Compression::kNone).value()->Write(Append(0, 5, &rows)));
  const auto backend = Open(env).value();
  env->PowerOffAt(point);
  Rows acknowledged = rows;
  const auto write = [&](const Batch& batch) {
    const bool ok = backend->Write(batch).ok();
    if (ok) acknowledged = rows;
    return ok;
  };
  Batch first;
  first.Put(Table::kKey, Key(0), rows[Key(0)] = std::string(500, 'x'));
  if (write(first) && Converter(backend.get()).ConvertStep(500).ok() &&
      write(Append(1, 200, &rows)) && write(Append(2, 400, &rows))) {
    write(EraseFirst(300, &rows));
  }
  return {acknowledged, rows};
}

Status CheckRecovery(Env* env, const std::pair<Rows, Rows>& allowed) {
  const bool stops_etcd = CompressedMetas(env) == 2;
  ASSIGN_OR_RETURN(auto backend, Open(env));
  ASSIGN_OR_RETURN(Rows rows, Scan(*backend->NewView().value()));
  RETURN_IF_ERROR(Expect(rows == allowed.first || rows == allowed.second,
                         "rows were lost"));
  RETURN_IF_ERROR(Expect(stops_etcd || backend->Sizes().saved_bytes == 0,
                         "etcd would open a file with compressed rows"));
  RETURN_IF_ERROR(backend->Write(Append(3, 1, &rows)));
  return Holds(backend.get(), rows);
}

Status CheckEveryPowerLoss() {
  for (uint64_t point = 1;; ++point) {
    FakeEnv env(kDisk);
    const auto allowed = WriteUntilPowerLoss(&env, point);
    if (!env.powered_off()) return Expect(point > 30, "too few operations");
    for (uint64_t seed = 0; seed < 8; ++seed) {
      const auto after = env.AfterPowerLoss(PowerLoss::Random(seed));
      RETURN_IF_ERROR(CheckRecovery(after.get(), allowed));
    }
  }
}

TEST(CompressionCrashTest, EveryPowerLossLeavesAPrefixOfTheWrites) {
  EXPECT_EQ(CheckEveryPowerLoss(), Status::Ok());
}

TEST(CompressionCrashTest, FindsAMetaThatEtcdAccepts) {
  const planted::Scope bug("compression/one_meta_upgraded");
  EXPECT_EQ(CheckEveryPowerLoss().message(),
            "etcd would open a file with compressed rows");
}

TEST(CompressionCrashTest, FindsADictionaryThatIsNotDurable) {
  const planted::Scope bug("compression/dictionary_not_stored");
  EXPECT_EQ(CheckEveryPowerLoss().code(), Code::kDataLoss);
}

// --- bit flips ---

class CompressionFlipTest : public CompressionTest {
 protected:
  CompressionFlipTest() {
    CHECK_OK(backend_->Write(Append(1, 200, &rows_)));
    CHECK_OK(backend_->Write(EraseFirst(170, &rows_)));
    backend_.reset();
    file_ = WithoutLinks(Bytes(&env_));
    layout_ = LayoutOf(file_);
    const auto raw = OpenDatabase(&env_, kPath, kOptions, Logger::Null());
    row_ = Scan(*(*raw)->NewView().value())->rbegin()->second;
  }

  Status Read() {
    ASSIGN_OR_RETURN(const auto backend, Open(&env_));
    return Shows(*backend->NewView().value(), rows_);
  }

  // Flips a bit in each byte of `record` but the first, and corrects the page's
  // checksum. Returns how many flips were not reported at the record's offset.
  int MissedUnderValidPageChecksum(const std::string& record) {
    const size_t page_size = kOptions.page_size;
    size_t at = file_.find(record);
    while (!layout_.used(at / page_size)) at = file_.find(record, at + 1);
    int missed = 0;
    for (size_t i = 1; i < record.size(); ++i) {
      std::string file = file_;
      file[at + i] ^= static_cast<char>(1 << i % 8);
      const uint64_t first = layout_.first_of[at / page_size];
      ClearChecksum(&file, layout_, first);
      char* const page = file.data() + first * page_size;
      Seal(page, (Load<PageHeader>(page).overflow + 1) * page_size);
      Store(&env_, file);
      missed += !IsDataLossAt(Read(), at);
    }
    return missed;
  }

  static bool IsDataLossAt(const Status& status, uint64_t offset) {
    return status.code() == Code::kDataLoss &&
           status.message().starts_with("db offset " + std::to_string(offset) +
                                        ": ");
  }

  std::string file_;
  Layout layout_;
  std::string row_;  // as stored
};

TEST_F(CompressionFlipTest, EveryFlipInAUsedPageIsReported) {
  for (uint64_t at = 0; at < file_.size(); ++at) {
    const uint64_t page = at / kOptions.page_size;
    if (!layout_.used(page)) continue;
    const uint64_t first = page < 2 ? page : layout_.first_of[page];
    env_.FlipBit(kPath, at, static_cast<int>(at % 8));
    ASSERT_TRUE(IsDataLossAt(Read(), first * kOptions.page_size)) << at;
    env_.FlipBit(kPath, at, static_cast<int>(at % 8));
  }
  EXPECT_EQ(Read(), Status::Ok());
}

TEST_F(CompressionFlipTest, RowsAndDictionariesHaveTheirOwnChecksums) {
  const std::string dictionary = CatalogOf(env_).newest_dictionary;
  ASSERT_TRUE(IsGroup(row_) && !dictionary.empty());
  EXPECT_EQ(MissedUnderValidPageChecksum(row_), 0);
  EXPECT_EQ(MissedUnderValidPageChecksum(DictionaryValue(dictionary)), 0);
}

TEST_F(CompressionFlipTest, FindsAnUnverifiedRow) {
  const planted::Scope bug("compression/row_not_verified");
  EXPECT_GT(MissedUnderValidPageChecksum(row_), 10);
}

}  // namespace
}  // namespace strata::engine::btree
