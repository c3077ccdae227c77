#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "extras/imports/row_reader.h"

namespace strata::utl {

// Turns the keys, or the values, of one file into bytes. Unless the user has
// named their encoding they are text, and it looks for signs that they are not.
// Used by one thread.
class FieldDecoder {
 public:
  // `role` is "key" or "value", as in their flags. `encoding` may be empty.
  FieldDecoder(const std::string& role, std::string encoding)
      : role_(role), encoding_(std::move(encoding)) {}

  // Reads the field `name`, or NAME_base64. With `any_json`, an object or the
  // like gives its JSON.
  StatusOr<std::string> Decode(const text::RowReader& file,
                               const text::DataRow& row,
                               const std::string& name, bool any_json);
  // A field of CSV that becomes a member of a JSON object. Nullopt is null.
  StatusOr<std::optional<std::string>> DecodeMember(
      const text::RowReader& file, const std::string& field) const;
  // Empty unless the fields so far look encoded.
  std::string Warning() const;

 private:
  Status CheckIsText(const text::RowReader& file, const text::DataRow& row,
                     std::string_view field);
  Status LooksEscaped(std::string_view field) const;
  std::string Advice(std::string_view encoding) const;

  const std::string role_;
  const std::string encoding_;
  const std::string flag_ = "--" + role_ + "-field";
  uint64_t seen_bytes_ = 0;
  bool all_base64_ = true;
  bool all_hex_ = true;
  bool all_sql_ = true;       // in single quotes
  bool any_escaped_ = false;  // has \x and two digits
};

inline constexpr char kBase64Suffix[] = "_base64";

inline bool IsUnset(const text::DataRow::Field* field) {
  return field == nullptr || field->text.empty() ||
         field->kind == text::DataRow::Field::Kind::kNull;
}
// UTF-8 without control characters other than tabs and line ends.
bool IsPlainText(std::string_view bytes);

}  // namespace strata::utl
