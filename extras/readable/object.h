#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "extras/readable/schema.h"
#include "extras/readable/splice.h"
#include "extras/readable/tree.h"

namespace strata::readable {

// Decodes a Kubernetes object from protobuf, JSON or CBOR. The result has the
// strings apiVersion and kind, and the object metadata. Nullopt for all other
// values, and beyond the limits of tree.h.
std::optional<Tree> DecodeObject(std::string_view value,
                                 const Schema& schema = Schema::BuiltIn());

// The same with or without a kind, and null in place of nullopt.
Tree DecodeStored(std::string_view value,
                  const Schema& schema = Schema::BuiltIn());
// Encodes an object that was put together from `originals`, in the encoding of
// the first. Nullopt unless the result decodes to it.
std::optional<std::string> EncodeObject(const Tree& object,
                                        std::vector<Original> originals);

// False if DecodeStored returns null without building a tree.
bool MayBeObject(std::string_view value);
bool IsCbor(std::string_view value);
bool IsProtobuf(std::string_view value);
// Whether it is protobuf of a kind whose fields have no names in this build.
bool LacksDescriptor(std::string_view value);
inline bool IsEncrypted(std::string_view value) {
  return value.starts_with("k8s:enc:");
}
// Such as "aescbc:v1:key1"; for KMS v2, with the ID of the remote key. Empty if
// the value is not encrypted.
std::string EncryptionKeyOf(std::string_view value);

// Empty for a custom resource, whose kind may be named like a built-in one.
std::string BuiltInKind(const Tree& object);
inline std::string UidOf(const Tree& object) {
  return TextOf(object, "metadata", "uid");
}
inline bool IsTerminating(const Tree& object) {
  return !MemberOf(object, "metadata", "deletionTimestamp").is_null();
}
inline const Tree& OwnersOf(const Tree& object) {
  return MemberOf(object, "metadata", "ownerReferences");
}
// The reference to its controlling owner, or null. What a Pod or a Node owns is
// the state of an agent, so they count without the flag.
const Tree& ControllerOf(const Tree& object);

bool IsSecret(const Tree& object);
// Replaces a Secret's values, and those of its annotations, where tools keep
// copies. The replacement says if `previous`, which may be null, had another.
void HideSecretValues(const Tree& previous, Tree* secret);

}  // namespace strata::readable
