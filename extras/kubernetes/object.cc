#include "extras/kubernetes/object.h"

#include <utility>

#include "base/cli/strings.h"
#include "base/format.h"
#include "base/strings.h"
#include "extras/readable/intent.h"
#include "extras/readable/object_selector.h"

namespace strata::kubernetes {
namespace {

bool FitsObject(const ObjectKey& place, const Tree& object) {
  if (object.is_null()) return place.Is("secrets", "configmaps");
  return place.name == TextOf(object, "metadata", "name") &&
         place.space == TextOf(object, "metadata", "namespace");
}

}  // namespace

bool IsKubernetesObject(std::string_view root, std::string_view key,
                        std::string_view value) {
  if (readable::IsProtobuf(value) || readable::IsEncrypted(value)) return true;
  const auto has = [value](const char* word) { return value.contains(word); };
  return has("apiVersion") && has("metadata") &&
         (key.starts_with(root) ||
          (has("uid") && has("creationTimestamp") && !has("resourceVersion")));
}

Object Object::Of(std::string_view root, std::string_view key,
                  std::string_view value) {
  constexpr size_t kRootBytesMax = 1024;
  Object object = {key, value, readable::DecodeStored(value),
                   std::string(root)};
  if (const auto place = readable::ParseObjectKey(root, key)) {
    object.place = *place;
    if (FitsObject(*place, object.tree)) return object;
  }
  const size_t first = key.starts_with(root) ? root.size() : 0;
  for (size_t end = key.find('/', first); end < kRootBytesMax;
       end = key.find('/', end + 1)) {
    const auto place = readable::ParseObjectKey(key.substr(0, end + 1), key);
    if (!place ||
        !TextOf(object.tree, "apiVersion").starts_with(place->group) ||
        !FitsObject(*place, object.tree) ||
        (!object.is_readable() && place->space.empty()))
      continue;
    object.root = key.substr(0, end + 1);
    object.place = *place;
    break;
  }
  return object;
}

std::optional<std::string> Restore(const Object& past, const Object& now) {
  Tree restored = readable::RestoreIntent(past.tree, now.tree);
  restored["apiVersion"] = past.tree["apiVersion"];
  return readable::EncodeObject(restored, {now.original(), past.original()});
}

bool HasLostOwners(const Tree& past, const Tree& now) {
  return !readable::OwnersOf(past).empty() && readable::OwnersOf(now).empty() &&
         readable::UidOf(past) == readable::UidOf(now);
}

std::optional<std::string> WithOwnersOf(const Object& other,
                                        const Object& object) {
  Tree owned = object.tree;
  owned["metadata"]["ownerReferences"] = readable::OwnersOf(other.tree);
  return readable::EncodeObject(owned, {object.original(), other.original()});
}

// The kind NetworkPolicy has the plural networkpolicies, so the last letter
// does not count.
bool MayBeOwner(const ObjectKey& place, std::string_view kind,
                std::string_view space) {
  return (place.space.empty() || place.space == space) && !kind.empty() &&
         readable::KubectlName(place).starts_with(
             Lower(kind.substr(0, kind.size() - 1)));
}

std::string DeleteCommand(const ObjectKey& place) {
  std::string command = Format("kubectl delete {}",
                               text::ShellWord(readable::KubectlName(place)));
  if (!place.space.empty()) command += " -n " + text::ShellWord(place.space);
  return command;
}

}  // namespace strata::kubernetes
