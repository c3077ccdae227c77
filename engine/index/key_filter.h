#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"

// A blocked Bloom filter: all bits of a key are in one cache line. The hash and
// the choice of bits are part of the format of index files.
namespace strata::engine {

// A key and its hash, which is computed once for all layers.
struct HashedKey {
  HashedKey() = default;
  explicit HashedKey(std::string_view bytes)
      : key(bytes), hash(Mix(key.size())) {
    for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
      hash = Mix(hash ^ LoadLittle64(bytes.data()));
    }
    uint64_t tail = 0;
    for (const char byte : bytes) tail = tail << 8 | static_cast<uint8_t>(byte);
    hash = Mix(hash ^ tail);
  }

  static uint64_t Mix(uint64_t bits) {
    const auto product = static_cast<__uint128_t>(bits) * 0x9e3779b97f4a7c15;
    return static_cast<uint64_t>(product ^ product >> 64);
  }

  std::string_view key;
  uint64_t hash = 0;
};

struct alignas(64) FilterLine {
  // With this many keys in a line, about 0.5 % of the other keys pass.
  static constexpr uint64_t kKeys = 40;
  static constexpr int kProbes = 6;

  // The line of a hash. If `lines` is halved, so is the result.
  static uint64_t NumberOf(uint64_t hash, uint64_t lines) {
    return static_cast<uint64_t>(static_cast<__uint128_t>(hash) * lines >> 64);
  }
  static uint32_t BitOf(uint64_t hash, int probe) {
    return (HashedKey::Mix(hash) >> (10 * probe) & 1023) * 480 >> 10;
  }

  void Add(uint64_t hash) {
    for (int probe = 0; probe < kProbes; ++probe) {
      const uint32_t bit = BitOf(hash, probe);
      words[bit / 32] |= uint32_t{1} << bit % 32;
    }
  }
  bool MayHave(uint64_t hash) const {
    uint32_t all = 1;
#pragma GCC unroll 6
    for (int probe = 0; probe < kProbes; ++probe) {
      const uint32_t bit = BitOf(hash, probe);
      all &= words[bit / 32] >> bit % 32;
    }
    return all != 0;
  }

  uint32_t checksum;  // used in files only
  std::array<uint32_t, 15> words;
};
static_assert(sizeof(FilterLine) == 64);

}  // namespace strata::engine
