// Fuzzes the stored rows of a compressed key table and the records of its
// dictionaries. The target adds valid checksums, so that the input reaches the
// parsers. A row must decompress to its recorded size or give DataLoss, and a
// search must find the same row as a scan. The target also opens a whole
// compressed file without page checksums, to fuzz the reader of its catalog.

#include <string>
#include <vector>

#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/testing/file_testing.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/key_value.h"
#include "tests/correctness/fuzz/checks.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::engine::btree {
namespace {

enum class Parser { kElement, kDictionary, kFile, kCount };

constexpr DictionaryId kDictionaryId{2};
constexpr std::string_view kDictionary =
    "a dictionary that has the words of the rows, and the words of the rows";

const RowDecompressor& Decompressor() {
  static const RowDecompressor kDecompressor(RowDecompressor::Dictionaries{
      {kDictionaryId, RowDecompressor::LoadDictionary(kDictionary).value()}});
  return kDecompressor;
}

void CheckRow(const StoredRow& row) {
  // Skip large rows, which take too long and exercise no further code.
  if (row.plain_bytes() > 1 << 20) return;
  std::string buffer;
  const auto plain = Decompressor().Decompress(row, &buffer);
  fuzz::CheckError(plain.status(), Code::kDataLoss, "row");
  CHECK(!plain.ok() || plain->size() == row.plain_bytes());
}

void TestElement(std::string_view body) {
  const std::string bytes = '\0' + fuzz::WithChecksum(body);
  // Copy the bytes into a vector. Unlike a string, it has no spare byte at its
  // end, so the sanitizer detects a read of even one byte too many.
  const std::vector<char> exact(bytes.begin(), bytes.end());
  const std::string_view value(exact.data(), exact.size());
  std::string last_key;
  std::string_view last_bytes;
  bool ascends = true;
  ElementRows rows("", value);
  for (; rows.Valid(); rows.Next()) {
    CheckRow(rows.row());
    ascends = ascends && last_key < rows.key() && KeyParts::Of(rows.key()) &&
              last_key.substr(0, KeyParts::kBytes) !=
                  rows.key().substr(0, KeyParts::kBytes);
    last_key = rows.key();
    last_bytes = rows.row().bytes;
  }
  fuzz::CheckError(rows.status(), Code::kDataLoss, "damaged");

  const KeyParts wanted = KeyParts::Of(last_key).value_or(KeyParts{9, 0});
  if (const auto row = ElementRows::FindUnverified(value, wanted))
    CheckRow(*row);
  ElementRows search("", value);
  search.Seek(last_key);
  if (ascends && rows.status().ok())
    CHECK(search.Valid() && search.row().bytes.data() == last_bytes.data());

  CompressionUsage usage;
  usage.Add("", value);
  usage.Remove("", value);
  CHECK(usage == CompressionUsage());
}

void TestDictionary(std::string_view bytes) {
  const auto stored = StoredDictionary::Parse(DictionaryKey(kDictionaryId),
                                              DictionaryValue(bytes));
  CHECK_EQ(stored.has_value(), !bytes.empty());
  if (!stored) return;
  CHECK(bytes.starts_with(stored->bytes));
  fuzz::CheckError(RowDecompressor::LoadDictionary(stored->bytes).status(),
                   Code::kDataLoss, "dictionary");
}

constexpr char kPath[] = "db";
constexpr uint32_t kPageSize = 1024;
constexpr FakeEnvOptions kSmallDisk = {.file_bytes_max = 16 << 20};

StatusOr<std::unique_ptr<Backend>> OpenCompressed(Env* env) {
  BtreeOptions options;
  options.page_size = kPageSize;
  options.initial_mmap_bytes = 0;
  return OpenBtreeBackend(env, kPath, options, Logger::Null(),
                          Compression::kZstd);
}

std::string MakeCompressedFile() {
  FakeEnv env(kSmallDisk);
  const std::string value = std::string(kDictionary).append(kDictionary);
  Batch batch;
  for (Revision at(2); at < Revision(40); ++at) {
    batch.Put(Table::kKey, RevisionKey({at}, /*tombstone=*/false).view(),
              EncodeKeyValue({"key", at, at, 1, value}));
  }
  CHECK_OK(OpenCompressed(&env).value()->Write(batch));
  std::string file = ReadFile(&env, kPath, 16 << 20).value();
  file.resize(LayoutOf(file).meta.high_water * kPageSize);
  return WithoutChecksums(std::move(file));
}

// Erases the first row, which rewrites its group and the catalog's totals.
Status ReadAndErase(Env* env) {
  ASSIGN_OR_RETURN(const auto backend, OpenCompressed(env));
  RETURN_IF_ERROR(backend->Check([](const std::string& /*fault*/) {}));
  ASSIGN_OR_RETURN(const auto view, backend->NewView());
  const auto row = view->NewIterator(Table::kKey);
  for (row->SeekToFirst(); row->Valid(); row->Next())
    RETURN_IF_ERROR(view->Get(Table::kKey, row->key()).status());
  RETURN_IF_ERROR(row->status());
  Batch batch;
  batch.Erase(Table::kKey,
              RevisionKey({Revision(2)}, /*tombstone=*/false).view());
  return backend->Write(batch);
}

void TestFile(fuzz::Input* input) {
  static const std::string kIntact = MakeCompressedFile();
  std::string file = kIntact;
  fuzz::Damage(input, kPageSize, &file);
  FakeEnv env(kSmallDisk);
  CHECK_OK(WriteFileAtomically(&env, kPath, file));
  const Status status = ReadAndErase(&env);
  CHECK(status.ok() || file != kIntact) << status;
  if (status.code() != Code::kFailedPrecondition)  // a newer format
    fuzz::CheckError(status, Code::kDataLoss, kPath);
}

void TestCompressed(fuzz::Input input) {
  const auto parser =
      static_cast<Parser>(input.Below(static_cast<int>(Parser::kCount)));
  if (parser == Parser::kElement) TestElement(input.TakeRest());
  if (parser == Parser::kDictionary) TestDictionary(input.TakeRest());
  if (parser == Parser::kFile) TestFile(&input);
}

// Returns a sample group of compressed rows that uses every encoding of keys,
// of revisions and of values.
std::string GroupSample(DictionaryId id, std::string_view dictionary) {
  RowCompressor compressor(id, dictionary);
  GroupBuilder group;
  int64_t version = 0;
  for (const ChangeId change : std::vector<ChangeId>{{Revision(5), 0},
                                                     {Revision(5), 1},
                                                     {Revision(6), 0},
                                                     {Revision(9), 0},
                                                     {Revision(300), 2},
                                                     {Revision(301), 0}}) {
    std::string value;
    for (int64_t i = 0; i < version * version; ++i) value += kDictionary;
    const std::string row = EncodeKeyValue(
        {"key", Revision(5), change.main, 1 + version++ / 2, value});
    const RevisionKey key(change, /*tombstone=*/value.empty());
    group.Add(key.view(), compressor.Compress(key.view(), row).value());
  }
  return std::string(group.Finish().substr(1 + sizeof(uint32_t)));
}

// Returns a sample in the format of release 1.0, which stored each row
// separately as a whole zstd frame.
std::string SingleRowSample() {
  std::string frame(ZSTD_compressBound(kDictionary.size()), '\0');
  frame.resize(ZSTD_compress(frame.data(), frame.size(), kDictionary.data(),
                             kDictionary.size(), 1));
  return std::string{'\0', static_cast<char>(kDictionary.size())} + frame;
}

}  // namespace
}  // namespace strata::engine::btree

namespace strata::fuzz {

std::vector<std::string> Samples() {
  namespace btree = engine::btree;
  using btree::Parser;
  const std::string copy = btree::DictionaryCopyValue(btree::kDictionary, 128);
  return {SampleFor(Parser::kElement,
                    btree::GroupSample(btree::DictionaryId::kNone, "")),
          SampleFor(Parser::kElement, btree::GroupSample(btree::kDictionaryId,
                                                         btree::kDictionary)),
          SampleFor(Parser::kElement, btree::SingleRowSample()),
          SampleFor(Parser::kFile, ""),
          SampleFor(Parser::kFile, "\x04\x01\xf0\x80\x02"),
          SampleFor(Parser::kDictionary, copy.substr(sizeof(uint32_t))),
          SampleFor(Parser::kDictionary, "\x37\xa4\x30\xec with zstd's magic")};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::engine::btree::TestCompressed({data, size});
  return 0;
}
