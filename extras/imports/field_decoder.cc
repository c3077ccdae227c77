#include "extras/imports/field_decoder.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <optional>

#include "base/base64.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "base/utf8.h"

namespace strata::utl {
namespace {

// Less text may look encoded by chance.
constexpr uint64_t kTellingBytes = 8;

// Without the mark of PostgreSQL, of MySQL and ldb, or of SQL.
std::string_view HexDigitsOf(std::string_view text) {
  if (text.starts_with("\\x") || text.starts_with("0x")) return text.substr(2);
  if (text.starts_with("\\\\x")) return text.substr(3);
  if (text.size() > 2 && (text.starts_with("X'") || text.starts_with("x'")) &&
      text.ends_with('\''))
    return text.substr(2, text.size() - 3);
  return text;
}

std::optional<std::string> FromHex(std::string_view text) {
  std::string bytes;
  for (text = HexDigitsOf(text); !text.empty(); text.remove_prefix(2)) {
    uint8_t byte = 0;
    if (text.size() < 2 ||
        std::from_chars(text.data(), text.data() + 2, byte, 16).ptr !=
            text.data() + 2)
      return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

// The escapes that PostgreSQL's COPY, mysql and redis-cli write.
std::optional<std::string> FromEscapes(std::string_view text) {
  constexpr std::string_view kNames = "abfnrtvZ0\\\"'\t\n";
  constexpr std::string_view kBytes("\a\b\f\n\r\t\v\x1a\0\\\"'\t\n", 14);
  std::string bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '\\') {
      bytes += text[at];
    } else if (const auto byte = FromHex(text.substr(at, 4));
               byte && byte->size() == 1) {
      bytes += *byte;
      at += 3;
    } else if (++at < text.size() &&
               kNames.find(text[at]) != std::string_view::npos) {
      bytes += kBytes[kNames.find(text[at])];
    } else {
      return std::nullopt;
    }
  }
  return bytes;
}

// Without the mark of MySQL's JSON, such as "base64:type15:".
std::string_view Base64DigitsOf(std::string_view text) {
  return text.starts_with("base64:type") ? text.substr(text.rfind(':') + 1)
                                         : text;
}

// A key as MongoDB and DynamoDB write it, such as {"$oid":"65f1"} or {"S":"a"}.
std::optional<std::string> FromTypedJson(const std::string& text) {
  const auto json = JsonFromText(text);
  if (!json.is_object() || json.size() != 1 || !json.begin()->is_string())
    return std::nullopt;
  const std::string type = json.begin().key();
  if (type != "S" && type != "N" && type != "$oid" &&
      !type.starts_with("$number"))
    return std::nullopt;
  return json.begin()->get<std::string>();
}

std::optional<std::string> FromEncoding(std::string_view encoding,
                                        const std::string& text) {
  if (encoding == "hex") return FromHex(text);
  if (encoding == "escaped") return FromEscapes(text);
  StatusOr<std::string> bytes =
      DecodeAnyBase64(std::string(Base64DigitsOf(text)));
  return bytes.ok() ? std::optional(*std::move(bytes)) : std::nullopt;
}

}  // namespace

bool IsPlainText(std::string_view bytes) {
  const auto is_control = [](unsigned char c) {
    return c < ' ' && c != '\t' && c != '\n' && c != '\r';
  };
  return std::ranges::none_of(bytes, is_control) && IsUtf8(bytes);
}

StatusOr<std::string> FieldDecoder::Decode(const text::RowReader& file,
                                           const text::DataRow& row,
                                           const std::string& name,
                                           bool any_json) {
  using Field = text::DataRow::Field;
  const Field* field = row.Find(name);
  const Field* const suffixed = row.Find(name + kBase64Suffix);
  std::string_view encoding = encoding_;
  if (suffixed != nullptr && (field == nullptr || !IsUnset(suffixed))) {
    if (!IsUnset(field))
      return InvalidArgumentError(Format("there are both {} and {}; remove one",
                                         QuotedShort(field->name),
                                         QuotedShort(suffixed->name)));
    field = suffixed;
    encoding = "base64";
  } else if (field == nullptr || !any_json) {
    if (field != nullptr && field->kind == Field::Kind::kOther &&
        encoding.empty()) {
      if (auto plain = FromTypedJson(field->text)) return *std::move(plain);
    }
    RETURN_IF_ERROR(row.Scalar(name, flag_).status());
  }
  if (encoding.empty()) RETURN_IF_ERROR(CheckIsText(file, row, field->text));
  if (encoding.empty() || encoding == "text") return field->text;
  std::optional<std::string> bytes = FromEncoding(encoding, field->text);
  if (bytes && (field->kind == Field::Kind::kString || encoding == "escaped"))
    return *std::move(bytes);
  return InvalidArgumentError(Format("the field {} is not {}: {}",
                                     QuotedShort(field->name), encoding,
                                     QuotedShort(field->text)));
}

// In JSON the content alone refuses nothing, because `db export` may have
// written it.
Status FieldDecoder::CheckIsText(const text::RowReader& file,
                                 const text::DataRow& row,
                                 std::string_view field) {
  if (field.empty()) return Status::Ok();
  const bool is_marked = HexDigitsOf(field) != field && FromHex(field);
  if (file.is_json()) {
    const bool of_etcd = row.Find("mod_revision") != nullptr;
    if ((of_etcd || (role_ == "value" && row.Find("flags") != nullptr &&
                     row.Find("key") != nullptr)) &&
        DecodeBase64(field).ok())
      return InvalidArgumentError(
          Format("{} writes such records with the {} in base64{}",
                 of_etcd ? "etcd" : "Consul", role_, Advice("base64")));
  } else if (is_marked && !field.starts_with("0x")) {
    return InvalidArgumentError(
        Format("{} looks like a database's form of bytes{}", QuotedShort(field),
               Advice("hex")));
  } else if (file.has_tabs() && field.contains('\\') && FromEscapes(field)) {
    return LooksEscaped(field);
  } else if (field.contains("\\x") && FromEscapes(field)) {
    any_escaped_ = true;
  }
  all_sql_ &= !file.is_json() && field.size() > 1 && field.starts_with('\'') &&
              field.ends_with('\'');
  seen_bytes_ += field.size();
  if (all_hex_ && !is_marked) {
    const auto bytes = FromHex(field);
    all_hex_ = bytes && IsPlainText(*bytes);
  }
  if (all_base64_) {
    const auto bytes = DecodeBase64(Base64DigitsOf(field));
    all_base64_ = bytes.ok() && (field.ends_with('=') || IsPlainText(*bytes));
  }
  return Status::Ok();
}

StatusOr<std::optional<std::string>> FieldDecoder::DecodeMember(
    const text::RowReader& file, const std::string& field) const {
  if (encoding_ == "text" || !field.contains('\\')) return std::optional(field);
  std::optional<std::string> plain = FromEscapes(field);
  if (encoding_.empty()) {
    if (file.has_tabs() && (plain || field == "\\N"))
      return LooksEscaped(field);
    return std::optional(field);
  }
  if (plain ? IsUtf8(*plain) : field == "\\N") return plain;
  return InvalidArgumentError(
      Format("{} is not escaped UTF-8", QuotedShort(field)));
}

Status FieldDecoder::LooksEscaped(std::string_view field) const {
  return InvalidArgumentError(
      Format("{} looks escaped, as by PostgreSQL or MySQL{}",
             QuotedShort(field), Advice("escaped")));
}

std::string FieldDecoder::Advice(std::string_view encoding) const {
  const std::string flag = Format("--{}-encoding ", role_);
  return Format("; pass {}{} to decode it, or {}text to store it as it is",
                flag, encoding, flag);
}

std::string FieldDecoder::Warning() const {
  if (any_escaped_)
    return Format("Warning: a {} looks escaped, as by Redis{}\n", role_,
                  Advice("escaped"));
  if (seen_bytes_ > 0 && all_sql_)
    return Format(
        "Warning: each {} is in single quotes, which were stored too; export "
        "CSV or JSON instead of SQL\n",
        role_);
  if (seen_bytes_ < kTellingBytes || !(all_hex_ || all_base64_)) return "";
  const char* const encoding = all_hex_ ? "hex" : "base64";
  return Format("Warning: each {} looks like {}, and was stored as it is{}\n",
                role_, encoding, Advice(encoding));
}

}  // namespace strata::utl
