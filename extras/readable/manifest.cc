#include "extras/readable/manifest.h"

#include <initializer_list>
#include <utility>

#include "extras/readable/intent.h"
#include "extras/readable/object.h"
#include "extras/readable/yaml.h"

namespace strata::readable {
namespace {

using Names = std::initializer_list<const char*>;

// Null unless there is an object.
Tree* ObjectAt(Tree* tree, Names path) {
  for (const char* name : path) {
    if (!tree->contains(name)) return nullptr;
    tree = &(*tree)[name];
  }
  return tree->is_object() ? tree : nullptr;
}

void EraseAt(Tree* tree, Names path, Names names) {
  if (Tree* const parent = ObjectAt(tree, path)) {
    for (const char* name : names) parent->erase(name);
  }
}

// Follows the descriptors, because a map's own names may be numbers too.
void OmitNumbered(const MessageSchema& message, const std::string& path,
                  Tree* tree, std::vector<std::string>* omitted) {
  if (!tree->is_object()) return;
  for (auto member = tree->begin(); member != tree->end();) {
    const bool numbered = IsNumbered(member.key());
    if (numbered && *member != 0 && *member != "")
      omitted->push_back(path + member.key());
    member =
        numbered || member->is_null() ? tree->erase(member) : std::next(member);
  }
  for (const auto& [number, field] : message) {
    const MessageSchema* const inner = Schema::BuiltIn().Find(field.type);
    if (inner == nullptr) continue;
    if (field.shape == FieldSchema::Shape::kInline)
      OmitNumbered(*inner, path, tree, omitted);
    const auto member = tree->find(std::string(field.name));
    if (member == tree->end()) continue;
    const std::string below = path + member.key() + ".";
    if (field.shape == FieldSchema::Shape::kOptional) {
      OmitNumbered(*inner, below, &*member, omitted);
    } else {
      for (Tree& item : *member) OmitNumbered(*inner, below, &item, omitted);
    }
  }
}

// In v1beta1, what all versions have in common is written once, in the spec.
void ConvertDefinition(Tree* spec) {
  constexpr std::pair<const char*, const char*> kShared[] = {
      {"validation", "schema"},
      {"subresources", "subresources"},
      {"selectableFields", "selectableFields"},
      {"additionalPrinterColumns", "additionalPrinterColumns"}};
  for (Tree& version : (*spec)["versions"]) {
    if (!version.is_object()) continue;
    for (const auto& [shared, own] : kShared) {
      if (spec->contains(shared)) version[own] = (*spec)[shared];
    }
    if (!version.contains("additionalPrinterColumns")) continue;
    for (Tree& column : version["additionalPrinterColumns"]) {
      if (!column.contains("JSONPath")) continue;
      column["jsonPath"] = column["JSONPath"];
      column.erase("JSONPath");
    }
  }
  for (const auto& names : kShared) spec->erase(names.first);
  spec->erase("version");
  if (TextOf(*spec, "conversion", "strategy") != "Webhook") return;
  Tree& conversion = (*spec)["conversion"];
  conversion = {{"strategy", "Webhook"},
                {"webhook",
                 {{"clientConfig", MemberOf(conversion, "webhookClientConfig")},
                  {"conversionReviewVersions",
                   MemberOf(conversion, "conversionReviewVersions")}}}};
}

// The API server would refuse the values that it has generated for another UID.
void EraseGenerated(const std::string& kind, Tree* object) {
  if (kind == "Service" && TextOf(*object, "spec", "clusterIP") != "None")
    EraseAt(object, {"spec"},
            {"clusterIP", "clusterIPs", "healthCheckNodePort"});
  if (kind == "Pod") EraseAt(object, {"spec"}, {"ephemeralContainers"});
  if (kind != "Job" || MemberOf(*object, "spec", "manualSelector") == true)
    return;
  const Names labels = {"controller-uid", "batch.kubernetes.io/controller-uid"};
  EraseAt(object, {"spec"}, {"selector"});
  EraseAt(object, {"metadata", "labels"}, labels);
  EraseAt(object, {"spec", "template", "metadata", "labels"}, labels);
}

// Without its managedFields.
StatusOr<Tree> DecodeForKubectl(std::string_view value) {
  if (IsEncrypted(value))
    return FailedPreconditionError("Kubernetes has encrypted it");
  std::optional<Tree> stored = DecodeObject(value);
  if (!stored) return FailedPreconditionError("it is not a Kubernetes object");
  if (LacksDescriptor(value))
    return FailedPreconditionError("this build does not know its kind");
  (*stored)["metadata"].erase("managedFields");
  return *std::move(stored);
}

Manifest Printed(Tree object) {
  // kubectl would overwrite it with this manifest.
  EraseAt(&object, {"metadata", "annotations"}, {kLastApplied});
  const std::string version = TextOf(object, "apiVersion");
  Manifest manifest;
  const MessageSchema* const message =
      Schema::BuiltIn().Find(version + "." + BuiltInKind(object));
  if (message != nullptr)
    OmitNumbered(*message, "", &object, &manifest.omitted);
  // These are stored in a version that is no longer served.
  if (version == "apiregistration.k8s.io/v1beta1")
    object["apiVersion"] = "apiregistration.k8s.io/v1";
  if (version == "apiextensions.k8s.io/v1beta1") {
    object["apiVersion"] = "apiextensions.k8s.io/v1";
    if (Tree* const spec = ObjectAt(&object, {"spec"})) ConvertDefinition(spec);
  }
  manifest.yaml = YamlText(object);
  return manifest;
}

}  // namespace

StatusOr<Manifest> ManifestOf(std::string_view value) {
  // Without managedFields, the intent includes what the system manages. That
  // may be needed, such as the labels of a claim.
  ASSIGN_OR_RETURN(const Tree stored, DecodeForKubectl(value));
  Tree object = IntentOf(stored);
  EraseGenerated(BuiltInKind(object), &object);
  return Printed(std::move(object));
}

StatusOr<Manifest> UpdateOf(std::string_view value, int64_t resource_version) {
  ASSIGN_OR_RETURN(Tree object, DecodeForKubectl(value));
  EraseAt(&object, {"metadata"}, {"creationTimestamp", "generation"});
  object["metadata"]["resourceVersion"] = std::to_string(resource_version);
  // An update replaces the status of a custom resource, unless its definition
  // has a subresource for that. Only built-in kinds are stored as protobuf.
  if (IsProtobuf(value) || BuiltInKind(object) == "CustomResourceDefinition")
    object.erase("status");
  return Printed(std::move(object));
}

}  // namespace strata::readable
