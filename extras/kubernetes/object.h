#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "extras/readable/object.h"
#include "extras/readable/object_key.h"
#include "strata/requests.h"

namespace strata::kubernetes {

using readable::MemberOf;
using readable::ObjectKey;
using readable::TextOf;
using readable::Tree;

// Whether an API server has stored it. Other programs keep manifests too, so
// one in JSON or CBOR counts only under `root`, or in the stored form: with a
// UID and a time, but without a resourceVersion.
bool IsKubernetesObject(std::string_view root, std::string_view key,
                        std::string_view value);

// Whether it is null, or terminating.
inline bool IsGone(const KeyValue* now) {
  return now == nullptr ||
         readable::IsTerminating(readable::DecodeStored(now->value));
}

// Of an object, or of a reference to one. Empty for the core group.
inline std::string GroupOf(const Tree& object) {
  const std::string version = TextOf(object, "apiVersion");
  const size_t slash = version.find('/');
  return slash == std::string::npos ? "" : version.substr(0, slash);
}

inline std::string HelmStatusOf(const Tree& record) {
  return TextOf(record, "metadata", "labels", "status");
}

// A version of an object. Borrows its key and value.
struct Object {
  // If the key is not under `root`, the object's own name shows where the root
  // ends. Failing that, `place` is empty.
  static Object Of(std::string_view root, std::string_view key,
                   std::string_view value);

  bool is_readable() const { return !tree.is_null(); }
  bool is_custom() const {
    return !place.group.empty() && !place.is_definition() &&
           place.group != "apiregistration.k8s.io";
  }
  // Whether its deletion destroys data.
  bool holds_data() const {
    return place.is_definition() ||
           place.Is("namespaces", "persistentvolumeclaims",
                    "persistentvolumes");
  }
  // Kubernetes adds these to every namespace, as soon as that exists.
  bool is_default() const {
    return (place.Is("serviceaccounts") && place.name == "default") ||
           (place.Is("configmaps") && place.name == "kube-root-ca.crt");
  }
  // By default, Helm creates it again each time that it runs it.
  bool is_helm_hook() const {
    return MemberOf(tree, "metadata", "annotations").contains("helm.sh/hook");
  }
  // They have no status, so they can be copied whole.
  bool is_plain_data() const { return place.Is("configmaps", "secrets"); }
  // REQUIRES: it is in a namespace
  std::string NamespaceKey() const {
    return (root + "namespaces/").append(place.space);
  }
  readable::Original original() const { return {value, &tree}; }

  std::string_view key = {};
  std::string_view value = {};
  Tree tree = nullptr;  // null if it is encrypted or damaged
  std::string root = {};
  ObjectKey place = {};
};

// readable::RestoreIntent, encoded. Nullopt if the encodings do not match.
// REQUIRES: both are readable
std::optional<std::string> Restore(const Object& past, const Object& now);

// Whether both are one object, which had owners and now has none.
bool HasLostOwners(const Tree& past, const Tree& now);
// `object` with the ownerReferences of `other`, encoded. Nullopt as above.
// REQUIRES: both are readable
std::optional<std::string> WithOwnersOf(const Object& other,
                                        const Object& object);

// Whether the key of an encrypted object fits a reference to an owner of that
// kind, from an object in `space`. The caller has compared the names.
bool MayBeOwner(const ObjectKey& place, std::string_view kind,
                std::string_view space);

// Such as `kubectl delete deployments/web -n shop`.
std::string DeleteCommand(const ObjectKey& place);

}  // namespace strata::kubernetes
