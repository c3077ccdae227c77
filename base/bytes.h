#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace strata {

// Bytes are std::string_view when borrowed and std::string when owned. Numbers
// are stored little-endian in pages and frames, big-endian in keys, so that
// keys sort as the numbers do.

inline uint16_t LoadLittle16(const char* p) {
  uint16_t v;
  std::memcpy(&v, p, sizeof v);
  return v;
}
inline uint32_t LoadLittle32(const char* p) {
  uint32_t v;
  std::memcpy(&v, p, sizeof v);
  return v;
}
inline uint64_t LoadLittle64(const char* p) {
  uint64_t v;
  std::memcpy(&v, p, sizeof v);
  return v;
}
inline uint64_t LoadBig64(const char* p) {
  return std::byteswap(LoadLittle64(p));
}
inline uint32_t LoadBig32(const char* p) {
  return std::byteswap(LoadLittle32(p));
}
inline void StoreLittle16(char* p, uint16_t v) { std::memcpy(p, &v, sizeof v); }
inline void StoreLittle32(char* p, uint32_t v) { std::memcpy(p, &v, sizeof v); }
inline void StoreLittle64(char* p, uint64_t v) { std::memcpy(p, &v, sizeof v); }
inline void StoreBig64(char* p, uint64_t v) {
  StoreLittle64(p, std::byteswap(v));
}
inline void StoreBig32(char* p, uint32_t v) {
  StoreLittle32(p, std::byteswap(v));
}

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__,
              "the loads above are for little-endian machines");

void AppendLittle64(std::string* out, uint64_t v);
void AppendBig64(std::string* out, uint64_t v);
// Protobuf's varint.
void AppendVarint64(std::string* out, uint64_t v);
constexpr size_t VarintSize(uint64_t v) {
  return (static_cast<size_t>(std::bit_width(v | 1)) + 6) / 7;
}
// Removes a varint from the front of `in`; false if there is none or it is
// longer than 10 bytes.
inline bool ConsumeVarint64(std::string_view* in, uint64_t* value) {
  if (!in->empty() &&
      static_cast<uint8_t>(in->front()) < 0x80) {  // as tags are
    *value = static_cast<uint8_t>(in->front());
    in->remove_prefix(1);
    return true;
  }
  uint64_t result = 0;
  const size_t limit = in->size() < 10 ? in->size() : 10;
  for (size_t i = 0; i < limit; ++i) {
    const auto byte = static_cast<uint8_t>((*in)[i]);
    // Only one bit of the tenth byte is used; like protobuf, drop the rest.
    result |= static_cast<uint64_t>(byte & 0x7f) << (7 * i);
    if (byte < 0x80) {
      in->remove_prefix(i + 1);
      *value = result;
      return true;
    }
  }
  return false;
}

constexpr size_t RoundUpTo8(size_t bytes) { return (bytes + 7) & ~size_t{7}; }

inline bool AllZero(std::string_view bytes) {
  return bytes.empty() ||
         (bytes[0] == '\0' &&
          std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

// Convert "key" to "6b6579", and back; false for invalid hexadecimal.
std::string ToHex(std::string_view bytes);
bool FromHex(std::string_view hex, std::string* bytes);
// Lower-case hexadecimal without leading zeros, as etcd prints ids.
std::string HexId(uint64_t id);

// Escapes bytes for messages: printable ASCII except '\' stays, the rest
// becomes \xNN; at most `limit` characters, then "...".
std::string Printable(std::string_view bytes, size_t limit = 64);

}  // namespace strata
