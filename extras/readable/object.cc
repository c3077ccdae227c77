#include "extras/readable/object.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "base/json/json.h"
#include "extras/readable/cbor.h"
#include "extras/readable/protobuf.h"

namespace strata::readable {
namespace {

constexpr std::string_view kEnvelopeMagic("k8s\0", 4);
constexpr std::string_view kCborMagic = "\xd9\xd9\xf7";
// The API server refuses requests above 3 MiB.
constexpr size_t kMaxObjectBytes = 4 << 20;

std::optional<Tree> DecodeTree(std::string_view value, const Schema& schema) {
  if (!MayBeObject(value)) return std::nullopt;
  if (value.starts_with(kEnvelopeMagic))
    return DecodeEnvelope(value.substr(kEnvelopeMagic.size()), schema);
  if (IsCbor(value)) return DecodeCbor(value);
  // Neither the parser nor the destructor is recursive.
  return std::make_optional(JsonFromText(value));
}

// Subtracts the indentation of the tree's lines from `bytes_left`.
bool FitsIndented(const Tree& tree, size_t depth, size_t* bytes_left) {
  size_t lines = 1;
  if (tree.is_string())
    lines += std::ranges::count(tree.get_ref<const std::string&>(), '\n');
  if (depth > kMaxTreeDepth || 2 * depth * lines > *bytes_left) return false;
  *bytes_left -= 2 * depth * lines;
  return !tree.is_structured() ||
         std::all_of(tree.begin(), tree.end(), [&](const Tree& child) {
           return FitsIndented(child, depth + 1, bytes_left);
         });
}

void HideMembers(const Tree& previous, Tree* values) {
  const auto hide = [](const Tree& old, Tree* value) {
    *value = old.is_null() || old == *value ? "(hidden)" : "(hidden, changed)";
  };
  if (!values->is_object()) return hide(previous, values);
  for (const auto& member : values->items())
    hide(MemberOf(previous, member.key()), &member.value());
}

}  // namespace

Tree DecodeStored(std::string_view value, const Schema& schema) {
  std::optional<Tree> tree = DecodeTree(value, schema);
  size_t bytes_left = MaxIndentedBytes(value);
  if (!tree || TextOf(*tree, "apiVersion").empty() ||
      !MemberOf(*tree, "metadata").is_object() ||
      !FitsIndented(*tree, 0, &bytes_left))
    return nullptr;
  return *std::move(tree);
}

std::optional<Tree> DecodeObject(std::string_view value, const Schema& schema) {
  Tree tree = DecodeStored(value, schema);
  if (TextOf(tree, "kind").empty()) return std::nullopt;
  return std::make_optional(std::move(tree));
}

std::optional<std::string> EncodeObject(const Tree& object,
                                        std::vector<Original> originals) {
  for (const auto& [bytes, tree] : originals) {
    if (*tree == object) return std::string(bytes);
  }
  const bool is_protobuf = IsProtobuf(originals.front().bytes);
  for (Original& original : originals) {
    if (IsProtobuf(original.bytes) != is_protobuf) return std::nullopt;
    if (is_protobuf) original.bytes.remove_prefix(kEnvelopeMagic.size());
  }
  std::string value;
  if (is_protobuf) {
    value.append(kEnvelopeMagic).append(SpliceEnvelope(object, originals));
  } else if (originals.front().bytes.starts_with(kCborMagic)) {
    AppendCbor(object, &value.append(kCborMagic));
  } else {
    value = DumpJson(object) + "\n";
  }
  if (DecodeStored(value) != object) return std::nullopt;
  return value;
}

bool MayBeObject(std::string_view value) {
  return value.size() <= kMaxObjectBytes &&
         (IsProtobuf(value) || IsCbor(value) ||
          (value.starts_with('{') && value.contains("\"apiVersion\"")));
}

bool IsCbor(std::string_view value) { return value.starts_with(kCborMagic); }

bool IsProtobuf(std::string_view value) {
  return value.starts_with(kEnvelopeMagic);
}

bool LacksDescriptor(std::string_view value) {
  const Schema& schema = Schema::BuiltIn();
  return IsProtobuf(value) &&
         &MessageOf(value.substr(kEnvelopeMagic.size()), schema) ==
             schema.Find(Schema::kAnyKind);
}

std::string EncryptionKeyOf(std::string_view value) {
  constexpr uint32_t kKeyIdField = 2;  // of KMS v2's EncryptedObject
  if (!IsEncrypted(value)) return "";
  value.remove_prefix(std::string_view("k8s:enc:").size());
  size_t end = 0;
  for (int part = 0; part < 3 && end != std::string_view::npos; ++part)
    end = value.find(':', end + 1);
  if (end == std::string_view::npos) return "unnamed";
  std::string name(value.substr(0, end));
  if (name.starts_with("kms:v2:"))
    name.append(":").append(FieldOf(value.substr(end + 1), kKeyIdField).bytes);
  return name;
}

std::string BuiltInKind(const Tree& object) {
  const std::string version = TextOf(object, "apiVersion");
  const std::string group = version.substr(0, version.find('/'));
  return !group.contains('.') || group.ends_with(".k8s.io")
             ? TextOf(object, "kind")
             : "";
}

const Tree& ControllerOf(const Tree& object) {
  static const Tree kNone;
  for (const Tree& owner : OwnersOf(object)) {
    if (MemberOf(owner, "controller") == true) return owner;
  }
  for (const Tree& owner : OwnersOf(object)) {
    const std::string kind = TextOf(owner, "kind");
    if (kind == "Pod" || kind == "Node") return owner;
  }
  return kNone;
}

bool IsSecret(const Tree& object) { return TextOf(object, "kind") == "Secret"; }

void HideSecretValues(const Tree& previous, Tree* secret) {
  // Lists what may be shown, because the values may be in unknown fields.
  constexpr std::string_view kShown[] = {"apiVersion", "immutable", "kind",
                                         "metadata", "type"};
  for (const auto& member : secret->items()) {
    if (std::ranges::count(kShown, member.key()) == 0)
      HideMembers(MemberOf(previous, member.key()), &member.value());
  }
  Tree& metadata = (*secret)["metadata"];
  if (metadata.contains("annotations")) {
    HideMembers(MemberOf(MemberOf(previous, "metadata"), "annotations"),
                &metadata["annotations"]);
  }
}

}  // namespace strata::readable
