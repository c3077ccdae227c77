#include "engine/btree/zstd/codec.h"

#include <zdict.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstring>
#include <span>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/posix/mapping_faults.h"

namespace strata::engine::btree {
namespace {

// A compressed row's share of its group, and the headers in its block.
constexpr size_t kRowOverheadBytes = 8;
// A shorter row cannot make up for the headers.
constexpr size_t kMinCompressedBytes = 24;
// From this size on a row keeps the checksum of its plain bytes, so that a
// compaction's hash need not decompress it. That takes five bytes.
constexpr size_t kMinSummedBytes = 1024;
// The samples of one training, and the most that one row adds to them.
constexpr size_t kTrainingBytes = 1 << 20;
constexpr size_t kSampleBytes = 16 << 10;
// One sample in this many is left out of the training, to judge its result.
constexpr size_t kTestSampleStride = 7;
// Rows of a new kind may happen to compress as well without a fitting
// dictionary as the old ones did with theirs.
constexpr int kMaxSkippedTrainings = 7;

// RFC 8878: the magic number, no optional fields, and a window of 128 KiB.
constexpr std::string_view kFrameHeader("\x28\xb5\x2f\xfd\x00\x38", 6);
constexpr size_t kBlockHeaderBytes = 3;

// The protobuf tags of a KeyValue's key, and of its RowRevisions.
constexpr char kKeyTag = 0x0a;
constexpr char kCreateTag = 0x10;
constexpr char kModTag = 0x18;
constexpr char kVersionTag = 0x20;

bool SavesEnough(size_t before, size_t after) {
  return after + before / 16 < before;
}

Status ZstdOutOfMemory() {
  return Status(Code::kResourceExhausted, "zstd cannot allocate memory",
                Reason::kOutOfMemory);
}

bool ConsumeField(std::string_view* in, char tag, uint64_t* number) {
  if (!in->starts_with(tag)) return false;
  in->remove_prefix(1);
  return ConsumeVarint64(in, number);
}

// The size of the field with the key at the front of a KeyValue; 0 without one.
size_t KeyFieldBytes(std::string_view row) {
  std::string_view rest = row;
  uint64_t bytes = 0;
  if (!ConsumeField(&rest, kKeyTag, &bytes) || bytes > rest.size()) return 0;
  return row.size() - rest.size() + bytes;
}

// Returns `plain` without its revisions, in `buffer`; or all of `plain`, unless
// PasteRevisions() can restore it exactly.
std::string_view CutRevisions(std::string_view key, std::string_view plain,
                              RowRevisions* revisions, std::string* buffer) {
  const std::optional<KeyParts> parts = KeyParts::Of(key);
  const size_t head = KeyFieldBytes(plain);
  std::string_view tail = plain.substr(head);
  RowRevisions cut;
  const bool usual = parts && head > 0 &&
                     ConsumeField(&tail, kCreateTag, &cut.create) &&
                     ConsumeField(&tail, kModTag, &cut.mod) &&
                     ConsumeField(&tail, kVersionTag, &cut.version) &&
                     cut.mod == parts->main && cut.create <= cut.mod &&
                     std::max(cut.mod, cut.version) <= uint64_t{INT64_MAX} &&
                     head + cut.encoded_bytes() + tail.size() == plain.size();
  if (!usual) return plain;
  *revisions = cut;
  return buffer->assign(plain.substr(0, head)).append(tail);
}

// `row` begins with space for the revisions. False if no key follows that.
bool PasteRevisions(const RowRevisions& revisions, std::span<char> row) {
  const size_t gap = revisions.encoded_bytes();
  if (gap == 0) return true;
  const size_t head = KeyFieldBytes({row.data() + gap, row.size() - gap});
  std::memmove(row.data(), row.data() + gap, head);
  char* out = row.data() + head;
  for (auto [tag, number] : {std::pair(kCreateTag, revisions.create),
                             std::pair(kModTag, revisions.mod),
                             std::pair(kVersionTag, revisions.version)}) {
    *out++ = tag;
    for (; number >= 0x80; number >>= 7) {
      *out++ = static_cast<char>(number | 0x80);
    }
    *out++ = static_cast<char>(number);
  }
  return head > 0;
}

// The header of a frame's last block, which is compressed and has `bytes`.
uint32_t LastBlockHeader(size_t bytes) {
  return static_cast<uint32_t>(bytes << 3 | 2 << 1 | 1);
}

// Returns the content of the frame's block, if FrameOfBlock() can restore the
// frame from it.
std::optional<std::string_view> OnlyBlock(std::string_view frame) {
  constexpr size_t kHeaders = kFrameHeader.size() + kBlockHeaderBytes;
  if (frame.size() <= kHeaders || frame.size() > ZSTD_BLOCKSIZE_MAX ||
      !frame.starts_with(kFrameHeader.substr(0, kFrameHeader.size() - 1))) {
    return std::nullopt;
  }
  const uint32_t header =
      LoadLittle32(frame.data() + kFrameHeader.size()) & 0xffffff;
  if (header != LastBlockHeader(frame.size() - kHeaders)) return std::nullopt;
  return frame.substr(kHeaders);
}

// False if the file was truncated, or the disk has failed.
bool CopyFromFile(std::string_view bytes, char* to) {
  return TryAccess([&bytes, to] { bytes.copy(to, bytes.size()); });
}

// Empty if the block cannot be read.
std::string_view FrameOfBlock(std::string_view block, std::string* buffer) {
  const size_t bytes = kFrameHeader.size() + kBlockHeaderBytes + block.size();
  if (buffer->size() <= bytes) buffer->resize(bytes + 1);
  char* const header =
      buffer->data() + kFrameHeader.copy(buffer->data(), bytes);
  StoreLittle32(header, LastBlockHeader(block.size()));
  return {buffer->data(),
          CopyFromFile(block, header + kBlockHeaderBytes) ? bytes : 0};
}

// Compressing all rows together shows about what a dictionary could achieve, in
// a small part of the time that training takes.
bool IsWorthTraining(std::string_view joined, size_t rows) {
  const auto row = RowCompressor(DictionaryId::kNone, "").Compress({}, joined);
  return row.ok() && SavesEnough(joined.size(),
                                 row->bytes.size() + rows * kRowOverheadBytes);
}

// Stored bytes for each plain byte of the samples that no training sees.
double TestRatio(const Samples& samples, RowCompressor* compressor) {
  size_t plain = 1;
  size_t stored = 1;
  for (size_t i = 0; i < samples.rows().size(); i += kTestSampleStride) {
    const std::string& sample = samples.rows()[i];
    const auto row = compressor->Compress({}, sample);
    plain += sample.size();
    stored += row.ok() ? row->bytes.size() : sample.size();
  }
  return static_cast<double>(stored) / static_cast<double>(plain);
}

std::optional<std::string> TrainDictionary(const Samples& samples) {
  std::string joined;
  std::vector<size_t> sizes;
  for (size_t i = 0; i < samples.rows().size(); ++i) {
    if (i % kTestSampleStride == 0) continue;
    joined += samples.rows()[i];
    sizes.push_back(samples.rows()[i].size());
  }
  if (!IsWorthTraining(joined, sizes.size())) return std::nullopt;
  std::string dictionary(
      std::min(joined.size() / 8, kMaxDictionaryBytes - kCopyTrailerBytes), 0);
  const size_t bytes =
      ZDICT_trainFromBuffer(dictionary.data(), dictionary.size(), joined.data(),
                            sizes.data(), static_cast<unsigned>(sizes.size()));
  if (ZDICT_isError(bytes)) return std::nullopt;  // as with too few samples
  dictionary.resize(bytes);
  return dictionary;
}

}  // namespace

std::optional<KeyParts> KeyParts::Of(std::string_view key) {
  const bool tombstone = key.size() == kBytes + 1 && key.back() == 't';
  if ((key.size() != kBytes && !tombstone) || key[8] != '_') {
    return std::nullopt;
  }
  return KeyParts{LoadBig64(key.data()), LoadBig64(key.data() + 9), tombstone};
}

size_t RowRevisions::encoded_bytes() const {
  if (mod == 0) return 0;
  return 3 + VarintSize(create) + VarintSize(mod) + VarintSize(version);
}

RowCompressor::RowCompressor(DictionaryId id, std::string_view dictionary)
    : id_(id), context_(ZSTD_createCCtx()) {
  ZSTD_CCtx* const context = context_.get();
  if (context == nullptr) return;
  // The row's entry in its group has both.
  ZSTD_CCtx_setParameter(context, ZSTD_c_contentSizeFlag, 0);
  ZSTD_CCtx_setParameter(context, ZSTD_c_dictIDFlag, 0);
  const size_t loaded =
      ZSTD_CCtx_loadDictionary(context, dictionary.data(), dictionary.size());
  if (ZSTD_isError(loaded)) context_.reset();
}

StatusOr<StoredRow> RowCompressor::Compress(std::string_view key,
                                            std::string_view plain) {
  if (plain.size() < kMinCompressedBytes) return StoredRow::Plain(plain);
  if (context_ == nullptr) return ZstdOutOfMemory();
  StoredRow row = {.dictionary = id_};
  const std::string_view input =
      CutRevisions(key, plain, &row.revisions, &input_);
  const size_t bound = ZSTD_compressBound(input.size());
  if (output_.size() < bound) output_.resize(bound);
  const size_t bytes = ZSTD_compress2(context_.get(), output_.data(), bound,
                                      input.data(), input.size());
  if (ZSTD_isError(bytes)) return ZstdOutOfMemory();
  const std::string_view frame(output_.data(), bytes);
  const std::optional<std::string_view> block = OnlyBlock(frame);
  row.codec = block ? RowCodec::kBlock : RowCodec::kFrame;
  row.size = input.size();
  row.bytes = block.value_or(frame);
  if (plain.size() >= kMinSummedBytes) row.plain_crc = crc32c::Value(plain);
  return SavesEnough(input.size(), row.bytes.size()) ? row
                                                     : StoredRow::Plain(plain);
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

StatusOr<std::string_view> RowDecompressor::Decompress(
    const StoredRow& row, std::string* buffer) const {
  if (row.codec == RowCodec::kNone) return row.bytes;
  buffer->resize(row.plain_bytes());
  RETURN_IF_ERROR(DecompressTo(row, buffer->data()));
  return std::string_view(*buffer);
}

Status RowDecompressor::DecompressTo(const StoredRow& row, char* plain) const {
  const size_t size = row.plain_bytes();
  if (row.codec == RowCodec::kNone) {
    return CopyFromFile(row.bytes, plain)
               ? Status::Ok()
               : DataLossError("a row cannot be read");
  }
  const ZSTD_DDict* dictionary = nullptr;
  if (row.dictionary != DictionaryId::kNone) {
    const auto found = dictionaries_.find(row.dictionary);
    if (found == dictionaries_.end()) {
      return DataLossError("the dictionary of a compressed row is missing");
    }
    dictionary = found->second.get();
  }
  std::unique_ptr<Context> context = idle_.Take();
  if (context == nullptr) context = std::make_unique<Context>();
  if (context->zstd == nullptr) return ZstdOutOfMemory();
  const std::string_view frame = row.codec == RowCodec::kBlock
                                     ? FrameOfBlock(row.bytes, &context->frame)
                                     : row.bytes;
  const size_t bytes = ZSTD_decompress_usingDDict(
      context->zstd.get(), plain + (size - row.size), row.size, frame.data(),
      frame.size(), dictionary);
  idle_.Return(std::move(context));
  if (bytes == row.size && PasteRevisions(row.revisions, {plain, size})) {
    return Status::Ok();
  }
  return DataLossError(Format(
      "a row does not decompress to its recorded size of {} bytes", size));
}

size_t Samples::Stride(size_t rows, uint64_t bytes) {
  const uint64_t usable = std::min<uint64_t>(bytes, rows * kSampleBytes);
  return std::max<uint64_t>(usable / kTrainingBytes, 1);
}

void Samples::Add(std::string_view key, std::string_view plain) {
  RowRevisions revisions;
  std::string buffer;
  rows_.emplace_back(
      CutRevisions(key, plain.substr(0, kSampleBytes), &revisions, &buffer));
  bytes_ += sizeof(std::string) + rows_.back().size();
}

bool Samples::full() const { return bytes_ >= kTrainingBytes; }

std::optional<std::string> DictionaryTrainer::TrainBetter(
    const Samples& samples, RowCompressor* current) {
  const double before = TestRatio(samples, current);
  const size_t rows = samples.rows().size();
  const bool alike = std::abs(before - ratio_) < ratio_ / 8 &&
                     rows < 2 * rows_ && rows_ < 2 * rows;
  if (alike && skipped_++ < kMaxSkippedTrainings) return std::nullopt;
  rows_ = rows;
  skipped_ = 0;
  std::optional<std::string> dictionary = TrainDictionary(samples);
  double after = before;
  if (dictionary) {
    RowCompressor candidate(DictionaryId{1}, *dictionary);
    after = TestRatio(samples, &candidate);
  }
  if (after > before - before / 16) {
    dictionary.reset();
    after = before;
  }
  ratio_ = samples.bytes() >= kTrainingBytes * 3 / 4 ? after : 0;
  return dictionary;
}

}  // namespace strata::engine::btree
