#include "extras/readable/object_change.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include "extras/readable/intent.h"
#include "extras/readable/object.h"

namespace strata::readable {
namespace {

// An object's managedFields. Borrows from the object, which may be null.
struct ManagedFields {
  explicit ManagedFields(const Tree& object) {
    for (const Tree& entry :
         MemberOf(MemberOf(object, "metadata"), "managedFields")) {
      entries[{TextOf(entry, "manager"), TextOf(entry, "operation"),
               TextOf(entry, "subresource"), TextOf(entry, "apiVersion")}] =
          &entry;
      newest = std::max(newest, TextOf(entry, "time"));
    }
  }

  std::map<std::array<std::string, 4>, const Tree*> entries;
  std::string newest;  // times in UTC compare as text
};

bool GainsFields(const Tree& before, const Tree& after) {
  if (!after.is_object()) return false;
  for (const auto& field : after.items()) {
    const auto old = before.find(field.key());
    if (old == before.end() || GainsFields(*old, field.value())) return true;
  }
  return false;
}

// A write adds its manager's entry, or gives it a later time or more fields.
// Other entries only lose fields. That of `kubectl scale` has no time.
std::string ManagerOf(const Tree& before, const Tree& after) {
  const auto generation = [](const Tree& object) -> const Tree& {
    return MemberOf(MemberOf(object, "metadata"), "generation");
  };
  // An undo brings back old entries, whose managers did not write again.
  if (generation(after) < generation(before)) return "";
  const ManagedFields old(before), now(after);
  std::set<std::string> writers;
  for (const auto& [id, entry] : now.entries) {
    const std::string time = TextOf(*entry, "time");
    if (!time.empty() && time < old.newest) continue;
    const auto found = old.entries.find(id);
    if (found == old.entries.end() || time > TextOf(*found->second, "time") ||
        GainsFields(MemberOf(*found->second, "fieldsV1"),
                    MemberOf(*entry, "fieldsV1")))
      writers.insert(id[0]);
  }
  return writers.size() == 1 ? *writers.begin() : "";
}

Tree WithoutStatus(Tree object) {
  const auto erase = [](Tree* parent, const char* name) {
    if (parent->is_object()) parent->erase(name);
    if (parent->empty()) *parent = nullptr;
  };
  object.erase("status");
  object["metadata"].erase("managedFields");
  const std::string kind = TextOf(object, "kind");
  // Its controller counts rollouts here, when it writes the status.
  if (kind == "Deployment")
    erase(&object["metadata"]["annotations"],
          "deployment.kubernetes.io/revision");
  if (kind == "Lease") erase(&object["spec"], "renewTime");
  return object;
}

// `before` or `after` may be null.
bool IsControllersWork(const Tree& before, const Tree& after) {
  if (before.is_null()) return IsControlled(after) || IsSystemMade(after);
  if (IsDerived(before)) return true;
  // It matters when a claim or a Node goes, whoever has made it.
  const std::string kind = BuiltInKind(before);
  if (after.is_null())
    return IsSystemMade(before) &&
           (kind == "ConfigMap" || kind == "ServiceAccount");
  return UidOf(before) == UidOf(after) &&
         IsTerminating(before) == IsTerminating(after) &&
         ((IsControlled(before) && EditorOf(before, after) == Editor::kOwner) ||
          HasSameIntent(before, after));
}

}  // namespace

ObjectChange CompareObjects(OptionalValue before, OptionalValue after) {
  Tree old = DecodeObject(before.value_or("")).value_or(Tree());
  Tree now = DecodeObject(after.value_or("")).value_or(Tree());
  if ((before && old.is_null()) || (after && now.is_null()))
    return {.encrypted = IsEncrypted(after ? *after : *before)};
  ObjectChange change = {.manager = ManagerOf(old, now)};
  change.by_controller =
      !change.manager.starts_with("kubectl") && IsControllersWork(old, now);
  change.status_only =
      before && after &&
      WithoutStatus(std::move(old)) == WithoutStatus(std::move(now));
  return change;
}

bool IsFolded(const ObjectSelector& objects, std::string_view key,
              const ObjectChange& change) {
  const std::optional<ObjectKey> parts = ParseObjectKey(objects.root(), key);
  if (change.status_only || objects.has_kind() || !parts)
    return change.status_only;
  return change.by_controller || parts->is_transient() ||
         parts->is_helm_record() ||
         (change.encrypted && parts->IsAny(kChurnKinds));
}

}  // namespace strata::readable
