#include "extras/kubernetes/revert_rules.h"

#include <algorithm>
#include <set>

#include "base/cli/strings.h"
#include "base/format.h"
#include "extras/kubernetes/object_planner.h"
#include "extras/kubernetes/write_order.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

std::string_view ValueOf(const std::optional<Record>& record) {
  return record ? (*record)->value : std::string_view();
}

// Its deletion took several revisions, and the last one alone would bring it
// back terminating.
void LeaveIfMarked(const std::string& root, const std::string& flags,
                   undo::Change* change) {
  const Object gone = Object::Of(root, change->key, change->value);
  if (!readable::IsTerminating(gone.tree) || readable::IsDerived(gone.tree))
    return;
  const std::string_view space = gone.place.space;
  change->action = undo::Action::kLeave;
  change->alone = change->revives = false;
  change->value = Format(
      "its deletion began earlier\n"
      "stratactl undo {} {} --before-deletion --etcd-prefix {}{}",
      space.empty() ? "--kubernetes"
                    : Format("--namespace {}", text::ShellWord(space)),
      text::ShellWord(readable::KubectlName(gone.place)),
      text::ShellWord(gone.root), flags);
}

}  // namespace

bool RevertRules::HasObject(const KeyDiff& diff) const {
  if (options_.raw) return false;
  return IsKubernetesObject(options_.root, diff.key(), ValueOf(diff.before)) ||
         IsKubernetesObject(options_.root, diff.key(), ValueOf(diff.after));
}

// What was deleted may come back with its controller, so Review decides.
bool RevertRules::Ignores(const KeyDiff& diff) const {
  if (!HasObject(diff)) return false;
  const Object last =
      Object::Of(options_.root, diff.key(),
                 ValueOf(diff.after ? diff.after : diff.before));
  if (last.place.is_transient()) return true;
  const Tree before = readable::DecodeStored(ValueOf(diff.before));
  const bool deletes = !diff.after || readable::IsTerminating(last.tree) !=
                                          readable::IsTerminating(before);
  if (readable::IsDerived(last.tree) &&
      (!deletes || last.place.IsAny(readable::kChurnKinds)))
    return true;
  // An operator's write of data is reverted only if the user names it.
  if (!deletes && readable::IsControlled(last.tree) &&
      (!options_.is_one || readable::FollowsOwner(last.tree)) &&
      (before.is_null() ||
       readable::EditorOf(before, last.tree) == readable::Editor::kOwner))
    return true;
  return !deletes && last.is_readable() && !before.is_null() &&
         readable::UidOf(before) == readable::UidOf(last.tree) &&
         readable::HasSameIntent(before, last.tree);
}

Status RevertRules::Select(std::vector<undo::RevisionDiff>* revisions) const {
  std::vector<undo::RevisionDiff> selected;
  for (undo::RevisionDiff& revision : *revisions) {
    const size_t erased = std::erase_if(
        revision.keys, [this](const KeyDiff& diff) { return Ignores(diff); });
    if (erased == 0 || !revision.keys.empty())
      selected.push_back(std::move(revision));
  }
  selected.swap(*revisions);
  if (selected.empty() || !revisions->empty()) return Status::Ok();
  return Status(
      Code::kAborted,
      "that changed only a status, or what Kubernetes' controllers maintain, "
      "so nothing was written; revert the edit that caused it, or pass --raw");
}

bool RevertRules::TakeBack(const KeyDiff& diff,
                           std::optional<Record>* state) const {
  if (ValueRules::TakeBack(diff, state)) return true;
  if (!HasObject(diff)) return false;
  const Object before =
      Object::Of(options_.root, diff.key(), ValueOf(diff.before));
  const Object later = Object::Of(options_.root, diff.key(), ValueOf(*state));
  const Tree after = readable::DecodeStored(ValueOf(diff.after));
  if (readable::FollowsOwner(later.tree) &&
      readable::UidOf(later.tree) != readable::UidOf(after) && !options_.is_one)
    return true;  // it has been replaced
  if (after.is_null() || !later.is_readable()) return false;
  if (!diff.before) {
    if (readable::UidOf(after) != readable::UidOf(later.tree) ||
        !readable::HasSameIntent(after, later.tree))
      return false;
    state->reset();
    return true;
  }
  if (!before.is_readable()) return false;
  const auto merged = readable::TakeBackIntent(before.tree, after, later.tree);
  if (!merged) return false;
  const auto value =
      readable::EncodeObject(*merged, {later.original(), before.original()});
  if (!value) return false;
  KeyValue kv = **diff.before;
  kv.value = *value;
  *state = Record::Copy(kv);
  return true;
}

Status RevertRules::JudgeObjects(Revision past, Revision now,
                                 std::vector<undo::Change>* changes) const {
  const auto is_named = [this](std::string_view) { return options_.is_one; };
  ObjectPlanner planner({.root = options_.root,
                         .past = {db_, past},
                         .now = {db_, now},
                         .for_kubectl = options_.for_kubectl,
                         .is_named = is_named,
                         .insists = is_named,
                         .line = {.connection = options_.connection,
                                  .revert = options_.command}});
  for (undo::Change& change : std::exchange(*changes, {})) {
    if (change.action == undo::Action::kCreate && planner.Concerns(change))
      LeaveIfMarked(options_.root, options_.connection, &change);
    ASSIGN_OR_RETURN(const bool stays, planner.Add(&change));
    if (stays) changes->push_back(std::move(change));
  }
  RETURN_IF_ERROR(planner.Settle([changes](const ObjectPlanner::Visit& visit) {
    std::ranges::for_each(*changes, visit);
    return Status::Ok();
  }));
  for (undo::Change& change : *changes) planner.Finish(&change);
  return Status::Ok();
}

// Each kind has a watch cache of its own, so objects of different kinds can
// share a revision. Such a revert stays atomic.
Status RevertRules::OrderObjects(std::vector<undo::Change>* changes) const {
  WriteOrder order(options_.root);
  std::vector<undo::Change*> objects;
  std::set<std::string> kinds;
  for (undo::Change& change : *changes) {
    if (!change.alone) continue;
    order.Add(change);
    objects.push_back(&change);
    const std::string& value = change.current ? *change.current : change.value;
    kinds.emplace(
        Object::Of(options_.root, change.key, value).place.kind_prefix);
  }
  plan_->warning = order.Settle();
  // The empty kind is that of objects whose keys have an unknown form.
  if (objects.size() < 2 ||
      (kinds.size() == objects.size() && !kinds.contains(""))) {
    for (undo::Change* const change : objects) change->alone = false;
    return Status::Ok();
  }
  return order.Emit(
      [&](size_t number) -> StatusOr<undo::Change> { return *objects[number]; },
      [this](undo::Change change) {
        plan_->later.push_back(std::move(change));
        return Status::Ok();
      });
}

Status RevertRules::Review(Revision past, Revision now,
                           std::vector<undo::Change>* changes) const {
  *plan_ = {};
  for (undo::Change& change : *changes) MarkObject(options_.root, &change);
  if (!options_.raw) RETURN_IF_ERROR(JudgeObjects(past, now, changes));
  if (!options_.for_kubectl) return OrderObjects(changes);
  plan_->changes = *changes;
  return Status::Ok();
}

}  // namespace strata::kubernetes
