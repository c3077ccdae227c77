#include "engine/index/packed_leaf.h"

#include <algorithm>
#include <cstring>
#include <limits>

namespace strata {

size_t PackedLeaf::LowerBound(std::string_view key, bool* equal) const {
  *equal = false;
  const size_t n = std::min<size_t>(common_, key.size());
  const int order = key.substr(0, n).compare(record(0)->key().substr(0, n));
  if (order != 0) return order < 0 ? 0 : size_;
  if (key.size() < common_) return 0;
  return LowerBoundByHead(
      heads(), size_, HeadOfKey(key, common_), key,
      [this](size_t i) { return record(i)->key(); }, equal);
}

void PackedLeaf::WarmHeads() const {
  PrefetchLines(this, kMaxRecords * (sizeof(*heads()) + sizeof(*places())));
}

size_t PackedLeaf::Find(std::string_view key) const {
  WarmHeads();
  if (key.size() < common_) return kNowhere;
  bool equal = false;
  const size_t slot = LowerBoundByHead(
      heads(), size_, HeadOfKey(key, common_), key,
      [this](size_t i) { return record(i)->key(); }, &equal);
  return equal ? slot : kNowhere;
}

void PackedLeaf::Write(const KeyRecord* const* records, size_t size,
                       std::string* out) {
  PackedLeaf leaf;
  leaf.size_ = static_cast<uint32_t>(size);
  leaf.common_ = static_cast<uint32_t>(
      size == 1 ? records[0]->key().size()
                : CommonOfKeys(records[0]->key(), records[size - 1]->key()));
  const size_t heads_at = sizeof(PackedLeaf);
  const size_t places_at = heads_at + size * sizeof(uint64_t);
  size_t end = (places_at + size * sizeof(uint32_t) + 7) & ~size_t{7};
  uint32_t places[kMaxRecords];
  for (size_t i = 0; i < size; ++i) {
    // 64 of the longest keys that a request may have are far below this limit.
    CHECK_LE(end, std::numeric_limits<uint32_t>::max());
    places[i] = static_cast<uint32_t>(end);
    end += (records[i]->PackedBytes() + 7) & ~size_t{7};
  }
  leaf.bytes_ = end;
  const size_t begin = out->size();
  CHECK_EQ(begin % 8, 0u);
  out->resize(begin + end);
  char* const to = out->data() + begin;
  std::memcpy(to, static_cast<const void*>(&leaf), sizeof(leaf));
  for (size_t i = 0; i < size; ++i) {
    const uint64_t head = HeadOfKey(records[i]->key(), leaf.common_);
    std::memcpy(to + heads_at + i * sizeof(head), &head, sizeof(head));
    records[i]->Pack(to + places[i]);
  }
  std::memcpy(to + places_at, places, size * sizeof(uint32_t));
}

}  // namespace strata
