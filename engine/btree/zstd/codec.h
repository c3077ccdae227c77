#pragma once

#include <zstd.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/thread_spares.h"

// Compresses and decompresses single rows (format.md, "Compression").
namespace strata::engine::btree {

enum class DictionaryId : uint64_t { kNone = 0 };

inline constexpr size_t kMaxDictionaryBytes = 64 << 10;
// Ends the copy of a dictionary (catalog.h), which must be within that limit.
inline constexpr size_t kCopyTrailerBytes = 12;

// The parts of a key that has the form of engine::RevisionKey.
struct KeyParts {
  static constexpr size_t kBytes = 17;  // without a tombstone's mark

  static std::optional<KeyParts> Of(std::string_view key);

  uint64_t main = 0;
  uint64_t sub = 0;
  bool tombstone = false;
};

// Three fields of a KeyValue that differ in every row, and so compress badly.
struct RowRevisions {
  size_t encoded_bytes() const;

  uint64_t create = 0;
  uint64_t mod = 0;  // 0: the fields were not taken out of the row
  uint64_t version = 0;
};

enum class RowCodec : uint8_t {
  kNone,
  kBlock,  // the content of a frame's only block
  kFrame,
};

// A row as the file has it. Borrows its bytes.
struct StoredRow {
  static StoredRow Plain(std::string_view row) {
    return {.size = row.size(), .bytes = row};
  }

  uint64_t plain_bytes() const { return size + revisions.encoded_bytes(); }

  RowCodec codec = RowCodec::kNone;
  // Only a compressed row has these three.
  DictionaryId dictionary = DictionaryId::kNone;
  RowRevisions revisions = {};
  std::optional<uint32_t> plain_crc = {};  // of a large row
  uint64_t size = 0;  // of `bytes` when they are decompressed
  std::string_view bytes = {};
};

struct ZstdDeleter {
  void operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
  void operator()(ZSTD_DDict* dictionary) const { ZSTD_freeDDict(dictionary); }
};

// Compresses rows with one dictionary, or with none. Used by one thread.
class RowCompressor {
 public:
  // Copies `dictionary`, which is empty for DictionaryId::kNone.
  RowCompressor(DictionaryId id, std::string_view dictionary);

  // Returns the row to store at `key`. It is valid until the next call, or
  // borrows `plain` if compression saves too little. Fails only if memory is
  // short.
  StatusOr<StoredRow> Compress(std::string_view key, std::string_view plain);

 private:
  DictionaryId id_;
  std::unique_ptr<ZSTD_CCtx, ZstdDeleter> context_;  // null: out of memory
  std::string input_;
  std::string output_;
};

// Decompresses the rows of a fixed set of dictionaries. Thread-safe.
class RowDecompressor {
 public:
  // The views of different states share the dictionaries that they all have.
  using Dictionaries = std::map<DictionaryId, std::shared_ptr<ZSTD_DDict>>;

  // Copies `bytes`. DataLoss if they are not a dictionary.
  static StatusOr<std::shared_ptr<ZSTD_DDict>> LoadDictionary(
      std::string_view bytes);

  explicit RowDecompressor(Dictionaries dictionaries)
      : dictionaries_(std::move(dictionaries)) {}

  const Dictionaries& dictionaries() const { return dictionaries_; }

  // Returns the plain row: the bytes of `row` if it is not compressed, or else
  // `*buffer`. Allocates and writes no more than the recorded size. Damage is
  // DataLoss, to which the caller adds the file and the offset.
  StatusOr<std::string_view> Decompress(const StoredRow& row,
                                        std::string* buffer) const;
  // The same, but always writes row.plain_bytes() to `plain`. A row of one
  // block is copied first, so its bytes may change meanwhile.
  Status DecompressTo(const StoredRow& row, char* plain) const;

 private:
  struct Context {
    std::unique_ptr<ZSTD_DCtx, ZstdDeleter> zstd{ZSTD_createDCtx()};
    std::string frame;
  };

  mutable ThreadSpares<Context> idle_;  // about 100 KiB each
  const Dictionaries dictionaries_;
};

// The rows on which a dictionary is trained: about 1 MiB of them.
class Samples {
 public:
  // Adding one row in this many spreads the samples over `rows` rows, which
  // have `bytes` in all.
  static size_t Stride(size_t rows, uint64_t bytes);

  void Add(std::string_view key, std::string_view plain);
  bool full() const;
  size_t bytes() const { return bytes_; }
  const std::vector<std::string>& rows() const { return rows_; }

 private:
  std::vector<std::string> rows_;
  size_t bytes_ = 0;
};

// Trains the successive dictionaries of one stream of rows. Used by one thread.
class DictionaryTrainer {
 public:
  // Trains a dictionary on some of `samples`. Returns it if it compresses the
  // others clearly better than `current` does. A training takes about 0.1 s,
  // so most are skipped while rows have the size, and compress as well, as they
  // did after the last one.
  std::optional<std::string> TrainBetter(const Samples& samples,
                                         RowCompressor* current);

 private:
  double ratio_ = 0;  // after the last training on enough samples
  size_t rows_ = 0;   // the samples of the last training
  int skipped_ = 0;   // since then
};

}  // namespace strata::engine::btree
