#include "engine/index/packed_leaf.h"

#include <cstring>
#include <limits>
#include <new>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace strata::engine {
namespace {

// A head and a place.
constexpr size_t kSlotBytes = sizeof(uint64_t) + sizeof(uint32_t);

}  // namespace

void PackedLeaf::WarmHeads() const {
  PrefetchLines(this, sizeof(*this) + kMaxRecords * kSlotBytes);
}

uint32_t PackedLeaf::Checksum(uint32_t seed, size_t size) const {
  const std::string_view bytes(reinterpret_cast<const char*>(this),
                               sizeof(*this) + size * kSlotBytes);
  return crc32c::Extend(seed, bytes.substr(sizeof(checksum_)));
}

void PackedLeaf::Append(std::span<const KeyRecord* const> records,
                        uint64_t file_id, uint64_t offset, std::string* out) {
  const size_t size = records.size();
  CHECK(size > 0 && size <= kMaxRecords);
  const size_t heads_at = sizeof(PackedLeaf);
  const size_t places_at = heads_at + size * sizeof(uint64_t);
  size_t end = RoundUpTo8(heads_at + size * kSlotBytes);
  uint32_t places[kMaxRecords];
  for (size_t i = 0; i < size; ++i) {
    // 64 of the longest keys that a request may have are far below this limit.
    CHECK_LT(end, std::numeric_limits<uint32_t>::max());
    places[i] = static_cast<uint32_t>(end + KeyRecord::kChecksumBytes);
    end += records[i]->PackedBytes();
  }
  const size_t begin = out->size();
  CHECK_EQ(begin % 8, 0u);
  out->resize(begin + end);
  char* const to = out->data() + begin;
  auto* const leaf = new (to) PackedLeaf;
  leaf->size_ = static_cast<uint32_t>(size);
  leaf->common_ = CommonOfKeys(records.front()->key(), records.back()->key());
  for (size_t i = 0; i < size; ++i) {
    const uint64_t head = HeadOfKey(records[i]->key(), leaf->common_);
    std::memcpy(to + heads_at + i * sizeof(head), &head, sizeof(head));
    records[i]->Pack(to + places[i] - KeyRecord::kChecksumBytes,
                     ChecksumSeed(file_id, offset + places[i]));
  }
  std::memcpy(to + places_at, places, size * sizeof(uint32_t));
  leaf->checksum_ = leaf->Checksum(ChecksumSeed(file_id, offset), size);
}

}  // namespace strata::engine
