#include "cmd/utl/record_lines.h"

#include <algorithm>
#include <string_view>

#include "base/base64.h"
#include "base/strings.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cmd/text/point_in_time.h"
#include "cmd/utl/output.h"
#include "engine/stamp.h"

namespace strata::utl {
namespace {

using RowField = text::DataRow::Field;

constexpr char kBase64Suffix[] = "_base64";

void SetBytesField(const std::string& name, const std::string& bytes,
                   Json* object) {
  const auto is_control = [](unsigned char c) {
    return c < ' ' && c != '\t' && c != '\n' && c != '\r';
  };
  if (IsUtf8(bytes) && std::ranges::none_of(bytes, is_control)) {
    (*object)[name] = bytes;
  } else {
    (*object)[name + kBase64Suffix] = EncodeBase64(bytes);
  }
}

const RowField* FindInEitherForm(const text::DataRow& row,
                                 const std::string& name) {
  const RowField* const plain = row.Find(name);
  return plain != nullptr ? plain : row.Find(name + kBase64Suffix);
}

// Other data may have a field of that name, and must not expire by it.
const RowField* FindDeadline(const RecordLayout& layout,
                             const text::DataRow& row) {
  const bool is_export =
      Lower(layout.key) == "key" && Lower(layout.value) == "value";
  return is_export ? row.Find("deadline") : nullptr;
}

bool IsUnset(const RowField* field) {
  return field == nullptr || field->text.empty() ||
         field->kind == RowField::Kind::kNull;
}

// With `any_json`, an object or the like gives its JSON.
StatusOr<std::string> BytesOfField(const text::DataRow& row,
                                   const std::string& name,
                                   std::string_view flag, bool any_json) {
  const RowField* const plain = row.Find(name);
  const RowField* const encoded = row.Find(name + kBase64Suffix);
  if (encoded == nullptr || (plain != nullptr && IsUnset(encoded))) {
    if (plain != nullptr && any_json) return plain->text;
    return row.Scalar(name, flag);
  }
  if (!IsUnset(plain)) {
    return InvalidArgumentError("there are both " + QuotedShort(plain->name) +
                                " and " + QuotedShort(encoded->name) +
                                "; remove one");
  }
  StatusOr<std::string> bytes = DecodeAnyBase64(encoded->text);
  if (bytes.ok() && encoded->kind == RowField::Kind::kString) return bytes;
  return InvalidArgumentError("the field " + QuotedShort(encoded->name) +
                              " is not base64: " + QuotedShort(encoded->text));
}

Status CheckAllFieldsUsed(const RecordLayout& layout,
                          const text::DataRow& row) {
  for (const RowField& field : row.fields) {
    const auto is = [&](const std::string& name) {
      return &field == row.Find(name) ||
             &field == row.Find(name + kBase64Suffix);
    };
    if (is(layout.key) || is(layout.value) ||
        &field == FindDeadline(layout, row)) {
      continue;
    }
    return InvalidArgumentError(
        "the field " + QuotedShort(field.name) +
        " would be lost; pass --whole to store all fields, or --value-field "
        "value to store only that one");
  }
  return Status::Ok();
}

}  // namespace

std::string RecordLine(const PlainRecord& record) {
  Json object;
  SetBytesField("key", record.key, &object);
  SetBytesField("value", record.value, &object);
  if (record.deadline) object["deadline"] = text::UtcTimeText(*record.deadline);
  return Dump(object);
}

StatusOr<RecordLayout> ChooseLayout(RecordLayout given,
                                    const text::DataRow& first, bool is_json) {
  const auto has = [&](const std::string& name) {
    return FindInEitherForm(first, name) != nullptr;
  };
  if (given.key.empty()) given.key = !has("key") && has("id") ? "id" : "key";
  if (!has(given.key)) {
    return InvalidArgumentError(
        first.Require(given.key, "--key-field").status().message() +
        (is_json ? ""
                 : ", remove any lines above the header, or pass --columns if "
                   "there is none"));
  }
  if (!given.value.empty() && !has(given.value)) {
    return first.Require(given.value, "--value-field").status();
  }
  if (given.whole || !given.value.empty()) return given;
  given.whole = !has("value");
  if (given.whole) return given;
  given.value = "value";
  given.exhaustive = true;
  return given;
}

StatusOr<PlainRecord> RecordOfRow(const RecordLayout& layout,
                                  const text::DataRow& row, bool is_json) {
  PlainRecord record;
  ASSIGN_OR_RETURN(record.key, BytesOfField(row, layout.key, "--key-field",
                                            /*any_json=*/false));
  if (!layout.whole) {
    ASSIGN_OR_RETURN(
        record.value,
        BytesOfField(row, layout.value, "--value-field", /*any_json=*/true));
  } else if (is_json) {
    record.value = row.text;
  } else {
    Json object;
    for (const RowField& field : row.fields) object[field.name] = field.text;
    record.value = Dump(object);
  }
  if (layout.exhaustive) RETURN_IF_ERROR(CheckAllFieldsUsed(layout, row));
  const RowField* const deadline = FindDeadline(layout, row);
  if (IsUnset(deadline)) return record;
  const std::optional<int64_t> nanos = ParseTimestamp(deadline->text);
  if (!nanos) {
    return InvalidArgumentError(
        "the deadline " + QuotedShort(deadline->text) +
        " is not a time with an offset, such as 2030-03-01T10:00:00Z");
  }
  record.deadline = engine::TimestampOf(*nanos);
  return record;
}

}  // namespace strata::utl
