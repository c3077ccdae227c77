#ifndef STRATA_ENGINE_INDEX_PACKED_LEAF_H_
#define STRATA_ENGINE_INDEX_PACKED_LEAF_H_

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/index/key_record.h"
#include "engine/index/key_slots.h"

namespace strata::engine {

// The start value of the checksum of what is stored at `offset` in an index
// file. It rejects bytes that belong to another place or another file.
inline uint32_t ChecksumSeed(uint64_t file_id, uint64_t offset) {
  return static_cast<uint32_t>(file_id ^ offset);
}

// A leaf of the key index as it is stored in a file, in one piece that can be
// mapped anywhere and is searched in place (see KeySlots):
//
//   PackedLeaf, heads: u64 * size, places: u32 * size, records
//
// A place is a record's offset from the start of the leaf. The leaf's checksum
// covers all before the records, which have their own. Numbers are in native
// byte order: the file is for the machine that wrote it.
//
// Unless a method says otherwise, it requires that Verify() has succeeded.
class PackedLeaf {
 public:
  static constexpr size_t kNowhere = SIZE_MAX;
  static constexpr size_t kMaxRecords = 64;

  // Appends a leaf of `records`, which are in key order. It will be stored at
  // `offset` in the file `file_id`.
  // REQUIRES: `out` ends at a multiple of 8; it does afterwards too
  static void Append(std::span<const KeyRecord* const> records,
                     uint64_t file_id, uint64_t offset, std::string* out);
  // Verifies all but the records, of which there must be `size`.
  bool Verify(uint32_t seed, size_t size) const {
    return checksum_ == Checksum(seed, size);
  }

  size_t size() const { return size_; }
  const KeyRecord* record(size_t i) const { return RecordAddress(i, size_); }

  // See the methods of the same names in KeySlots.
  template <typename KeyOf>
  size_t LowerBound(std::string_view key, bool* equal, KeyOf&& key_of) const {
    *equal = false;
    const size_t n = std::min<size_t>(common_, key.size());
    const int order = key.substr(0, n).compare(key_of(record(0)).substr(0, n));
    if (order != 0) return order < 0 ? 0 : size_;
    if (key.size() < common_) return 0;
    return LowerBoundAfterCommon(key, equal, key_of);
  }
  template <typename KeyOf>
  size_t Find(std::string_view key, KeyOf&& key_of) const {
    if (key.size() < common_) return kNowhere;
    bool equal = false;
    const size_t slot = LowerBoundAfterCommon(key, &equal, key_of);
    return equal ? slot : kNowhere;
  }
  size_t common() const { return common_; }
  const uint64_t* heads() const {
    return reinterpret_cast<const uint64_t*>(this + 1);
  }

  // For prefetching. These are safe on an unverified leaf of `size` records,
  // but the address must then not be dereferenced.
  void WarmHeads() const;
  size_t Guess(std::string_view key, size_t size) const {
    return GuessByHead(heads(), size, common_, key);
  }
  const KeyRecord* RecordAddress(size_t i, size_t size) const {
    const auto* const places =
        reinterpret_cast<const uint32_t*>(heads() + size);
    return reinterpret_cast<const KeyRecord*>(
        reinterpret_cast<const char*>(this) + places[i]);
  }

 private:
  template <typename KeyOf>
  size_t LowerBoundAfterCommon(std::string_view key, bool* equal,
                               KeyOf&& key_of) const {
    return LowerBoundByHead(
        heads(), size_, HeadOfKey(key, common_), key,
        [&](size_t i) { return key_of(record(i)); }, equal);
  }
  uint32_t Checksum(uint32_t seed, size_t size) const;

  uint32_t checksum_ = 0;
  uint32_t size_ = 0;
  uint64_t common_ = 0;  // bytes that all keys begin with
};
static_assert(sizeof(PackedLeaf) == 16);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_INDEX_PACKED_LEAF_H_
