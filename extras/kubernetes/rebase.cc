#include "extras/kubernetes/rebase.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/json/json.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

using readable::OwnersOf;
using readable::UidOf;
using undo::Change;
using undo::Fate;

Object Decoded(std::string_view key, std::string_view value) {
  return {key, value, readable::DecodeStored(value)};
}

const Tree* FindOwner(const Tree& references, const Tree& wanted) {
  for (const Tree& each : references) {
    if (TextOf(each, "uid") == TextOf(wanted, "uid")) return &each;
  }
  return nullptr;
}

// The garbage collector would delete an object whose owner has not come back.
StatusOr<bool> IsBack(Db* db, const Change& change, const Tree& reference) {
  for (const std::string& key : change.owner_keys) {
    if (!key.ends_with("/" + TextOf(reference, "name"))) continue;
    ASSIGN_OR_RETURN(const auto record, db->Get(key));
    if (!record) continue;
    const Tree owner = readable::DecodeStored((*record)->value);
    if (owner.is_null() || UidOf(owner) == TextOf(reference, "uid"))
      return true;
  }
  return false;
}

// The second write of an object. A controller may have adopted the object
// since the first, and then there is nothing to do.
StatusOr<Fate> AddOwners(Db* db, const KeyValue& now, Change* change) {
  const Object planned = Decoded(now.key, change->value);
  const Object current = Decoded(now.key, now.value);
  if (!current.is_readable() || UidOf(planned.tree) != UidOf(current.tree))
    return Fate::kWritten;
  const Tree& present = OwnersOf(current.tree);
  const bool has_controller =
      MemberOf(readable::ControllerOf(current.tree), "controller") == true;
  Tree references = Tree::array();
  for (const Tree& reference : OwnersOf(planned.tree)) {
    if (const Tree* const same = FindOwner(present, reference)) {
      references.push_back(*same);
    } else if (!has_controller || MemberOf(reference, "controller") != true) {
      ASSIGN_OR_RETURN(const bool is_back, IsBack(db, *change, reference));
      if (is_back) references.push_back(reference);
    }
  }
  for (const Tree& reference : present) {
    if (FindOwner(references, reference) == nullptr)
      references.push_back(reference);
  }
  if (references.size() <= present.size()) return Fate::kWritten;
  Tree object = current.tree;
  object["metadata"]["ownerReferences"] = std::move(references);
  auto value =
      readable::EncodeObject(object, {current.original(), planned.original()});
  if (!value) return Fate::kConflict;
  change->value = *std::move(value);
  change->guard = now.mod_revision.value();
  return Fate::kPending;
}

// Whether the object that is in the way of a deleted one is its equal, which
// the controller has made first.
bool IsRemade(std::string_view root, const KeyValue& now) {
  const Object object = Object::Of(root, now.key, now.value);
  return object.is_readable() ? readable::IsDerived(object.tree)
                              : object.place.has_derived_kind();
}

}  // namespace

uint64_t HashIntent(const Tree& object) {
  Tree intent = readable::IntentOf(object);
  for (const char* name :
       {"uid", "ownerReferences", "finalizers", "deletionTimestamp"})
    intent["metadata"][name] = MemberOf(object, "metadata", name);
  return std::hash<std::string>()(DumpJson(intent)) | 1;
}

Fate Rebase(const KeyValue& now, Change* change) {
  const Object current = Decoded(now.key, now.value);
  if (!current.is_readable()) return Fate::kConflict;
  const bool untouched = HashIntent(current.tree) == change->intent;
  if (undo::IsPut(change->action)) {
    const Object planned = Decoded(now.key, change->value);
    if (!planned.is_readable() || UidOf(planned.tree) != UidOf(current.tree))
      return Fate::kConflict;
    std::optional<std::string> value = Restore(planned, current);
    if (value && untouched && HasLostOwners(planned.tree, current.tree))
      value = WithOwnersOf(planned, Decoded(now.key, *value));
    if (value == now.value) return Fate::kWritten;
    if (!value || !untouched) return Fate::kConflict;
    change->value = *std::move(value);
  }
  if (!untouched) return Fate::kConflict;
  change->guard = now.mod_revision.value();
  return Fate::kPending;
}

StatusOr<Fate> Reconsider(Db* db, std::string_view root, Change* change) {
  const bool is_second = undo::IsSecondWrite(*change);
  if (root.empty() && !is_second) return Fate::kConflict;
  ASSIGN_OR_RETURN(const auto now, db->Get(change->key));
  if (is_second) return now ? AddOwners(db, **now, change) : Fate::kWritten;
  if (!now || !IsKubernetesObject(root, change->key, (*now)->value))
    return Fate::kConflict;
  if (change->guard == 0 && IsRemade(root, **now)) return Fate::kWritten;
  return Rebase(**now, change);
}

}  // namespace strata::kubernetes
