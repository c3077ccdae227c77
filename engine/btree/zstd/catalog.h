#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "engine/btree/page/meta.h"
#include "engine/btree/zstd/codec.h"
#include "engine/btree/zstd/group.h"

// The two buckets that a compressed file has in addition to its tables.
namespace strata::engine::btree {

inline constexpr std::string_view kDictionaryBucket = "zstdDictionaries";
inline constexpr std::string_view kUsageBucket = "zstdUsage";
// An older file, which has no copies, may have a dictionary in each record.
inline constexpr size_t kMaxDictionaryRecords = 64;
inline constexpr size_t kMaxDictionaries = kMaxDictionaryRecords / 2;

inline bool IsCatalogBucket(std::string_view name) {
  return name == kDictionaryBucket || name == kUsageBucket;
}

// Totals of the key table, updated by each commit that changes it.
struct CompressionUsage {
  // Count an element in or out. A plain one changes nothing.
  void Add(std::string_view key, std::string_view value);
  void Remove(std::string_view key, std::string_view value);
  // Returns the records of kUsageBucket.
  std::map<std::string, std::string> Encode() const;
  bool operator==(const CompressionUsage&) const = default;

  uint64_t written_bytes = 0;  // plain bytes ever written with compression on
  uint64_t saved_bytes = 0;    // by the rows that exist
  std::map<DictionaryId, uint64_t> rows = {};  // no count is zero
  // Rows from this key on may have been written without compression.
  std::optional<std::string> plain_from = std::nullopt;
};

// A record of kDictionaryBucket.
std::string DictionaryKey(DictionaryId id);
std::string DictionaryValue(std::string_view dictionary);

// For a repair, each dictionary has a copy on other pages, under the ID before
// its own. Release 1.1 takes that for an unused dictionary, and erases it.
inline DictionaryId CopyIdOf(DictionaryId id) {
  return DictionaryId{static_cast<uint64_t>(id) - 1};
}
inline DictionaryId DictionaryIdAfter(DictionaryId id) {
  return DictionaryId{static_cast<uint64_t>(id) + 2};
}
std::string DictionaryCopyValue(std::string_view dictionary,
                                uint32_t page_size);

struct StoredDictionary {
  // Nothing unless this is an intact record of kDictionaryBucket.
  static std::optional<StoredDictionary> Parse(std::string_view key,
                                               std::string_view value);

  DictionaryId id;  // by which rows name it, even if this is the copy
  std::string bytes;
  bool is_copy = false;
};

struct CompressionCatalog {
  // Damage is DataLoss with file and offset. A plain file has an empty catalog.
  static StatusOr<CompressionCatalog> Read(const PageSource& source,
                                           const Meta& meta);

  // Unset until both metas are those of a compressed file.
  std::optional<CompressionUsage> usage;
  // Shared with views, which may outlive the catalog.
  std::shared_ptr<const RowDecompressor> decompressor;
  DictionaryId newest = DictionaryId::kNone;
  std::string newest_dictionary;
};

// Adds the file and the offset of `bytes`, which point into `source`.
Status ErrorAt(const PageSource& source, std::string_view bytes,
               const Status& error);

// Gives the plain rows to a tool that walks the pages of the key table itself.
// The file may be plain, compressed or damaged. Used by one thread.
class RowDecoder {
 public:
  RowDecoder(const PageSource& source, const Meta& meta);

  const StatusOr<CompressionCatalog>& catalog() const { return catalog_; }
  // Visits the rows of an element, until `visit` returns false. `value` points
  // into the file. A row's bytes are valid during its visit.
  using Visit = std::function<bool(std::string_view key, std::string_view row)>;
  Status ForEachRow(std::string_view key, std::string_view value,
                    const Visit& visit);

 private:
  const PageSource source_;
  const bool compressed_;
  const StatusOr<CompressionCatalog> catalog_;
  std::string buffer_;
};

}  // namespace strata::engine::btree
