#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "engine/btree/zstd/codec.h"

// The elements of a compressed file's key table (format.md, "Compression"). An
// element and its key take 33 bytes, half as much as a small compressed row, so
// consecutive rows share one: a group, which has the key of its first row.
namespace strata::engine::btree {

// False for a plain KeyValue, because no protobuf message starts with a zero.
inline bool IsCompressedElement(std::string_view value) {
  return value.starts_with('\0');
}
bool IsGroup(std::string_view value);

// Walks the rows of one element, and borrows its bytes. Used by one thread.
class ElementRows {
 public:
  ElementRows() = default;  // has no rows
  // Verifies the element's checksum, if it has one. Unless `file_is_compressed`
  // the value is one plain row, whatever its first byte.
  ElementRows(std::string_view key, std::string_view value,
              bool file_is_compressed = true);

  // For a group that is not in a file, and so has no key to agree with.
  static ElementRows OfGroup(std::string_view group) { return {{}, group}; }

  // The put `key` in any bytes, without a look at the checksum. Nothing for a
  // row of more than one block, whose size is too large to take on trust.
  static std::optional<StoredRow> FindUnverified(std::string_view value,
                                                 KeyParts key);

  // Advances to the first row from `key` on.
  void Seek(std::string_view key);
  bool Valid() const { return valid_; }
  // DataLoss if the walk ended at damage. The caller adds file and offset.
  Status status() const;

  // These three REQUIRE: Valid()
  void Next();
  // Valid until the next row.
  std::string_view key() const {
    return key_bytes_ > 0 ? std::string_view(key_.data(), key_bytes_)
                          : literal_key_;
  }
  const StoredRow& row() const { return row_; }

 private:
  // Passes most of the entries before `key`, and decodes little of them.
  void SkipTowards(KeyParts key);
  bool ReadSingleRow();
  bool ReadEntry();
  bool ReadKey(uint8_t form);
  bool ReadRevisions(uint8_t form);

  std::string_view rest_;
  bool valid_ = false;
  bool damaged_ = false;
  KeyParts parts_;  // of the last key that had them
  DictionaryId dictionary_ = DictionaryId::kNone;  // of the last compressed row
  std::array<char, KeyParts::kBytes + 1> key_ = {};
  size_t key_bytes_ = 0;  // 0: the key is literal_key_
  std::string_view literal_key_;
  StoredRow row_;
};

// Encodes one group after another. Used by one thread.
class GroupBuilder {
 public:
  bool empty() const { return first_key_.empty(); }
  const std::string& first_key() const { return first_key_; }
  size_t bytes() const { return bytes_.size(); }
  // What bytes() would be after Add(). REQUIRES: !empty()
  size_t BytesWith(std::string_view key, const StoredRow& row);

  // REQUIRES: `key` is above the last one, and `row` was compressed for it
  void Add(std::string_view key, const StoredRow& row);
  // Returns the group, which is valid until Clear(). REQUIRES: !empty()
  std::string_view Finish();
  void Clear();

 private:
  void AppendEntryHeader(std::string_view key, const StoredRow& row,
                         std::string* out) const;

  std::string bytes_;
  std::string first_key_;
  std::string scratch_;
  KeyParts parts_;
  DictionaryId dictionary_ = DictionaryId::kNone;
};

// Divides ascending rows into elements that fill whole pages. Used by one
// thread.
class GroupPacker {
 public:
  // Receives each element, whose bytes are valid during the call.
  using Emit =
      std::function<Status(std::string_view key, std::string_view value)>;

  GroupPacker(uint32_t page_size, Emit emit);

  Status Add(std::string_view key, const StoredRow& row);
  // Adds a row that gets an element of its own, as in etcd's format.
  Status AddPlain(std::string_view key, std::string_view value);
  // Ends the open group, if there is one.
  Status Flush();

 private:
  bool EndsBefore(std::string_view key, const StoredRow& row);

  const uint32_t page_size_;
  const Emit emit_;
  GroupBuilder group_;
};

}  // namespace strata::engine::btree
