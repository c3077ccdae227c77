#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace strata::wire {

// The protobuf wire format, for the few messages that live on disk (KeyValue,
// log entry, log record, snapshot): the engine, the log and raft need no
// protobuf library for them. https://protobuf.dev/programming-guides/encoding
//
// gogo-proto, which etcd uses, writes proto2 fields that are `nullable=false`
// even when they are zero. So the writers below always write, except those
// named NonZero and NonEmpty, which omit a default value as proto3 does.

enum class Type : uint8_t {
  kVarint = 0,
  kFixed64 = 1,
  kBytes = 2,
  kFixed32 = 5
};

inline constexpr uint64_t kMaxFieldNumber = (1 << 29) - 1;

void AppendTag(std::string* out, uint32_t field, Type type);
void AppendUint(std::string* out, uint32_t field, uint64_t value);
// A negative int64 or int32 takes ten bytes, as in protobuf.
void AppendInt(std::string* out, uint32_t field, int64_t value);
void AppendBytes(std::string* out, uint32_t field, std::string_view value);
// Begins a field of `bytes`, which the caller appends next.
void AppendLength(std::string* out, uint32_t field, uint64_t bytes);
inline void AppendNonZero(std::string* out, uint32_t field, int64_t value) {
  if (value != 0) AppendInt(out, field, value);
}
inline void AppendNonEmpty(std::string* out, uint32_t field,
                           std::string_view value) {
  if (!value.empty()) AppendBytes(out, field, value);
}

// The same for a caller that has made space. Each returns the end of what it
// stored. A tag with a number or a length takes at most kMaxHeadBytes.
inline constexpr size_t kMaxHeadBytes = 15;
inline char* StoreVarint(char* out, uint64_t value) {
  for (; value >= 0x80; value >>= 7) *out++ = static_cast<char>(value | 0x80);
  *out++ = static_cast<char>(value);
  return out;
}
inline char* StoreUint(char* out, uint32_t field, uint64_t value) {
  return StoreVarint(StoreVarint(out, uint64_t{field} << 3), value);
}
// Begins a field of `bytes`, which the caller stores next.
inline char* StoreLength(char* out, uint32_t field, uint64_t bytes) {
  const uint64_t tag =
      uint64_t{field} << 3 | static_cast<uint64_t>(Type::kBytes);
  return StoreVarint(StoreVarint(out, tag), bytes);
}
inline char* StoreBytes(char* out, uint32_t field, std::string_view value) {
  out = StoreLength(out, field, value.size());
  return out + value.copy(out, value.size());
}
inline char* StoreNonZero(char* out, uint32_t field, uint64_t value) {
  return value == 0 ? out : StoreUint(out, field, value);
}
inline char* StoreNonEmpty(char* out, uint32_t field, std::string_view value) {
  return value.empty() ? out : StoreBytes(out, field, value);
}

// The encoded sizes of fields below 16, whose tag takes one byte.
constexpr size_t BytesSize(size_t size) { return 1 + VarintSize(size) + size; }
constexpr size_t NonZeroSize(uint64_t value) {
  return value == 0 ? 0 : 1 + VarintSize(value);
}
constexpr size_t NonEmptySize(std::string_view value) {
  return value.empty() ? 0 : BytesSize(value.size());
}

struct Field {
  uint32_t number = 0;
  Type type = Type::kVarint;
  uint64_t varint = 0;          // kVarint, kFixed64, kFixed32
  std::string_view bytes = {};  // kBytes
};

// Walks the fields of one message, in the order they are written:
//   Reader reader(bytes);
//   while (reader.Next(&field)) { ... }
//   if (!reader.ok()) ...malformed message...
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}
  // Inline, so that a decoder keeps the reader and the field in registers.
  // Decoding dominates startup and watches of the history.
  [[gnu::always_inline]] bool Next(Field* field) {
    if (!ok_ || rest_.empty()) return false;
    ok_ = ConsumeField(field);
    return ok_;
  }
  bool ok() const { return ok_; }

 private:
  [[gnu::always_inline]] bool ConsumeField(Field* field) {
    uint64_t tag = 0;
    if (!ConsumeVarint64(&rest_, &tag)) return false;
    if (tag >> 3 == 0 || tag >> 3 > kMaxFieldNumber) return false;
    *field = Field{.number = static_cast<uint32_t>(tag >> 3),
                   .type = static_cast<Type>(tag & 7)};
    uint64_t size = 0;
    switch (field->type) {
      case Type::kVarint:
        return ConsumeVarint64(&rest_, &field->varint);
      case Type::kFixed64:
        return ConsumeFixed(8, &field->varint);
      case Type::kFixed32:
        return ConsumeFixed(4, &field->varint);
      case Type::kBytes:
        return ConsumeVarint64(&rest_, &size) && Consume(size, &field->bytes);
    }
    return false;  // a group, or an invalid type
  }
  bool ConsumeFixed(size_t size, uint64_t* value) {
    std::string_view bytes;
    if (!Consume(size, &bytes)) return false;
    *value =
        size == 8 ? LoadLittle64(bytes.data()) : LoadLittle32(bytes.data());
    return true;
  }
  bool Consume(uint64_t size, std::string_view* bytes) {
    if (size > rest_.size()) return false;
    *bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace strata::wire
