#ifndef STRATA_ENGINE_BTREE_ZSTD_CODEC_H_
#define STRATA_ENGINE_BTREE_ZSTD_CODEC_H_

#include <zstd.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/status.h"

// Compresses and decompresses single rows (format.md, "Compression").
namespace strata::engine::btree {

enum class DictionaryId : uint64_t { kNone = 0 };

inline constexpr size_t kMaxDictionaryBytes = 64 << 10;

// No protobuf message starts with a zero byte, so no plain KeyValue does.
inline bool IsCompressedRow(std::string_view stored) {
  return stored.starts_with('\0');
}

struct CompressedRow {
  DictionaryId dictionary;
  uint64_t plain_bytes;
  std::string_view frame;
};

// Returns nullopt unless `stored` is a compressed row with a valid checksum.
std::optional<CompressedRow> ParseCompressedRow(std::string_view stored);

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

  // Returns the bytes to store: a compressed row in `buffer`, or `plain` if
  // compression saves too little. Fails only if memory is short.
  StatusOr<std::string_view> Compress(std::string_view plain,
                                      std::string* buffer);

 private:
  DictionaryId id_;
  std::unique_ptr<ZSTD_CCtx, ZstdDeleter> context_;  // null: out of memory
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

  // Allocates and writes no more than the row's recorded size. Damage is
  // DataLoss, to which the caller adds the file and the offset.
  Status Decompress(std::string_view stored, std::string* plain) const;

 private:
  using Context = std::unique_ptr<ZSTD_DCtx, ZstdDeleter>;

  Context TakeContext() const;
  void ReturnContext(Context context) const;

  const Dictionaries dictionaries_;
  mutable Mutex mutex_;
  mutable std::vector<Context> idle_ GUARDED_BY(mutex_);
};

// Trains a dictionary on some of `samples`. Returns it if it compresses the
// others clearly better than `current` does.
std::optional<std::string> TrainBetterDictionary(
    std::span<const std::string> samples, RowCompressor* current);

}  // namespace strata::engine::btree

#endif  // STRATA_ENGINE_BTREE_ZSTD_CODEC_H_
