#include "engine/btree/zstd/codec.h"

#include <zdict.h>

#include <algorithm>
#include <cerrno>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "engine/backend.h"

namespace strata::engine::btree {
namespace {

// The zero byte and the checksum.
constexpr size_t kRowPrefixBytes = 5;
// With the typical varints and the headers of the frame.
constexpr size_t kRowOverheadBytes = 16;
// A shorter row cannot make up for the headers.
constexpr size_t kMinCompressedBytes = 32;
// A context has about 100 KiB.
constexpr size_t kMaxIdleContexts = 16;
// One sample in this many is left out of the training, to judge its result.
constexpr size_t kTestSampleStride = 7;

bool SavesEnough(size_t before, size_t after) {
  return after + before / 16 < before;
}

Status ZstdOutOfMemory() {
  return Status(Code::kResourceExhausted, "zstd cannot allocate memory",
                Reason::kOutOfMemory);
}

// Compressing all rows together shows about what a dictionary could achieve, in
// a small part of the time that training takes.
bool IsWorthTraining(std::string_view joined, size_t rows) {
  std::string buffer;
  const auto stored =
      RowCompressor(DictionaryId::kNone, "").Compress(joined, &buffer);
  return stored.ok() &&
         SavesEnough(joined.size(), stored->size() + rows * kRowOverheadBytes);
}

size_t CompressedTestBytes(std::span<const std::string> samples,
                           RowCompressor* compressor) {
  size_t bytes = 0;
  std::string buffer;
  for (size_t i = 0; i < samples.size(); i += kTestSampleStride) {
    const auto stored = compressor->Compress(samples[i], &buffer);
    bytes += stored.ok() ? stored->size() : samples[i].size();
  }
  return bytes;
}

}  // namespace

std::optional<CompressedRow> ParseCompressedRow(std::string_view stored) {
  if (!IsCompressedRow(stored) || stored.size() < kRowPrefixBytes) return {};
  std::string_view rest = stored.substr(kRowPrefixBytes);
  if (LoadLittle32(stored.data() + 1) != crc32c::Value(rest)) return {};
  uint64_t id = 0;
  uint64_t bytes = 0;
  if (!ConsumeVarint64(&rest, &id) || !ConsumeVarint64(&rest, &bytes))
    return {};
  // A block of a frame takes at least four bytes.
  const uint64_t possible = rest.size() / 4 * uint64_t{ZSTD_BLOCKSIZE_MAX};
  if (bytes > std::min(possible, kMaxBackendValueBytes)) return {};
  return CompressedRow{DictionaryId{id}, bytes, rest};
}

RowCompressor::RowCompressor(DictionaryId id, std::string_view dictionary)
    : id_(id), context_(ZSTD_createCCtx()) {
  ZSTD_CCtx* const context = context_.get();
  if (context == nullptr) return;
  // The row's header has both.
  ZSTD_CCtx_setParameter(context, ZSTD_c_contentSizeFlag, 0);
  ZSTD_CCtx_setParameter(context, ZSTD_c_dictIDFlag, 0);
  const size_t loaded =
      ZSTD_CCtx_loadDictionary(context, dictionary.data(), dictionary.size());
  if (ZSTD_isError(loaded)) context_.reset();
}

StatusOr<std::string_view> RowCompressor::Compress(std::string_view plain,
                                                   std::string* buffer) {
  const bool may_stay_plain = !IsCompressedRow(plain);
  if (may_stay_plain && plain.size() < kMinCompressedBytes) return plain;
  if (context_ == nullptr) return ZstdOutOfMemory();
  buffer->assign(kRowPrefixBytes, '\0');
  AppendVarint64(buffer, static_cast<uint64_t>(id_));
  AppendVarint64(buffer, plain.size());
  const size_t header = buffer->size();
  buffer->resize(header + ZSTD_compressBound(plain.size()));
  const size_t frame =
      ZSTD_compress2(context_.get(), buffer->data() + header,
                     buffer->size() - header, plain.data(), plain.size());
  if (ZSTD_isError(frame)) return ZstdOutOfMemory();
  const std::string_view row(buffer->data(), header + frame);
  if (may_stay_plain && !SavesEnough(plain.size(), row.size())) return plain;
  StoreLittle32(buffer->data() + 1, crc32c::Value(row.substr(kRowPrefixBytes)));
  return row;
}

StatusOr<std::shared_ptr<ZSTD_DDict>> RowDecompressor::LoadDictionary(
    std::string_view bytes) {
  if (bytes.size() <= kMaxDictionaryBytes) {
    // zstd returns null both for invalid bytes and if malloc fails.
    errno = 0;
    if (ZSTD_DDict* const made = ZSTD_createDDict(bytes.data(), bytes.size())) {
      return std::shared_ptr<ZSTD_DDict>(made, ZstdDeleter());
    }
    if (errno == ENOMEM) return ZstdOutOfMemory();
  }
  return DataLossError("a compression dictionary is damaged");
}

Status RowDecompressor::Decompress(std::string_view stored,
                                   std::string* plain) const {
  const std::optional<CompressedRow> row = ParseCompressedRow(stored);
  if (!row) return DataLossError("a compressed row is damaged");
  const ZSTD_DDict* dictionary = nullptr;
  if (row->dictionary != DictionaryId::kNone) {
    const auto found = dictionaries_.find(row->dictionary);
    if (found == dictionaries_.end()) {
      return DataLossError("the dictionary of a compressed row is missing");
    }
    dictionary = found->second.get();
  }
  Context context = TakeContext();
  if (context == nullptr) return ZstdOutOfMemory();
  plain->resize(row->plain_bytes);
  const size_t bytes = ZSTD_decompress_usingDDict(
      context.get(), plain->data(), plain->size(), row->frame.data(),
      row->frame.size(), dictionary);
  ReturnContext(std::move(context));
  if (bytes == row->plain_bytes) return Status::Ok();
  return DataLossError("a row does not decompress to its recorded size of " +
                       std::to_string(row->plain_bytes) + " bytes");
}

RowDecompressor::Context RowDecompressor::TakeContext() const {
  const MutexLock lock(&mutex_);
  if (idle_.empty()) return Context(ZSTD_createDCtx());
  Context context = std::move(idle_.back());
  idle_.pop_back();
  return context;
}

void RowDecompressor::ReturnContext(Context context) const {
  const MutexLock lock(&mutex_);
  if (idle_.size() < kMaxIdleContexts) idle_.push_back(std::move(context));
}

std::optional<std::string> TrainBetterDictionary(
    std::span<const std::string> samples, RowCompressor* current) {
  std::string joined;
  std::vector<size_t> sizes;
  for (size_t i = 0; i < samples.size(); ++i) {
    if (i % kTestSampleStride == 0) continue;
    joined += samples[i];
    sizes.push_back(samples[i].size());
  }
  if (!IsWorthTraining(joined, sizes.size())) return std::nullopt;
  std::string dictionary(std::min(joined.size() / 8, kMaxDictionaryBytes), 0);
  const size_t bytes =
      ZDICT_trainFromBuffer(dictionary.data(), dictionary.size(), joined.data(),
                            sizes.data(), static_cast<unsigned>(sizes.size()));
  if (ZDICT_isError(bytes)) return std::nullopt;  // as with too few samples
  dictionary.resize(bytes);
  RowCompressor candidate(DictionaryId{1}, dictionary);
  if (!SavesEnough(CompressedTestBytes(samples, current),
                   CompressedTestBytes(samples, &candidate))) {
    return std::nullopt;
  }
  return dictionary;
}

}  // namespace strata::engine::btree
