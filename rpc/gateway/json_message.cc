#include "rpc/gateway/json_message.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "base/base64.h"
#include "base/format.h"
#include "base/json/writer.h"
#include "base/numbers.h"

namespace strata::rpc {
namespace {

using google::protobuf::EnumDescriptor;
using google::protobuf::EnumValueDescriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;
using Kind = JsonValue::Kind;

Status CannotUnmarshal(std::string_view what, std::string_view type) {
  return InvalidArgumentError(
      Format("json: cannot unmarshal {} into Go value of type {}", what, type));
}

// Returns "(line 1:8)" for `written`, a substring of rules.text.
std::string LineAndColumn(const JsonRules& rules, std::string_view written) {
  const std::string_view before =
      rules.text.substr(0, written.data() - rules.text.data());
  const auto line = std::ranges::count(before, '\n') + 1;
  const auto column = std::ranges::count_if(
      before.substr(before.rfind('\n') + 1),
      [](char c) { return (static_cast<uint8_t>(c) & 0xc0) != 0x80; });
  return Format("(line {}:{})", line, column + 1);
}

Status UnexpectedToken(const JsonRules& rules, const JsonValue& value) {
  return InvalidArgumentError(
      Format("proto: syntax error {}: unexpected token {}",
             LineAndColumn(rules, value.raw), value.raw));
}

// Converts "1e3" to "1000" and "1.0" to "1"; nullopt for a fraction or too many
// digits.
std::optional<std::string> WholeNumber(std::string_view written) {
  constexpr int kMaxExponent = 30;  // more digits than any number has
  const size_t e = std::min(written.find_first_of("eE"), written.size());
  std::string digits(written.substr(0, e));
  if (digits.find_first_of("123456789") == std::string::npos) return "0";
  int64_t exponent = 0;
  if (e < written.size()) {
    std::string_view text = written.substr(e + 1);
    if (text.starts_with('+')) text.remove_prefix(1);
    int32_t read = 0;
    const auto [end, error] =
        std::from_chars(text.data(), text.data() + text.size(), read);
    if (error != std::errc()) return std::nullopt;
    exponent = read;
  }
  const size_t point = std::min(digits.find('.'), digits.size());
  const auto decimals = static_cast<int>(digits.size() - point) - 1;
  if (point < digits.size()) {
    digits.erase(point, 1);
    exponent -= decimals;
  }
  if (exponent > kMaxExponent) return std::nullopt;
  // This stops at the first non-zero digit, at the latest.
  for (; exponent < 0; ++exponent) {
    if (!digits.ends_with('0')) return std::nullopt;
    digits.pop_back();
  }
  return digits + std::string(static_cast<size_t>(exponent), '0');
}

// Reads a number, quoted or not, as encoding/json does. Quoted text is parsed
// as JSON, where null is neither a number nor an error.
template <typename Number>
StatusOr<Number> ReadGoNumber(const JsonValue& value, std::string_view type) {
  const JsonValue* number = &value;
  StatusOr<JsonValue> inside = JsonValue();
  if (value.kind == Kind::kString) {
    // Go treats the end of the text as a space, which its error may name.
    inside =
        ParseJson(std::string(value.raw.substr(1, value.raw.size() - 2)) + " ");
    if (!inside.ok()) {
      return inside.status() == InvalidArgumentError("unexpected EOF")
                 ? InvalidArgumentError("unexpected end of JSON input")
                 : inside.status();
    }
    if (inside->kind == Kind::kNull) return Number{0};
    number = &*inside;
  }
  if (number->kind != Kind::kNumber) {
    return CannotUnmarshal(number->KindName(), type);
  }
  if (const auto read = ParseInteger<Number>(number->text)) return *read;
  return CannotUnmarshal(Format("number {}", number->text), type);
}

// Reads a number as protojson does, which accepts an integer in any notation.
template <typename Number>
std::optional<Number> ReadProtoNumber(const JsonValue& value) {
  std::string_view text = value.text;
  if (value.kind == Kind::kString) {
    const StatusOr<JsonValue> inside = ParseJson(text);
    if (!inside.ok() || inside->kind != Kind::kNumber || inside->text != text) {
      return std::nullopt;
    }
  } else if (value.kind != Kind::kNumber) {
    return std::nullopt;
  }
  const std::optional<std::string> whole = WholeNumber(text);
  return whole ? ParseInteger<Number>(*whole) : std::nullopt;
}

// "etcdserverpb.RangeRequest_SortOrder"
std::string GoName(const EnumDescriptor& type) {
  const std::string package(type.file()->package());
  std::string name(type.full_name().substr(package.size() + 1));
  std::ranges::replace(name, '.', '_');
  return package + "." + name;
}

// Puts values into a field: sets it, or, if it is repeated, appends to it.
class FieldWriter {
 public:
  FieldWriter(const JsonRules& rules, Message* message,
              const FieldDescriptor* field)
      : rules_(rules),
        message_(message),
        field_(field),
        out_(message->GetReflection()) {}

  Status Read(const JsonValue& value);

 private:
  Status ReadOne(const JsonValue& value);
  Status ReadBool(const JsonValue& value);
  Status ReadEnum(const JsonValue& value);
  Status ReadText(const JsonValue& value);
  StatusOr<std::string> ReadBytes(const JsonValue& value) const;
  Status ReadMessage(const JsonValue& value);
  Status Invalid(const JsonValue& value) const;

  template <typename Number>
  StatusOr<Number> ReadNumber(const JsonValue& value,
                              std::string_view go_type) const {
    if (!rules_.protojson) return ReadGoNumber<Number>(value, go_type);
    if (const auto number = ReadProtoNumber<Number>(value)) return *number;
    return Invalid(value);
  }

  template <typename Number>
  Status ReadInteger(const JsonValue& value,
                     void (Reflection::*set)(Message*, const FieldDescriptor*,
                                             Number) const,
                     void (Reflection::*add)(Message*, const FieldDescriptor*,
                                             Number) const) {
    ASSIGN_OR_RETURN(const Number number,
                     ReadNumber<Number>(value, field_->cpp_type_name()));
    (out_->*(field_->is_repeated() ? add : set))(message_, field_, number);
    return Status::Ok();
  }

  const JsonRules& rules_;
  Message* const message_;
  const FieldDescriptor* const field_;
  const Reflection* const out_;
};

// Returns protojson's error text.
Status FieldWriter::Invalid(const JsonValue& value) const {
  return InvalidArgumentError(
      Format("proto: {}: invalid value for {} field {}: {}",
             LineAndColumn(rules_, value.raw), field_->type_name(),
             field_->json_name(), value.raw));
}

Status FieldWriter::Read(const JsonValue& value) {
  if (value.kind == Kind::kNull) return Status::Ok();
  if (!field_->is_repeated()) return ReadOne(value);
  if (value.kind != Kind::kArray) {
    return rules_.protojson
               ? UnexpectedToken(rules_, value)
               : CannotUnmarshal(value.KindName(), "[]json.RawMessage");
  }
  out_->ClearField(message_, field_);
  for (const JsonValue& element : value.elements) {
    RETURN_IF_ERROR(ReadOne(element));
  }
  return Status::Ok();
}

Status FieldWriter::ReadOne(const JsonValue& value) {
  switch (field_->cpp_type()) {
    case FieldDescriptor::CPPTYPE_INT64:
      return ReadInteger<int64_t>(value, &Reflection::SetInt64,
                                  &Reflection::AddInt64);
    case FieldDescriptor::CPPTYPE_UINT64:
      return ReadInteger<uint64_t>(value, &Reflection::SetUInt64,
                                   &Reflection::AddUInt64);
    case FieldDescriptor::CPPTYPE_INT32:
      return ReadInteger<int32_t>(value, &Reflection::SetInt32,
                                  &Reflection::AddInt32);
    case FieldDescriptor::CPPTYPE_UINT32:
      return ReadInteger<uint32_t>(value, &Reflection::SetUInt32,
                                   &Reflection::AddUInt32);
    case FieldDescriptor::CPPTYPE_BOOL:
      return ReadBool(value);
    case FieldDescriptor::CPPTYPE_ENUM:
      return ReadEnum(value);
    case FieldDescriptor::CPPTYPE_STRING:
      return ReadText(value);
    case FieldDescriptor::CPPTYPE_MESSAGE:
      return ReadMessage(value);
    default:
      return UnimplementedError("the API has no floating-point fields");
  }
}

Status FieldWriter::ReadBool(const JsonValue& value) {
  if (value.kind != Kind::kBool) {
    return rules_.protojson ? Invalid(value)
                            : CannotUnmarshal(value.KindName(), "bool");
  }
  out_->SetBool(message_, field_, value.text == "true");
  return Status::Ok();
}

Status FieldWriter::ReadEnum(const JsonValue& value) {
  const EnumDescriptor& type = *field_->enum_type();
  int number = 0;
  if (value.kind == Kind::kString) {
    const EnumValueDescriptor* const named = type.FindValueByName(value.text);
    if (named == nullptr) {
      // An unknown enum name is ignored, like an unknown field.
      if (rules_.protojson) return Status::Ok();
      JsonWriter quoted(JsonWriter::Escape::kHtml);
      quoted.Add(value.text);
      return InvalidArgumentError(
          Format("unknown value {} for enum {}", quoted.Take(), GoName(type)));
    }
    number = named->number();
  } else {
    ASSIGN_OR_RETURN(number, ReadNumber<int32_t>(value, GoName(type)));
  }
  field_->is_repeated() ? out_->AddEnumValue(message_, field_, number)
                        : out_->SetEnumValue(message_, field_, number);
  return Status::Ok();
}

StatusOr<std::string> FieldWriter::ReadBytes(const JsonValue& value) const {
  if (rules_.protojson) {
    if (value.kind != Kind::kString) return Invalid(value);
    StatusOr<std::string> bytes = DecodeAnyBase64(value.text);
    if (!bytes.ok()) return Invalid(value);
    return bytes;
  }
  if (value.kind == Kind::kString) return DecodeBase64(value.text);
  if (value.kind != Kind::kArray) {
    return CannotUnmarshal(value.KindName(), "[]uint8");
  }
  std::string bytes;
  for (const JsonValue& element : value.elements) {
    if (element.kind != Kind::kNumber) {
      return CannotUnmarshal(element.KindName(), "uint8");
    }
    const auto byte = ParseInteger<uint8_t>(element.text);
    if (!byte)
      return CannotUnmarshal(Format("number {}", element.text), "uint8");
    bytes.push_back(static_cast<char>(*byte));
  }
  return bytes;
}

Status FieldWriter::ReadText(const JsonValue& value) {
  std::string text;
  if (field_->type() == FieldDescriptor::TYPE_BYTES) {
    ASSIGN_OR_RETURN(text, ReadBytes(value));
  } else if (value.kind == Kind::kString) {
    text = value.text;
  } else {
    return rules_.protojson ? Invalid(value)
                            : CannotUnmarshal(value.KindName(), "string");
  }
  field_->is_repeated() ? out_->AddString(message_, field_, std::move(text))
                        : out_->SetString(message_, field_, std::move(text));
  return Status::Ok();
}

Status FieldWriter::ReadMessage(const JsonValue& value) {
  return ReadJson(rules_, value,
                  field_->is_repeated()
                      ? out_->AddMessage(message_, field_)
                      : out_->MutableMessage(message_, field_));
}

// protojson rejects a repeated field name, and two fields of one oneof.
Status CheckTwice(const JsonRules& rules, const JsonValue& name,
                  const FieldDescriptor& field, std::set<const void*>* seen) {
  if (!seen->insert(&field).second) {
    return InvalidArgumentError(Format("proto: {}: duplicate field {}",
                                       LineAndColumn(rules, name.raw),
                                       name.raw));
  }
  const auto* const choice = field.containing_oneof();
  if (choice == nullptr || seen->insert(choice).second) return Status::Ok();
  return InvalidArgumentError(
      Format("proto: {}: error parsing {}, oneof {} is already set",
             LineAndColumn(rules, name.raw), name.raw, choice->full_name()));
}

}  // namespace

// As deep as ParseJson lets values be.
// NOLINTNEXTLINE(misc-no-recursion)
Status ReadJson(const JsonRules& rules, const JsonValue& value,
                Message* message) {
  if (value.kind == Kind::kNull && !rules.protojson) return Status::Ok();
  if (value.kind != Kind::kObject) {
    return rules.protojson ? UnexpectedToken(rules, value)
                           : CannotUnmarshal(value.KindName(),
                                             "map[string]json.RawMessage");
  }
  const auto* const type = message->GetDescriptor();
  std::set<const void*> seen;
  for (size_t i = 0; i < value.names.size(); ++i) {
    const std::string& name = value.names[i].text;
    const FieldDescriptor* field = type->FindFieldByName(name);
    if (field == nullptr) field = type->FindFieldByCamelcaseName(name);
    if (field == nullptr) continue;
    if (rules.protojson && value.elements[i].kind != Kind::kNull) {
      RETURN_IF_ERROR(CheckTwice(rules, value.names[i], *field, &seen));
    }
    RETURN_IF_ERROR(FieldWriter(rules, message, field).Read(value.elements[i]));
  }
  return Status::Ok();
}

StatusOr<std::string> WriteJson(const Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  if (!google::protobuf::util::MessageToJsonString(message, &text, options)
           .ok()) {
    return InternalError("cannot encode the response as JSON");
  }
  return text;
}

StatusOr<std::string> WriteJson(const google::protobuf::Descriptor& type,
                                std::string_view bytes) {
  namespace pb = google::protobuf;
  const std::string prefix = "type.googleapis.com";
  const std::unique_ptr<pb::util::TypeResolver> resolver(
      pb::util::NewTypeResolverForDescriptorPool(prefix, type.file()->pool()));
  pb::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string text;
  text.reserve(bytes.size() + bytes.size() / 2);  // base64, and some names
  pb::io::ArrayInputStream input(bytes.data(), static_cast<int>(bytes.size()));
  pb::io::StringOutputStream output(&text);
  if (!pb::util::BinaryToJsonStream(
           resolver.get(), prefix + "/" + std::string(type.full_name()), &input,
           &output, options)
           .ok()) {
    return InternalError("cannot encode the response as JSON");
  }
  return text;
}

}  // namespace strata::rpc
