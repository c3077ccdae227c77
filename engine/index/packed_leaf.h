#ifndef STRATA_ENGINE_INDEX_PACKED_LEAF_H_
#define STRATA_ENGINE_INDEX_PACKED_LEAF_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/index/key_record.h"
#include "engine/index/key_slots.h"

namespace strata {

// A leaf of the key index as it lies in a file, in one piece that can be mapped
// anywhere and is searched where it is (see KeySlots):
//
//   PackedLeaf, heads: u64 * size, places: u32 * size, records
//
// A place is a record's offset from the start of the leaf. Numbers are in
// native byte order: the file is for the machine that wrote it.
class PackedLeaf {
 public:
  static constexpr size_t kNowhere = SIZE_MAX;
  static constexpr size_t kMaxRecords = 64;

  // Appends a leaf of `size` records, in key order, which `record_at` gives.
  // REQUIRES: `out` ends at a multiple of 8; it does afterwards too
  template <typename RecordAt>
  static void Append(size_t size, const RecordAt& record_at, std::string* out);

  size_t size() const { return size_; }
  size_t bytes() const { return bytes_; }
  const KeyRecord* record(size_t i) const {
    return reinterpret_cast<const KeyRecord*>(
        reinterpret_cast<const char*>(this) + places()[i]);
  }

  // See the methods of the same names in KeySlots.
  size_t LowerBound(std::string_view key, bool* equal) const;
  size_t Find(std::string_view key) const;
  size_t Guess(std::string_view key) const {
    return GuessByHead(heads(), size_, common_, key);
  }
  void WarmHeads() const;
  size_t common() const { return common_; }
  const uint64_t* heads() const {
    return reinterpret_cast<const uint64_t*>(this + 1);
  }

 private:
  const uint32_t* places() const {
    return reinterpret_cast<const uint32_t*>(heads() + size_);
  }
  static void Write(const KeyRecord* const* records, size_t size,
                    std::string* out);

  uint32_t size_ = 0;
  uint32_t common_ = 0;  // bytes that all keys begin with
  uint64_t bytes_ = 0;   // size of the whole leaf
};
static_assert(sizeof(PackedLeaf) == 16);

template <typename RecordAt>
void PackedLeaf::Append(size_t size, const RecordAt& record_at,
                        std::string* out) {
  CHECK(size > 0 && size <= kMaxRecords);
  const KeyRecord* records[kMaxRecords];
  for (size_t i = 0; i < size; ++i) records[i] = record_at(i);
  Write(records, size, out);
}

}  // namespace strata

#endif  // STRATA_ENGINE_INDEX_PACKED_LEAF_H_
