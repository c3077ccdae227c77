#include "extras/readable/intent.h"

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/numbers.h"
#include "extras/readable/object.h"
#include "extras/readable/object_key.h"

namespace strata::readable {
namespace {

using FieldPath = std::vector<std::string>;

// By kind, the fields of `spec` that Kubernetes fills in.
constexpr std::pair<std::string_view, const char*> kAssignedFields[] = {
    {"Namespace", "finalizers"},
    {"Node", "podCIDR"},
    {"Node", "podCIDRs"},
    {"Node", "providerID"},
    {"PersistentVolume", "claimRef"},
    {"PersistentVolumeClaim", "volumeName"},
    {"Pod", "nodeName"}};
constexpr char kTemplateGeneration[] =
    "deprecated.daemonset.template.generation";
// The beginnings of their names.
constexpr std::string_view kAssignedAnnotations[] = {
    kTemplateGeneration,
    "control-plane.alpha.kubernetes.io/leader",
    "deployment.kubernetes.io/",
    "pv.kubernetes.io/",
    "volume.beta.kubernetes.io/storage-provisioner",
    "volume.kubernetes.io/"};

bool IsSystemEntry(const Tree& entry) {
  constexpr std::string_view kManagers[] = {
      "cloud-controller-manager", "k3s",
      "kube-apiserver",           "kube-controller-manager",
      "kube-scheduler",           "kubelet"};
  return TextOf(entry, "subresource") == "status" ||
         std::ranges::count(kManagers, TextOf(entry, "manager")) > 0;
}

bool IsSystemTaint(const Tree& taint) {
  const std::string key = TextOf(taint, "key");
  return (key.starts_with("node.kubernetes.io/") &&
          !key.ends_with("/out-of-service")) ||
         key.starts_with("node.cloudprovider.kubernetes.io/");
}

const Tree& ManagersOf(const Tree& object) {
  return MemberOf(object, "metadata", "managedFields");
}

const Tree& ValueAt(const Tree& tree, std::span<const std::string> path) {
  return path.empty() ? tree
                      : ValueAt(MemberOf(tree, path[0]), path.subspan(1));
}

// Removes the field if `from` lacks it.
void CopyAt(const Tree& from, const FieldPath& path, Tree* to) {
  const auto parents = std::span(path).first(path.size() - 1);
  const bool exists = ValueAt(from, parents).contains(path.back());
  for (const std::string& name : parents) {
    if (!MemberOf(*to, name).is_object()) {
      if (!exists) return;
      (*to)[name] = Tree::object();
    }
    to = &(*to)[name];
  }
  if (exists) {
    (*to)[path.back()] = ValueAt(from, path);
  } else {
    to->erase(path.back());
  }
}

std::set<std::string> NamesIn(const Tree& a, const Tree& b) {
  std::set<std::string> names;
  for (const Tree* tree : {&a, &b}) {
    if (!tree->is_object()) continue;
    for (const auto& member : tree->items()) names.insert(member.key());
  }
  return names;
}

// Protobuf cannot store an empty map, so the decoder never returns one.
void DropIfEmpty(const FieldPath& path, const Tree& like, Tree* object) {
  if (!ValueAt(*object, path).empty()) return;
  if (ValueAt(like, path).empty()) return CopyAt(like, path, object);
  CopyAt({}, path, object);
}

// A list gets the system's items from `now`, and the others from `past`.
void MergeList(const Tree& past, const Tree& now, const FieldPath& path,
               bool (*is_system)(const Tree&), Tree* object) {
  const auto items = [&](const Tree& from, bool system) {
    Tree list = Tree::array();
    for (const Tree& item : ValueAt(from, path)) {
      if (is_system(item) == system) list.push_back(item);
    }
    return list;
  };
  Tree list = items(past, false);
  if (list == items(now, false)) return CopyAt(now, path, object);
  for (Tree& item : items(now, true)) list.push_back(std::move(item));
  Tree holder;
  if (!list.empty()) holder[path[0]][path[1]] = std::move(list);
  CopyAt(holder, path, object);
}

// The labels, annotations and replicas that the system has set last. A person
// who changes one takes it away from the system's entry. It does not matter if
// another entry has the field too, as after a restore of the older entries.
std::set<FieldPath> SystemFields(const Tree& object) {
  std::set<FieldPath> fields;
  for (const Tree& entry : ManagersOf(object)) {
    if (!IsSystemEntry(entry)) continue;
    const Tree& managed = MemberOf(entry, "fieldsV1");
    if (MemberOf(managed, "f:spec").contains("f:replicas"))
      fields.insert(FieldPath{"spec", "replicas"});
    for (const std::string map : {"f:labels", "f:annotations"}) {
      for (const std::string& name :
           NamesIn(MemberOf(managed, "f:metadata", map), {})) {
        if (name.starts_with("f:"))
          fields.insert({"metadata", map.substr(2), name.substr(2)});
      }
    }
  }
  return fields;
}

std::set<FieldPath> AssignedFields(const Tree& past, const Tree& now) {
  std::set<FieldPath> fields = SystemFields(now);
  for (const FieldPath& path : SystemFields(past)) {
    if (path[1] == "annotations" && ValueAt(now, path).is_null())
      fields.insert(path);
  }
  for (const std::string& name :
       NamesIn(MemberOf(past, "metadata", "annotations"),
               MemberOf(now, "metadata", "annotations"))) {
    for (const std::string_view beginning : kAssignedAnnotations) {
      if (name.starts_with(beginning))
        fields.insert({"metadata", "annotations", name});
    }
  }
  const std::string kind = BuiltInKind(now);
  for (const auto& [its_kind, name] : kAssignedFields) {
    if (its_kind == kind) fields.insert(FieldPath{"spec", name});
  }
  if (kind == "ClusterRole" && past.contains("aggregationRule") &&
      now.contains("aggregationRule"))
    fields.insert(FieldPath{"rules"});
  // A claim without a class gets the default one later.
  if (kind == "PersistentVolumeClaim" &&
      !MemberOf(past, "spec").contains("storageClassName"))
    fields.insert(FieldPath{"spec", "storageClassName"});
  return fields;
}

Tree Overlay(const Tree& past, const Tree& now,
             const std::set<FieldPath>& assigned) {
  Tree object = past;
  for (const char* name : {"apiVersion", "metadata", "status"})
    CopyAt(now, {name}, &object);
  for (const char* map : {"labels", "annotations"})
    CopyAt(past, {"metadata", map}, &object);
  for (const FieldPath& path : assigned) CopyAt(now, path, &object);
  for (const char* map : {"labels", "annotations"})
    DropIfEmpty({"metadata", map}, now, &object);
  if (BuiltInKind(now) == "Node")
    MergeList(past, now, {"spec", "taints"}, IsSystemTaint, &object);
  return object;
}

// `now` with the intent of `past`, and with its own record of the last apply.
Tree WithIntent(const Tree& past, const Tree& now) {
  std::set<FieldPath> kept = AssignedFields(past, now);
  kept.insert({"metadata", "annotations", kLastApplied});
  return Overlay(past, now, kept);
}

// Whether kubectl has taken fields from their managers since the past, or has
// dropped the record of the last apply, as `kubectl replace` does.
bool HasLostRecords(const Tree& past, const Tree& now) {
  const Tree& old = ManagersOf(past);
  for (const Tree& entry : ManagersOf(now)) {
    if (TextOf(entry, "manager").starts_with("kubectl") &&
        std::find(old.begin(), old.end(), entry) == old.end())
      return true;
  }
  return MemberOf(past, "metadata", "annotations").contains(kLastApplied) &&
         !MemberOf(now, "metadata", "annotations").contains(kLastApplied);
}

void StopDeletion(const Tree& past, Tree* object) {
  for (const char* name :
       {"deletionTimestamp", "deletionGracePeriodSeconds", "finalizers"})
    CopyAt(past, {"metadata", name}, object);
  // No controller takes these marks back.
  const std::string kind = BuiltInKind(past);
  if (kind == "CustomResourceDefinition")
    CopyAt(past, {"status", "conditions"}, object);
  if (kind != "Namespace") return;
  for (const char* name : {"spec", "status"}) CopyAt(past, {name}, object);
}

// A DaemonSet replaces no Pod that has the number of its current template.
void RaiseGenerations(const Tree& now, Tree* object) {
  Tree& metadata = (*object)["metadata"];
  if (MemberOf(metadata, "generation").is_number_integer())
    metadata["generation"] = metadata["generation"].get<uint64_t>() + 1;
  const auto number = ParseInteger<uint64_t>(
      TextOf(metadata, "annotations", kTemplateGeneration));
  if (number && MemberOf(now, "spec", "template") !=
                    MemberOf(*object, "spec", "template"))
    metadata["annotations"][kTemplateGeneration] = std::to_string(*number + 1);
}

std::vector<FieldPath> SeparateMaps(const Tree& object) {
  std::vector<FieldPath> maps = {FieldPath{"metadata", "labels"},
                                 FieldPath{"metadata", "annotations"}};
  if (const std::string kind = BuiltInKind(object);
      kind == "ConfigMap" || kind == "Secret") {
    // A name must not be in both of a ConfigMap's maps.
    if (!object.contains("binaryData")) maps.push_back({"data"});
  }
  // `kubectl rollout restart` writes one of these.
  if (RunsPods(object))
    maps.push_back({"spec", "template", "metadata", "annotations"});
  return maps;
}

std::set<FieldPath> SeparateParts(const Tree& a, const Tree& b,
                                  const Tree& later) {
  std::set<FieldPath> parts;
  if (!BuiltInKind(later).empty()) {
    for (const char* name :
         {"paused", "replicas", "suspend", "taints", "unschedulable"})
      parts.insert(FieldPath{"spec", name});
  }
  for (const FieldPath& map : SeparateMaps(later)) {
    std::set<std::string> names = NamesIn(ValueAt(a, map), ValueAt(b, map));
    names.merge(NamesIn(ValueAt(later, map), {}));
    for (const std::string& name : names) {
      FieldPath path = map;
      path.push_back(name);
      parts.insert(std::move(path));
    }
  }
  return parts;
}

}  // namespace

Tree IntentOf(const Tree& object) {
  Tree empty = Tree::object();
  for (const char* name : {"apiVersion", "kind"})
    CopyAt(object, {name}, &empty);
  for (const char* name : {"name", "namespace"})
    CopyAt(object, {"metadata", name}, &empty);
  return Overlay(object, empty, AssignedFields(object, object));
}

bool HasSameIntent(const Tree& past, const Tree& now) {
  return WithIntent(past, now) == now;
}

Tree RestoreIntent(const Tree& past, const Tree& now) {
  const bool stops_deletion = IsTerminating(now) && !IsTerminating(past);
  const bool is_same = !stops_deletion && HasSameIntent(past, now);
  if (is_same && !HasLostRecords(past, now)) return now;
  Tree object = Overlay(past, now, AssignedFields(past, now));
  if (stops_deletion) StopDeletion(past, &object);
  // The restored fields go back to their managers. Otherwise the next
  // server-side apply would conflict with the manager of the mistake.
  MergeList(past, now, {"metadata", "managedFields"}, IsSystemEntry, &object);
  if (!is_same) RaiseGenerations(now, &object);
  return object;
}

std::optional<Tree> TakeBackIntent(const Tree& before, const Tree& after,
                                   const Tree& later) {
  if (UidOf(after) != UidOf(later) ||
      IsTerminating(after) != IsTerminating(later))
    return std::nullopt;
  // All three then differ only in their intent.
  Tree old = WithIntent(before, later);
  Tree made = WithIntent(after, later);
  if (made == later) return std::make_optional(before);
  if (UidOf(before) != UidOf(later) || IsTerminating(later) ||
      TextOf(before, "apiVersion") != TextOf(later, "apiVersion"))
    return std::nullopt;
  Tree merged = later;
  for (const FieldPath& part : SeparateParts(old, made, later)) {
    if (ValueAt(old, part) != ValueAt(made, part)) {
      if (ValueAt(later, part) != ValueAt(made, part)) return std::nullopt;
      CopyAt(old, part, &merged);
    }
    for (Tree* other : {&old, &made}) CopyAt(merged, part, other);
  }
  for (const FieldPath& map : SeparateMaps(later)) {
    for (Tree* each : {&old, &made, &merged}) DropIfEmpty(map, later, each);
  }
  // Now they differ only in the rest.
  if (old == made) return std::make_optional(std::move(merged));
  if (merged != made) return std::nullopt;
  return std::make_optional(std::move(old));
}

Editor EditorOf(const Tree& past, const Tree& now) {
  // Some operators clear the entries.
  if (ManagersOf(now).empty()) return Editor::kOwner;
  bool owner = false, other = false;
  for (const Tree& entry : ManagersOf(now)) {
    if (IsSystemEntry(entry)) continue;
    const std::string manager = TextOf(entry, "manager");
    bool is_known = false, has_written = true;
    for (const Tree& old : ManagersOf(past)) {
      if (TextOf(old, "manager") != manager) continue;
      is_known = true;
      if (TextOf(old, "time") == TextOf(entry, "time")) has_written = false;
    }
    if (has_written)
      (is_known && !manager.starts_with("kubectl") ? owner : other) = true;
  }
  if (owner == other) return Editor::kBothOrUnknown;
  return owner ? Editor::kOwner : Editor::kOther;
}

bool IsDerived(const Tree& object) {
  const std::string owner = TextOf(ControllerOf(object), "kind");
  if (owner == "Pod" || owner == "Node") return true;
  const std::string kind = BuiltInKind(object);
  return IsControlled(object) &&
         std::ranges::any_of(kDerivedKinds, [&kind](const auto& each) {
           return each.first == kind;
         });
}

bool RunsPods(const Tree& object) {
  const std::string kind = BuiltInKind(object);
  const Tree& spec = MemberOf(object, "spec");
  return kind == "Pod" || (!kind.empty() && (spec.contains("template") ||
                                             spec.contains("jobTemplate")));
}

bool IsControlled(const Tree& object) {
  return !ControllerOf(object).is_null() ||
         (BuiltInKind(object) == "Endpoints" && IsSystemMade(object));
}

bool IsSystemMade(const Tree& object) {
  const Tree& managers = ManagersOf(object);
  // Its controller sets no field that could have a manager.
  if (managers.empty())
    return BuiltInKind(object) == "ServiceAccount" &&
           TextOf(object, "metadata", "name") == "default";
  return std::all_of(managers.begin(), managers.end(), IsSystemEntry);
}

}  // namespace strata::readable
