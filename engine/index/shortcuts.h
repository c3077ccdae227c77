#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <optional>

#include "engine/index/key_record.h"

// A hash table in an index file, from a key to its row in the key table. With
// it a get reads one cache line of the file instead of five. It has no keys,
// and leaves out the entries that do not fit. So a result is a guess, which the
// row's own key confirms, and no result proves nothing. See format.md.
namespace strata::engine {

struct alignas(64) ShortcutLine {
  static constexpr size_t kEntries = 6;
  // With this many keys for each line, a tenth of them find theirs full.
  static constexpr uint64_t kKeys = 5;

  // A change in 40 bits: two for the number of bytes of its sub, the sub, and
  // its revision's distance from `first`. Nothing if they do not fit.
  static std::optional<uint64_t> Pack(ChangeId id, Revision first) {
    const auto sub_bytes =
        static_cast<uint64_t>(std::bit_width(id.sub) + 7) / 8;
    const auto distance = static_cast<uint64_t>(id.main - first);
    if (sub_bytes > 3 || distance >> (38 - 8 * sub_bytes) != 0) return {};
    return (distance << 8 * sub_bytes | id.sub) << 2 | sub_bytes;
  }
  static ChangeId Unpack(uint64_t packed, Revision first) {
    const uint64_t sub_bits = 8 * (packed & 3);
    // The sum is unsigned, so that no stored number can overflow it.
    const uint64_t main =
        static_cast<uint64_t>(first.value()) + (packed >> 2 >> sub_bits);
    return {Revision(static_cast<int64_t>(main)),
            static_cast<uint32_t>(packed >> 2 & ((1U << sub_bits) - 1))};
  }

  // These take the high half of HashedKey::hash.
  static uint64_t NumberOf(uint32_t hash, uint64_t lines) {
    return hash * lines >> 32;
  }
  static uint8_t TagOf(uint32_t hash) { return hash % 255 + 1; }

  // The first entry with this tag, or kEntries. Without branches, which would
  // be mispredicted.
  size_t EntryOf(uint8_t tag) const {
    unsigned found = 1U << kEntries;
#pragma GCC unroll 6
    for (size_t i = 0; i < kEntries; ++i)
      found |= unsigned{tags[i] == tag} << i;
    return std::countr_zero(found);
  }
  void Add(uint32_t hash, uint64_t packed, uint32_t row_checksum) {
    const size_t i = EntryOf(0);
    if (i == kEntries) return;
    tags[i] = TagOf(hash);
    row_checksums[i] = row_checksum;
    low_bits[i] = static_cast<uint32_t>(packed);
    high_bits[i] = static_cast<uint8_t>(packed >> 32);
  }
  // Sets the id and the checksum of `put`.
  bool Find(uint32_t hash, Revision first, KeyState* put) const {
    const size_t i = EntryOf(TagOf(hash));
    if (i == kEntries) return false;
    put->id = Unpack(uint64_t{high_bits[i]} << 32 | low_bits[i], first);
    put->checksum = row_checksums[i];
    return true;
  }

  uint32_t checksum;
  std::array<uint32_t, kEntries> row_checksums;
  std::array<uint32_t, kEntries> low_bits;  // of the packed change
  std::array<uint8_t, kEntries> high_bits;
  std::array<uint8_t, kEntries> tags;  // 0: unused
};
static_assert(sizeof(ShortcutLine) == 64);

}  // namespace strata::engine
