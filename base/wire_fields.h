#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "base/wire.h"

// Encodes, decodes and describes a protobuf message from one list of its
// fields. The list is an overload of Fields in this namespace:
//
//   void Fields(auto& io, KeepRule& m) {
//     io(1, "prefix", m.prefix, kKey);
//     io(2, "age_nanos", m.age, kAudited);
//   }
//
// Fields are encoded in the order of the list, and those with a default value
// are omitted. A member may be a number, a bool, a Duration, a string, another
// message, an adapter with Get and Set such as Enum, or an optional or a vector
// of those. A map from strings is a repeated message, for which Fields takes a
// std::pair.
//
// The decoder skips unknown fields. If a singular field occurs twice, the last
// one replaces the first. A std::string_view borrows from the encoded bytes.
namespace strata::wire {

using Flags = uint8_t;
// Each string field has one of these three flags, which say whether it holds a
// key. The gRPC proxy adds its namespace prefix to keys and range ends, and the
// audit log records them.
inline constexpr Flags kKey = 1 << 0;  // a key, or a prefix of keys
inline constexpr Flags kRangeEnd = 1 << 1;
inline constexpr Flags kNoKey = 1 << 2;
// The audit log records a field with this flag, even if it is not a key. Never
// set it for a value or a secret.
inline constexpr Flags kAudited = 1 << 3;
// The number is an ID, which people read in hexadecimal.
inline constexpr Flags kId = 1 << 4;
// The field is encoded even if it has its default value.
inline constexpr Flags kAlways = 1 << 5;

struct FieldInfo;
using Schema = std::span<const FieldInfo>;

struct FieldInfo {
  enum class Kind { kNumber, kBool, kString, kMessage };

  uint32_t number = 0;
  std::string_view name = {};  // as in the .proto file
  Kind kind = Kind::kNumber;
  Flags flags = 0;
  bool repeated = false;
  Schema (*message)() = nullptr;  // for kMessage
};

// The fields of a message. Thread-safe; the result is never freed.
template <typename Message>
Schema SchemaOf();

// Adapts an enum whose values end at `last`. A value that a later release has
// added is decoded as `unknown`.
template <typename E>
struct Enum {
  uint64_t Get() const { return static_cast<uint64_t>(*value); }
  void Set(uint64_t number) const {
    *value = number <= static_cast<uint64_t>(last) ? static_cast<E>(number)
                                                   : unknown;
  }

  E* value;
  E last;
  E unknown;
};
template <typename E>
Enum(E*, E, E) -> Enum<E>;

// Adapts a vector of strings so that the decoder keeps only the first `count`.
// That bounds the memory for a message, because an empty string takes far more
// memory than its encoding.
template <typename Vector>
struct AtMost {
  Vector* items;
  size_t count;
};
template <typename Vector>
AtMost(Vector*, size_t) -> AtMost<Vector>;

// Adapts a string, or a vector of strings, that holds a Message which other
// code encodes and decodes.
template <typename Message, typename Bytes>
struct Encoded {
  Message type;
  Bytes* bytes;
};
template <typename Message, typename Bytes>
Encoded(Message, Bytes*) -> Encoded<Message, Bytes>;

namespace internal {

template <typename T>
concept IsString =
    std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view>;
template <typename T>
concept IsOptional = requires(T field) { field.has_value(); };
template <typename T>
concept IsVector = requires(T field) { field.emplace_back(); };
template <typename T>
concept IsMap = requires { typename T::mapped_type; };
template <typename T>
concept IsAdapter = requires(T field) { field.Get(); };
template <typename T>
concept IsTagged =
    requires { typename T::rep; } && !std::is_same_v<T, Duration>;
template <typename T>
concept IsNumber = std::is_arithmetic_v<T> || std::is_same_v<T, Duration> ||
                   IsTagged<T> || IsAdapter<T>;
template <typename Map>
using EntryOf = std::pair<std::string, typename Map::mapped_type>;

template <typename T>
uint64_t GetNumber(const T& field) {
  if constexpr (IsAdapter<T>) {
    return field.Get();
  } else if constexpr (IsTagged<T>) {
    return static_cast<uint64_t>(field.value());
  } else if constexpr (std::is_same_v<T, Duration>) {
    return static_cast<uint64_t>(field.count());
  } else if constexpr (std::is_same_v<T, double>) {
    return std::bit_cast<uint64_t>(field);
  } else {
    return static_cast<uint64_t>(field);
  }
}

template <typename T>
void SetNumber(uint64_t number, T* field) {
  if constexpr (IsAdapter<T>) {
    field->Set(number);
  } else if constexpr (requires { typename T::rep; }) {
    *field = T(static_cast<typename T::rep>(number));
  } else if constexpr (std::is_same_v<T, double>) {
    *field = std::bit_cast<double>(number);
  } else {
    *field = static_cast<T>(number);
  }
}

}  // namespace internal

// Encodes a message, as the argument `io` of the message's overload of Fields.
// It does not modify the message.
class FieldEncoder {
 public:
  // With a null `out`, it only counts the bytes.
  explicit FieldEncoder(std::string* out) : out_(out) {}

  // Encodes `message`, and returns the number of bytes that this object has
  // encoded so far.
  template <typename Message>
  size_t Add(const Message& message) {
    Fields(*this, const_cast<Message&>(message));
    return size_;
  }
  void operator()(uint32_t number, std::string_view /*name*/, const auto& field,
                  Flags flags = 0) {
    Put(number, field, (flags & kAlways) != 0);
  }

 private:
  template <typename T>
  void Put(uint32_t number, const T& field, bool always) {
    if constexpr (internal::IsNumber<T>) {
      const uint64_t value = internal::GetNumber(field);
      if (!always && value == 0) return;
      std::is_same_v<T, double> ? PutFixed(number, value)
                                : PutHead(number, Type::kVarint, value);
    } else if constexpr (internal::IsString<T>) {
      if (!always && field.empty()) return;
      PutHead(number, Type::kBytes, field.size());
      PutRaw(field);
    } else if constexpr (internal::IsOptional<T>) {
      if (field.has_value()) Put(number, *field, true);
    } else if constexpr (internal::IsVector<T>) {
      for (const auto& item : field) Put(number, item, true);
    } else if constexpr (internal::IsMap<T>) {
      for (const auto& item : field)
        Put(number, internal::EntryOf<T>(item), true);
    } else {
      const size_t size = FieldEncoder(nullptr).Add(field);
      if (!always && size == 0) return;
      PutHead(number, Type::kBytes, size);
      size_ += out_ == nullptr ? size : FieldEncoder(out_).Add(field);
    }
  }
  template <typename Vector>
  void Put(uint32_t number, const AtMost<Vector>& field, bool always) {
    Put(number, *field.items, always);
  }
  template <typename Message, typename Bytes>
  void Put(uint32_t number, const Encoded<Message, Bytes>& field, bool always) {
    Put(number, *field.bytes, always);
  }

  void PutHead(uint32_t number, Type type, uint64_t value) {
    char head[kMaxHeadBytes];
    const char* const end = type == Type::kBytes
                                ? StoreLength(head, number, value)
                                : StoreUint(head, number, value);
    PutRaw({head, static_cast<size_t>(end - head)});
  }
  void PutFixed(uint32_t number, uint64_t value) {
    std::string bytes;
    AppendTag(&bytes, number, Type::kFixed64);
    AppendLittle64(&bytes, value);
    PutRaw(bytes);
  }
  void PutRaw(std::string_view bytes) {
    size_ += bytes.size();
    if (out_ != nullptr) out_->append(bytes);
  }

  std::string* const out_;
  size_t size_ = 0;
};

// Decodes a message. For each encoded field, it calls the message's overload of
// Fields with itself as `io`, and stores the field in the member that has its
// number.
class FieldDecoder {
 public:
  // Returns false if `bytes` are malformed.
  template <typename Message>
  static bool Decode(std::string_view bytes, Message* message) {
    Reader reader(bytes);
    FieldDecoder io;
    while (io.ok_ && reader.Next(&io.field_)) Fields(io, *message);
    return io.ok_ && reader.ok();
  }
  void operator()(uint32_t number, std::string_view /*name*/, auto&& field,
                  Flags /*flags*/ = 0) {
    if (number == field_.number) Take(&field);
  }

 private:
  template <typename T>
  void Take(T* field) {
    if constexpr (internal::IsNumber<T>) {
      internal::SetNumber(field_.varint, field);
    } else if constexpr (internal::IsString<T>) {
      *field = field_.bytes;
    } else if constexpr (internal::IsOptional<T>) {
      Take(&field->emplace());
    } else if constexpr (internal::IsVector<T>) {
      Take(&field->emplace_back());
    } else if constexpr (internal::IsMap<T>) {
      internal::EntryOf<T> entry;
      Take(&entry);
      (*field)[entry.first] = entry.second;
    } else {
      *field = T();
      ok_ = Decode(field_.bytes, field);
    }
  }
  template <typename Vector>
  void Take(AtMost<Vector>* field) {
    if (field->items->size() < field->count) Take(field->items);
  }
  template <typename Message, typename Bytes>
  void Take(Encoded<Message, Bytes>* field) {
    Take(field->bytes);
  }

  Field field_;
  bool ok_ = true;
};

// Collects the descriptions of a message's fields for SchemaOf, as the argument
// `io` of the message's overload of Fields.
struct FieldLister {
  template <typename T>
  void operator()(uint32_t number, std::string_view name, const T& field,
                  Flags flags = 0) {
    fields.push_back({.number = number, .name = name, .flags = flags});
    Describe(field, &fields.back());
  }

  template <typename T>
  static void Describe(const T& /*field*/, FieldInfo* info) {
    using enum FieldInfo::Kind;
    if constexpr (internal::IsNumber<T>) {
      info->kind = std::is_same_v<T, bool> ? kBool : kNumber;
    } else if constexpr (internal::IsString<T>) {
      info->kind = kString;
    } else if constexpr (internal::IsMap<T>) {
      Describe(std::vector<internal::EntryOf<T>>(), info);
    } else if constexpr (internal::IsOptional<T> || internal::IsVector<T>) {
      info->repeated = internal::IsVector<T>;
      Describe(typename T::value_type(), info);
    } else {
      info->kind = kMessage;
      info->message = SchemaOf<T>;
    }
  }
  template <typename Vector>
  static void Describe(const AtMost<Vector>& field, FieldInfo* info) {
    Describe(*field.items, info);
  }
  template <typename Message, typename Bytes>
  static void Describe(const Encoded<Message, Bytes>& field, FieldInfo* info) {
    Describe(field.type, info);
    info->repeated = internal::IsVector<Bytes>;
  }

  std::vector<FieldInfo> fields;
};

template <typename Message>
Schema SchemaOf() {
  static const auto* const kFields = [] {
    FieldLister io;
    Message message;
    Fields(io, message);
    return new std::vector<FieldInfo>(std::move(io.fields));
  }();
  return *kFields;
}

template <typename Message>
std::string Encode(const Message& message) {
  std::string bytes;
  bytes.reserve(FieldEncoder(nullptr).Add(message));
  FieldEncoder(&bytes).Add(message);
  return bytes;
}

// Returns false if `bytes` are malformed. `message` then has the fields that
// precede the error.
template <typename Message>
[[nodiscard]] bool Decode(std::string_view bytes, Message* message) {
  return FieldDecoder::Decode(bytes, message);
}

}  // namespace strata::wire
