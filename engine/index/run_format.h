#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "engine/index/key_slots.h"
#include "engine/index/layer.h"

// The parts of an index file; format.md describes the whole. Each part begins
// with the checksum of its other bytes.
namespace strata::engine::run_format {

inline constexpr size_t kChecksumBytes = sizeof(uint32_t);

// The start value of a checksum. It rejects bytes that belong to another offset
// or another file.
inline uint32_t Seed(uint64_t file_id, uint64_t offset) {
  const uint64_t seed = file_id ^ offset;
  return static_cast<uint32_t>(seed ^ seed >> 32);
}

inline std::string FileName(uint64_t file_id) {
  std::string bytes;
  AppendBig64(&bytes, file_id);
  return ToHex(bytes) + ".index";
}

// Bits of a record's flags, above its RowDetail. Fields with their usual value
// are left out.
inline constexpr uint8_t kDetailMask = 3;
inline constexpr uint8_t kHasVersion = 4;
inline constexpr uint8_t kHasLease = 8;
inline constexpr uint8_t kHasOlder = 16;
inline constexpr uint8_t kSharesKey = 32;
// Without these two, the value is the rest of the block.
inline constexpr uint8_t kHasValueSize = 64;
inline constexpr uint8_t kNoValue = 128;

struct [[gnu::packed]] OlderChange {
  uint32_t checksum;
  uint32_t row_checksum;
  uint32_t sub;
  int64_t main;
  int64_t create;
  int64_t version;
};
static_assert(sizeof(OlderChange) == 36);

// Follows the records of a leaf.
struct Leaf {
  static constexpr size_t kSlots = 32;

  // Whether the fields of this leaf, which was read at the file offset
  // `offset`, are within safe bounds. `live_offset` counts earlier records, and
  // each of those takes some bytes, so it cannot exceed `begin`.
  bool IsValidAt(uint64_t offset) const {
    return size - 1 < kSlots && begin < offset &&
           live_offset >= -static_cast<int64_t>(begin) &&
           live_offset <= static_cast<int64_t>(begin);
  }
  // REQUIRES: common <= key.size()
  uint32_t HeadOf(std::string_view key) const {
    return static_cast<uint32_t>(HeadOfKey(key, common) >> 32);
  }

  uint32_t checksum;
  uint32_t number;
  uint32_t size;
  uint32_t common;      // prefix length of all keys that lead to this leaf
  uint64_t begin;       // offset of the first record
  int64_t live_offset;  // LayerSummary::live of the leaves before
  uint32_t live;        // a bit for each slot
  uint32_t live_before;
  std::array<uint32_t, kSlots> heads;    // unused ones have all bits set
  std::array<uint16_t, kSlots> offsets;  // of blocks, from `begin`
  // The low byte of each key's hash, which tells most equal heads apart.
  std::array<uint8_t, kSlots> fingerprints;
};
static_assert(sizeof(Leaf) == 264);

// A node of the directory. Child i of node n is number n * kFanout + i of the
// level below.
struct Node {
  static constexpr int kFanoutBits = 4;
  static constexpr size_t kFanout = 1 << kFanoutBits;
  // In `common`, if heads would not tell the children apart, as with paths. The
  // first two heads are then the offset and the size of the node's separators.
  static constexpr uint32_t kHasSeparators = uint32_t{1} << 31;
  static constexpr size_t kMaxSeparatorBytes = 2048;

  bool has_separators() const { return (common & kHasSeparators) != 0; }
  size_t common_bytes() const { return common & ~kHasSeparators; }
  bool IsValid() const {
    return !has_separators() ||
           (heads[1] >= kChecksumBytes && heads[1] <= kMaxSeparatorBytes);
  }

  uint32_t checksum;
  uint32_t common;
  // Of the first key of each child but the first; see Leaf.
  std::array<uint64_t, kFanout - 1> heads;
};
static_assert(sizeof(Node) == 128);

// Where the section after one that ends at `offset` begins.
inline uint64_t Padded(uint64_t offset) {
  return offset + -offset % sizeof(Node);
}

// The Recency of the children of the directory's node with the same number.
struct RecencyNode {
  uint32_t checksum = 0;
  uint32_t unused = 0;
  std::array<Recency, Node::kFanout> children = {};  // unused ones are zero
};
static_assert(sizeof(RecencyNode) == 264);

// Says which values the file has copies of. It is stored between the filter and
// the table, where releases up to 1.3 do not look. The files of those releases
// lack this struct, and its defaults describe them: no copy is larger than 128
// bytes, and any copy may be missing.
struct Copies {
  uint32_t checksum = 0;
  ValueCopies sizes = {.complete = 0, .largest = 128};
  uint32_t padding = 0;
};
static_assert(sizeof(Copies) == 16);

// The records of one leaf that have a lease.
struct LeasedSlots {
  uint32_t checksum;
  uint32_t leaf;
  uint32_t slots;  // a bit for each
};

struct Footer {
  // Increment on every change that a reader of this version would misread.
  static constexpr uint32_t kVersion = 4;
  // Version 3 is the same without shared keys and separators.
  static bool IsReadable(uint64_t version) {
    return version == 3 || version == kVersion;
  }

  // Equals table_at if the file has no Copies.
  uint64_t copies_at() const {
    return filter_at + filter_lines * sizeof(FilterLine);
  }
  // Equals leased_at if the file has no RecencyNodes.
  uint64_t recency_at() const { return table_at + leaves * sizeof(uint64_t); }
  // Whether the file's sections are in order, are large enough for their
  // entries, and end at or before `end`. Readers rely on this, and access the
  // filter and the table without checking bounds again.
  bool FitsBefore(uint64_t end) const {
    return directory_at <= filter_at && filter_at <= table_at &&
           table_at <= leased_at && leased_at <= end &&
           filter_lines <= (table_at - filter_at) / sizeof(FilterLine) &&
           leaves <= (leased_at - table_at) / sizeof(uint64_t);
  }

  uint32_t checksum = 0;
  uint32_t version = kVersion;
  uint64_t id = 0;
  LayerSummary summary;
  uint64_t leaves = 0;
  uint64_t filter_lines = 0;
  // Where the sections begin, in their order.
  uint64_t directory_at = 0;
  uint64_t filter_at = 0;
  uint64_t table_at = 0;
  uint64_t leased_at = 0;
};
static_assert(sizeof(Footer) == 112);

}  // namespace strata::engine::run_format
