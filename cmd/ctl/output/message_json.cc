#include "cmd/ctl/output/message_json.h"

#include <algorithm>
#include <string_view>

#include "base/base64.h"
#include "base/bytes.h"
#include "base/utf8.h"
#include "cmd/ctl/output/text.h"

namespace strata::ctl {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Reflection;

template <size_t count>
bool IsOneOf(const std::string_view (&names)[count], std::string_view name) {
  return std::find(names, names + count, name) != names + count;
}

// Members, clusters and leases.
bool IsId(const FieldDescriptor& field) {
  constexpr std::string_view kIds[] = {"ID",    "memberID",   "leader",
                                       "lease", "cluster_id", "member_id"};
  return IsOneOf(kIds, field.name());
}

bool IsSince3_6(const FieldDescriptor& field) {
  constexpr std::string_view kNew[] = {"storageVersion", "dbSizeQuota",
                                       "downgradeInfo", "hash_revision"};
  return IsOneOf(kNew, field.name());
}

// Returns "ResponseRange" for "response_range".
std::string CapitalWords(std::string_view name) {
  std::string words;
  bool begins = true;
  for (const char c : name) {
    if (c != '_') words += static_cast<char>(begins ? std::toupper(c) : c);
    begins = c == '_';
  }
  return words;
}

}  // namespace

void MessageJson::Add(const Message& message) {
  writer_.Begin('{');
  AddFields(message);
  writer_.End('}');
}

void MessageJson::AddFields(const Message& message) {
  const auto& type = *message.GetDescriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    const Field& field = *type.field(i);
    if (!IsShown(message, field)) continue;
    if (field.containing_oneof() != nullptr) {
      AddOneof(message, field);
      continue;
    }
    writer_.Name(field.name());
    if (!field.is_repeated()) {
      AddValue(message, field, -1);
      continue;
    }
    writer_.Begin('[');
    const int size = message.GetReflection()->FieldSize(message, &field);
    for (int at = 0; at < size; ++at) AddValue(message, field, at);
    writer_.End(']');
  }
}

bool MessageJson::IsShown(const Message& message, const Field& field) const {
  const Reflection& reflection = *message.GetReflection();
  const bool is_set = field.is_repeated()
                          ? reflection.FieldSize(message, &field) > 0
                          : reflection.HasField(message, &field);
  if (style_ == Style::kEtcdctl) {
    return is_set && (release_ >= Release::k3_6 || !IsSince3_6(field));
  }
  return is_set || field.is_repeated() ||
         (field.cpp_type() != Field::CPPTYPE_MESSAGE && !IsId(field) &&
          field.containing_oneof() == nullptr);
}

void MessageJson::AddOneof(const Message& message, const Field& field) {
  if (style_ == Style::kPlain) {
    writer_.Name(field.name());
    AddValue(message, field, -1);
    return;
  }
  // Go wraps a oneof field in a struct, whose name appears in the JSON.
  writer_.Name(CapitalWords(field.containing_oneof()->name())).Begin('{');
  writer_.Name(release_ == Release::k3_4 ? CapitalWords(field.name())
                                         : field.name());
  AddValue(message, field, -1);
  writer_.End('}');
}

void MessageJson::AddValue(const Message& message, const Field& field,
                           int index) {
  const Reflection& reflection = *message.GetReflection();
  const auto get = [&](auto of_single, auto of_repeated) {
    return index < 0 ? (reflection.*of_single)(message, &field)
                     : (reflection.*of_repeated)(message, &field, index);
  };
  const auto add_number = [&](auto number) {
    if (style_ == Style::kPlain && IsId(field)) {
      writer_.Add(HexId(static_cast<uint64_t>(number)));
    } else {
      writer_.Add(number);
    }
  };
  switch (field.cpp_type()) {
    case Field::CPPTYPE_MESSAGE:
      return Add(index < 0
                     ? reflection.GetMessage(message, &field)
                     : reflection.GetRepeatedMessage(message, &field, index));
    case Field::CPPTYPE_STRING: {
      const std::string text =
          get(&Reflection::GetString, &Reflection::GetRepeatedString);
      return field.type() == Field::TYPE_BYTES ? AddBytes(text)
                                               : writer_.Add(text);
    }
    case Field::CPPTYPE_BOOL:
      return writer_.Add(
          get(&Reflection::GetBool, &Reflection::GetRepeatedBool));
    case Field::CPPTYPE_ENUM:
      return AddEnum(field, get(&Reflection::GetEnumValue,
                                &Reflection::GetRepeatedEnumValue));
    case Field::CPPTYPE_INT64:
      return add_number(
          get(&Reflection::GetInt64, &Reflection::GetRepeatedInt64));
    case Field::CPPTYPE_UINT64:
      return add_number(
          get(&Reflection::GetUInt64, &Reflection::GetRepeatedUInt64));
    case Field::CPPTYPE_UINT32:
      return add_number(
          get(&Reflection::GetUInt32, &Reflection::GetRepeatedUInt32));
    default:
      // The API has no other types.
      return writer_.AddNull();
  }
}

void MessageJson::AddEnum(const Field& field, int number) {
  const auto* value = field.enum_type()->FindValueByNumber(number);
  if (style_ == Style::kPlain && value != nullptr) {
    writer_.Add(value->name());
  } else {
    writer_.Add(number);
  }
}

void MessageJson::AddBytes(const std::string& bytes) {
  if (style_ == Style::kEtcdctl) {
    writer_.Add(EncodeBase64(bytes));
  } else if (IsUtf8(bytes)) {
    writer_.Add(bytes);
  } else {
    writer_.Begin('{');
    writer_.Name("base64").Add(EncodeBase64(bytes));
    writer_.End('}');
  }
}

}  // namespace strata::ctl
