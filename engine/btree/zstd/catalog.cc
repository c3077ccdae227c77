#include "engine/btree/zstd/catalog.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "engine/btree/cursor.h"

namespace strata::engine::btree {
namespace {

constexpr std::string_view kUsageKey = "usage";
constexpr std::string_view kPlainFromKey = "plain";

std::string CopyTrailer(std::string_view dictionary) {
  std::string trailer(2 * sizeof(uint32_t), '\0');
  StoreLittle32(trailer.data(), static_cast<uint32_t>(dictionary.size()));
  StoreLittle32(&trailer[sizeof(uint32_t)], crc32c::Value(dictionary));
  return trailer + "Copy";
}

// Calls `count` with the dictionary of each compressed row of the element.
// Returns by how much its rows would be larger as plain elements.
template <typename Count>
uint64_t CountRows(std::string_view key, std::string_view value,
                   const Count& count) {
  uint64_t plain = 0;
  for (ElementRows rows(key, value); rows.Valid(); rows.Next()) {
    plain += kElementBytes + rows.key().size() + rows.row().plain_bytes();
    if (rows.row().codec != RowCodec::kNone) count(rows.row().dictionary);
  }
  const uint64_t stored = kElementBytes + key.size() + value.size();
  return plain - std::min(plain, stored);
}

std::optional<CompressionUsage> DecodeUsage(std::string_view bytes) {
  CompressionUsage usage;
  bool valid = ConsumeVarint64(&bytes, &usage.written_bytes) &&
               ConsumeVarint64(&bytes, &usage.saved_bytes);
  while (valid && !bytes.empty()) {
    uint64_t id = 0;
    valid = usage.rows.size() <= kMaxDictionaryRecords &&
            ConsumeVarint64(&bytes, &id) &&
            ConsumeVarint64(&bytes, &usage.rows[DictionaryId{id}]);
  }
  if (!valid) return std::nullopt;
  return usage;
}

Status ReadUsage(const PageSource& source, PageId root,
                 CompressionCatalog* catalog) {
  ASSIGN_OR_RETURN(const Bucket bucket, FindBucket(source, root, kUsageBucket));
  ASSIGN_OR_RETURN(const auto item, Find(source, bucket, kUsageKey));
  if (!item) return Status::Ok();
  catalog->usage = DecodeUsage(item->value);
  if (!catalog->usage) {
    return ErrorAt(source, item->value,
                   DataLossError("the compression totals are damaged"));
  }
  ASSIGN_OR_RETURN(const auto plain, Find(source, bucket, kPlainFromKey));
  if (!plain) {
    catalog->usage->plain_from.emplace();
  } else if (!plain->value.empty()) {
    catalog->usage->plain_from.emplace(plain->value.substr(1));
  }
  return Status::Ok();
}

StatusOr<RowDecompressor::Dictionaries> ReadDictionaries(
    const PageSource& source, PageId root, CompressionCatalog* catalog) {
  ASSIGN_OR_RETURN(const Bucket bucket,
                   FindBucket(source, root, kDictionaryBucket));
  RowDecompressor::Dictionaries dictionaries;
  Cursor record(&source, &bucket);
  for (record.SeekToFirst(); record.Valid(); record.Next()) {
    const std::string_view value = record.value();
    auto stored = StoredDictionary::Parse(record.key(), value);
    if (stored && stored->is_copy) continue;
    auto loaded = stored && dictionaries.size() < kMaxDictionaryRecords
                      ? RowDecompressor::LoadDictionary(stored->bytes)
                      : DataLossError("a compression dictionary is damaged");
    if (!loaded.ok()) return ErrorAt(source, value, loaded.status());
    catalog->newest = stored->id;
    catalog->newest_dictionary = std::move(stored->bytes);
    dictionaries[catalog->newest] = *std::move(loaded);
  }
  RETURN_IF_ERROR(record.status());
  return dictionaries;
}

}  // namespace

void CompressionUsage::Add(std::string_view key, std::string_view value) {
  saved_bytes += CountRows(key, value, [this](DictionaryId id) { ++rows[id]; });
}

// A damaged row stays counted, which only keeps its dictionary for longer.
void CompressionUsage::Remove(std::string_view key, std::string_view value) {
  const uint64_t saved = CountRows(key, value, [this](DictionaryId id) {
    const auto count = rows.find(id);
    if (count != rows.end() && --count->second == 0) rows.erase(count);
  });
  saved_bytes -= std::min(saved_bytes, saved);
}

std::map<std::string, std::string> CompressionUsage::Encode() const {
  std::string bytes;
  AppendVarint64(&bytes, written_bytes);
  AppendVarint64(&bytes, saved_bytes);
  for (const auto& [id, count] : rows) {
    AppendVarint64(&bytes, static_cast<uint64_t>(id));
    AppendVarint64(&bytes, count);
  }
  return {{std::string(kPlainFromKey), plain_from ? '\1' + *plain_from : ""},
          {std::string(kUsageKey), bytes}};
}

std::string DictionaryKey(DictionaryId id) {
  std::string key(sizeof id, '\0');
  StoreBig64(key.data(), static_cast<uint64_t>(id));
  return key;
}

std::string DictionaryValue(std::string_view dictionary) {
  std::string value(sizeof(uint32_t), '\0');
  StoreLittle32(value.data(), crc32c::Value(dictionary));
  value += dictionary;
  return value;
}

// A value that fills a page shares its leaf with no other.
std::string DictionaryCopyValue(std::string_view dictionary,
                                uint32_t page_size) {
  std::string padded(dictionary);
  padded.resize(std::max(padded.size(), page_size - kCopyTrailerBytes));
  return DictionaryValue(padded + CopyTrailer(dictionary));
}

std::optional<StoredDictionary> StoredDictionary::Parse(
    std::string_view key, std::string_view value) {
  if (key.size() != sizeof(DictionaryId) || value.size() <= sizeof(uint32_t)) {
    return std::nullopt;
  }
  std::string bytes(value.substr(sizeof(uint32_t)));
  if (value != DictionaryValue(bytes)) return std::nullopt;
  const uint64_t id = LoadBig64(key.data());
  if (bytes.size() > kCopyTrailerBytes) {
    std::string original = bytes.substr(
        0, Load<uint32_t>(&bytes[bytes.size() - kCopyTrailerBytes]));
    if (bytes.ends_with(CopyTrailer(original))) {
      return StoredDictionary{DictionaryId{id + 1}, std::move(original), true};
    }
  }
  return StoredDictionary{DictionaryId{id}, std::move(bytes)};
}

StatusOr<CompressionCatalog> CompressionCatalog::Read(const PageSource& source,
                                                      const Meta& meta) {
  CompressionCatalog catalog;
  RowDecompressor::Dictionaries dictionaries;
  if (meta.compressed()) {
    const PageId root(meta.root.root);
    RETURN_IF_ERROR(ReadUsage(source, root, &catalog));
    ASSIGN_OR_RETURN(dictionaries, ReadDictionaries(source, root, &catalog));
  }
  catalog.decompressor =
      std::make_shared<const RowDecompressor>(std::move(dictionaries));
  return catalog;
}

Status ErrorAt(const PageSource& source, std::string_view bytes,
               const Status& error) {
  return error.WithContext(Format("{} offset {}", source.path(),
                                  bytes.data() - source.at(PageId(0))));
}

RowDecoder::RowDecoder(const PageSource& source, const Meta& meta)
    : source_(source),
      compressed_(meta.compressed()),
      catalog_(CompressionCatalog::Read(source, meta)) {}

Status RowDecoder::ForEachRow(std::string_view key, std::string_view value,
                              const Visit& visit) {
  ElementRows rows(key, value, compressed_);
  for (; rows.Valid(); rows.Next()) {
    StatusOr<std::string_view> plain = rows.row().bytes;
    if (rows.row().codec != RowCodec::kNone) {
      RETURN_IF_ERROR(catalog_.status());
      plain = catalog_->decompressor->Decompress(rows.row(), &buffer_);
    }
    if (!plain.ok()) return ErrorAt(source_, value, plain.status());
    if (!visit(rows.key(), *plain)) break;
  }
  const Status status = rows.status();
  return status.ok() ? status : ErrorAt(source_, value, status);
}

}  // namespace strata::engine::btree
