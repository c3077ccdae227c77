#include "extras/imports/record_lines.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/base64.h"
#include "base/cli/point_in_time.h"
#include "base/cli/strings.h"
#include "base/format.h"
#include "base/json/json.h"
#include "base/strings.h"
#include "base/text.h"
#include "engine/stamp.h"

namespace strata::utl {

namespace {

using Json = nlohmann::ordered_json;

using RowField = text::DataRow::Field;

bool IsBinary(std::string_view encoding) {
  return encoding == "base64" || encoding == "hex";
}

}  // namespace

void AppendBytesMember(std::string_view name, std::string_view bytes,
                       std::string* line) {
  line->append(line->empty() ? "{\"" : ",\"").append(name);
  if (!IsPlainText(bytes)) {
    line->append(kBase64Suffix)
        .append("\":\"")
        .append(EncodeBase64(bytes))
        .append("\"");
    return;
  }
  // Plain text has only these five escapes. dump() takes several times as long.
  const size_t begin = line->append("\":\"").size();
  line->resize(begin + 2 * bytes.size());
  char* out = line->data() + begin;
  for (char c : bytes) {
    if (static_cast<unsigned char>(c) < ' ' || c == '"' || c == '\\') {
      *out++ = '\\';
      if (c == '\t') c = 't';
      if (c == '\n') c = 'n';
      if (c == '\r') c = 'r';
    }
    *out++ = c;
  }
  line->resize(out - line->data());
  *line += '"';
}

void AppendTimeMember(std::string_view name, Timestamp time,
                      std::string* line) {
  line->append(",\"")
      .append(name)
      .append("\":\"")
      .append(text::UtcTimeText(time))
      .append("\"");
}

std::string RecordLine(const PlainRecord& record) {
  std::string line;
  AppendBytesMember("key", record.key, &line);
  AppendBytesMember("value", record.value, &line);
  if (record.deadline) AppendTimeMember("deadline", *record.deadline, &line);
  return line += '}';
}

Status RowTooLargeError() {
  return ResourceExhaustedError(
      "there is not enough memory for this record; check for a quote that is "
      "not closed, or allow more memory");
}

// Escapes make a line of db export at most twice as long as its record.
RecordReader::RecordReader(std::istream* in, const RecordLayout& given)
    : given_(given),
      file_(in, {.max_row_bytes = 2 * given.max_record_bytes + (1 << 20),
                 .strict = true,
                 .columns = text::ParseList(given.columns),
                 .escaped = given.key_encoding == "escaped" ||
                            given.value_encoding == "escaped"}) {}

bool RecordReader::Has(const std::string& name) const {
  return row_.Find(name) != nullptr ||
         row_.Find(name + kBase64Suffix) != nullptr;
}

StatusOr<bool> RecordReader::Next() {
  ASSIGN_OR_RETURN(const bool found, file_.Next(&row_));
  if (quoted_tabs_line_ == 0 && file_.has_tabs() &&
      std::ranges::any_of(row_.fields, &RowField::quoted))
    quoted_tabs_line_ = file_.line();
  if (std::exchange(has_rows_, true) || found || file_.header().empty())
    return found;
  // It may be the only record of a file without a header.
  for (const std::string& name : file_.header()) row_.fields.push_back({name});
  RETURN_IF_ERROR(ChooseKey());
  if (!given_.value.empty() && !Has(given_.value))
    return row_.Require(given_.value, "--value-field").status();
  return false;
}

Status RecordReader::ChooseKey() {
  if (layout_.key.empty())
    layout_.key = !Has("key") && Has("id") ? "id" : "key";
  if (given_.key.empty() && layout_.key == "id" && Has("key"))
    return InvalidArgumentError(
        "this record has a field \"key\", but the first had only \"id\"; "
        "choose one with --key-field");
  if (Has(layout_.key)) return Status::Ok();
  if (file_.is_json() &&
      (Has("Items") || (Has("Item") && row_.fields.size() == 1))) {
    return InvalidArgumentError(
        Format("there is no field {}; pass --key-field, or take DynamoDB's "
               "records with `jq -c '.Item // .Items[]'`",
               QuotedShort(layout_.key)));
  }
  if (Has("kvs")) {
    return InvalidArgumentError(
        "this is a response of etcd; take its records with `jq -c '.kvs[]'`, "
        "and pass --key-encoding base64 --value-encoding base64 --value-field "
        "value --null empty");
  }
  return InvalidArgumentError(
      row_.Require(layout_.key, "--key-field").status().message() +
      (file_.is_json() ? ""
                       : ", remove any lines above the header, or pass "
                         "--columns if there is none"));
}

StatusOr<std::string> RecordReader::Key() {
  if (!given_.whole && (given_.value.empty() || given_.value == "value") &&
      row_.Find("change") != nullptr && Has("key") && !Has("value") &&
      (Has("revision") || Has("from"))) {
    return InvalidArgumentError(
        "this is the output of `history` or `diff`; move a history with `db "
        "export --history` and `db import --history`, or pass --whole to store "
        "these lines");
  }
  RETURN_IF_ERROR(ChooseKey());
  ASSIGN_OR_RETURN(std::string key,
                   keys_.Decode(file_, row_, layout_.key, /*any_json=*/false));
  if (key.empty()) empty_key_line_ = file_.line();
  if (!key.insert(0, given_.key_prefix).empty()) return key;
  return InvalidArgumentError(
      "the key is empty; remove the record, or pass a --key-prefix");
}

StatusOr<std::optional<std::string>> RecordReader::WholeRow() const {
  const std::string& encoding = given_.value_encoding;
  if (IsBinary(encoding) || (file_.is_json() && encoding == "escaped"))
    return InvalidArgumentError(Format(
        "--value-encoding {} is for one field; name it with --value-field",
        encoding));
  if (file_.is_json()) return std::optional(row_.text);
  Json object;
  for (const RowField& field : row_.fields) {
    ASSIGN_OR_RETURN(const auto text, values_.DecodeMember(file_, field.text));
    object[field.name] = text ? Json(*text) : Json();
  }
  return std::optional(DumpJson(object));
}

// In CSV, databases write "" for an empty string and nothing for null. Most
// other programs do not, so that takes --null.
bool RecordReader::IsNull(const RowField& field) const {
  if (file_.is_json()) return field.kind == RowField::Kind::kNull;
  if (field.quoted) return false;
  return field.text == "\\N" ||
         (file_.has_tabs() ? field.text == "NULL"
                           : field.text.empty() && !given_.null.empty());
}

StatusOr<std::optional<std::string>> RecordReader::Value() {
  using Result = std::optional<std::string>;
  if (!layout_.whole && layout_.value.empty()) {
    layout_.whole = !Has("value") && given_.null.empty() &&
                    !IsBinary(given_.value_encoding);
    if (!layout_.whole) layout_.value = "value";
  }
  if (layout_.whole) {
    if (!given_.whole && Has("value"))
      return InvalidArgumentError(
          "this record has a field \"value\", but the first had none; pass "
          "--null empty or --null skip for those without, or --whole to store "
          "all fields");
    return WholeRow();
  }
  const RowField* const field = row_.Find(layout_.value);
  if (!Has(layout_.value) &&
      (!file_.is_json() || (!given_.value.empty() && given_.null.empty())))
    return row_.Require(layout_.value, "--value-field").status();
  const bool is_null =
      field == nullptr
          ? !Has(layout_.value)
          : IsNull(*field) && IsUnset(row_.Find(layout_.value + kBase64Suffix));
  if (!is_null) {
    ASSIGN_OR_RETURN(
        std::string value,
        values_.Decode(file_, row_, layout_.value, /*any_json=*/true));
    return Result(std::move(value));
  }
  if (given_.null.empty()) {
    return InvalidArgumentError(
        Format("the field {}{}; pass --null with empty, skip or text",
               QuotedShort(layout_.value),
               field == nullptr ? " is missing" : " is null"));
  }
  if (given_.null == "skip") {
    ++skipped_;
    return Result();
  }
  return Result(given_.null == "text" && field != nullptr ? field->text : "");
}

const RowField* RecordReader::FindUnused(
    std::initializer_list<std::string_view> used) const {
  for (const RowField& field : row_.fields) {
    const auto is = [&](std::string_view name) {
      return name.size() == field.name.size()
                 ? &field == row_.Find(name)
                 : field.name.size() + 1 ==
                           name.size() + sizeof kBase64Suffix &&
                       &field == row_.Find(std::string(name) + kBase64Suffix);
    };
    if (!is(layout_.key) && !is(layout_.value) &&
        std::ranges::none_of(used, is))
      return &field;
  }
  return nullptr;
}

StatusOr<std::optional<PlainRecord>> RecordReader::Record() {
  if (row_.Find(kHistoryMark) != nullptr)
    return InvalidArgumentError("this is an export of history; pass --history");
  PlainRecord record;
  ASSIGN_OR_RETURN(record.key, Key());
  ASSIGN_OR_RETURN(std::optional<std::string> value, Value());
  // Other data may have a field of that name, and must not expire by it.
  const bool is_export =
      Lower(layout_.key) == "key" && Lower(layout_.value) == "value";
  if (!layout_.whole && given_.value.empty()) {
    if (const RowField* const unused =
            FindUnused({is_export ? "deadline" : "value"})) {
      return InvalidArgumentError(
          Format("the field {} would be lost; pass --whole to store all "
                 "fields, or --value-field value to store only that one",
                 QuotedShort(unused->name)));
    }
  }
  if (!value) return std::optional<PlainRecord>();
  record.value = *std::move(value);
  if (const RowField* const deadline = row_.Find("deadline");
      is_export && !IsUnset(deadline)) {
    const std::optional<int64_t> nanos = ParseTimestamp(deadline->text);
    if (!nanos) {
      return InvalidArgumentError(
          Format("the deadline {} is not a time with an offset, such as "
                 "2030-03-01T10:00:00Z",
                 QuotedShort(deadline->text)));
    }
    record.deadline = engine::TimestampOf(*nanos);
  }
  return std::optional(std::move(record));
}

std::string RecordReader::Warnings() const {
  std::string lines = keys_.Warning() + values_.Warning();
  if (quoted_tabs_line_ > 0 && given_.value_encoding != "text") {
    lines += Format(
        "Warning: the quotes in line {} were read as in CSV; for a file of "
        "PostgreSQL or MySQL, pass --value-encoding escaped\n",
        quoted_tabs_line_);
  }
  if (const std::string& fit = file_.fitting_separators(); fit.size() > 1) {
    lines += Format(
        "Warning: the columns were split at {}, but {} fits too; to choose, "
        "give the file a header instead of --columns\n",
        QuotedShort(fit.substr(0, 1)), QuotedShort(fit.substr(1, 1)));
  }
  if (empty_key_line_ == 0 || given_.key_prefix.empty()) return lines;
  return Format(
      "{}Warning: the key in line {} is empty, so its record has the prefix "
      "itself as its key\n",
      lines, empty_key_line_);
}

}  // namespace strata::utl
