#include "cmd/ctl/undo/kubernetes.h"

#include <cstdint>
#include <nlohmann/json.hpp>

#include "base/wire.h"

namespace strata::ctl::undo {
namespace {

constexpr std::string_view kProtobufMagic("k8s\0", 4);

// Field numbers in k8s.io/apimachinery.
constexpr uint32_t kUnknownRaw = 2;
constexpr uint32_t kObjectMetadata = 1;
constexpr uint32_t kMetaNamespace = 3;
constexpr uint32_t kMetaUid = 5;
constexpr uint32_t kMetaDeletionTimestamp = 9;
constexpr uint32_t kMetaOwnerReferences = 13;
constexpr uint32_t kOwnerKind = 1;
constexpr uint32_t kOwnerName = 3;
constexpr uint32_t kOwnerUid = 4;

// Empty if the message lacks the field.
std::string_view BytesField(std::string_view message, uint32_t number) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) return field.bytes;
  }
  return {};
}

std::optional<ObjectMeta> MetaFromProtobuf(std::string_view unknown) {
  const std::string_view metadata =
      BytesField(BytesField(unknown, kUnknownRaw), kObjectMetadata);
  ObjectMeta meta;
  wire::Reader reader(metadata);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == kMetaNamespace) meta.space = field.bytes;
    if (field.number == kMetaUid) meta.uid = field.bytes;
    if (field.number == kMetaDeletionTimestamp) meta.terminating = true;
    if (field.number == kMetaOwnerReferences) {
      meta.owners.push_back(
          {.kind = std::string(BytesField(field.bytes, kOwnerKind)),
           .name = std::string(BytesField(field.bytes, kOwnerName)),
           .uid = std::string(BytesField(field.bytes, kOwnerUid))});
    }
  }
  if (metadata.empty() || !reader.ok()) return std::nullopt;
  return meta;
}

// Empty unless `object` has such a string.
std::string StringMember(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>()
                                                     : "";
}

std::optional<ObjectMeta> MetaFromJson(std::string_view text) {
  const auto object =
      nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  const auto metadata = object.find("metadata");
  if (metadata == object.end() || !metadata->is_object()) return std::nullopt;
  ObjectMeta meta = {
      .space = StringMember(*metadata, "namespace"),
      .uid = StringMember(*metadata, "uid"),
      .terminating = !StringMember(*metadata, "deletionTimestamp").empty()};
  const auto owners = metadata->find("ownerReferences");
  if (owners == metadata->end() || !owners->is_array()) return meta;
  for (const nlohmann::json& owner : *owners) {
    meta.owners.push_back({.kind = StringMember(owner, "kind"),
                           .name = StringMember(owner, "name"),
                           .uid = StringMember(owner, "uid")});
  }
  return meta;
}

}  // namespace

std::optional<ObjectMeta> ParseObjectMeta(std::string_view value) {
  if (value.starts_with(kProtobufMagic)) {
    return MetaFromProtobuf(value.substr(kProtobufMagic.size()));
  }
  if (value.starts_with('{') &&
      value.find("\"apiVersion\"") != std::string_view::npos) {
    return MetaFromJson(value);
  }
  return std::nullopt;
}

}  // namespace strata::ctl::undo
