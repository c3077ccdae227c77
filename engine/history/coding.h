#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/format.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/key_value.h"

// The encoding of engine/history/format.md. A struct lists its fields once, for
// both directions, in an overload of Fields.
namespace strata::engine::keep {

void Fields(auto& io, ChangeId& id) { io(id.main, id.sub); }

class FieldWriter {
 public:
  explicit FieldWriter(std::string* out) : out_(out) {}
  void operator()(const auto&... fields) { (Put(fields), ...); }

  // Whether optional fields follow. An overload of Fields calls this before the
  // fields that an older release did not write. A writer always writes them.
  static bool more() { return true; }

 private:
  template <typename T>
  void Put(const T& field) {
    if constexpr (std::is_scalar_v<T>) {
      AppendVarint64(out_, static_cast<uint64_t>(field));
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      Put(field.size());
      out_->append(field);
    } else if constexpr (requires { field.value(); }) {
      Put(field.value());
    } else if constexpr (std::is_same_v<T, Duration>) {
      Put(field.count());
    } else if constexpr (requires { field.size(); }) {
      Put(field.size());
      for (const auto& item : field) Put(item);
    } else {
      Fields(*this, const_cast<T&>(field));
    }
  }

  std::string* const out_;
};

// Decodes fields. A string_view that it reads points into the input.
class FieldReader {
 public:
  explicit FieldReader(std::string_view in) : in_(in) {}
  void operator()(auto&... fields) { (Get(fields), ...); }

  bool ok() const { return ok_; }
  bool more() const { return ok_ && !in_.empty(); }

 private:
  uint64_t Number() {
    uint64_t number = 0;
    ok_ = ok_ && ConsumeVarint64(&in_, &number);
    return number;
  }
  template <typename T>
  void Get(T& field) {
    if constexpr (std::is_scalar_v<T>) {
      field = static_cast<T>(Number());
    } else if constexpr (std::is_convertible_v<T, std::string_view>) {
      const uint64_t size = Number();
      ok_ = ok_ && size <= in_.size();
      field = in_.substr(0, size);
      in_.remove_prefix(field.size());
    } else if constexpr (requires { field.value(); } ||
                         std::is_same_v<T, Duration>) {
      field = T(static_cast<int64_t>(Number()));
    } else if constexpr (requires { field.size(); }) {
      for (uint64_t n = Number(); n > 0 && ok_; --n) Get(field.emplace_back());
    } else {
      Fields(*this, field);
    }
  }

  std::string_view in_;
  bool ok_ = true;
};

// Stores a number as its difference from `base`, which the reader already has.
inline void Relative(FieldWriter& write, int64_t& number, int64_t base) {
  const uint64_t step =
      static_cast<uint64_t>(number) - static_cast<uint64_t>(base);
  write(step << 1 ^ (0 - (step >> 63)));
}
inline void Relative(FieldReader& read, int64_t& number, int64_t base) {
  uint64_t zigzag = 0;
  read(zigzag);
  number = static_cast<int64_t>(static_cast<uint64_t>(base) +
                                (zigzag >> 1 ^ (0 - (zigzag & 1))));
}

inline Status InvalidRow(std::string_view key) {
  return DataLossError(Format(
      "the table of kept history has an invalid row: {}", Printable(key)));
}

// A row has a checksum of its own, because the pages that etcd writes have
// none.
template <typename T>
std::string EncodeRow(const T& record) {
  std::string row(sizeof(uint32_t), '\0');
  FieldWriter write(&row);
  write(record);
  StoreLittle32(row.data(),
                crc32c::Value(std::string_view(row).substr(sizeof(uint32_t))));
  return row;
}

// Returns DataLoss for a damaged row. It ignores the fields that a later
// release has appended.
template <typename T>
StatusOr<T> DecodeRow(std::string_view key, std::string_view row) {
  if (row.size() < sizeof(uint32_t)) return InvalidRow(key);
  const std::string_view body = row.substr(sizeof(uint32_t));
  if (LoadLittle32(row.data()) != crc32c::Value(body)) return InvalidRow(key);
  T record;
  FieldReader read(body);
  read(record);
  if (!read.ok()) return InvalidRow(key);
  return record;
}

}  // namespace strata::engine::keep
