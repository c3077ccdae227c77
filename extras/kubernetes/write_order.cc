#include "extras/kubernetes/write_order.h"

#include <algorithm>
#include <numeric>

#include "extras/kubernetes/object.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

using undo::Action;
using undo::Change;

constexpr char kRestartAdvice[] =
    "restart kube-controller-manager first, unless you have done so since the "
    "deletion: its garbage collector remembers the deleted owners, and may "
    "delete again what they own";
constexpr char kStopAdvice[] =
    "this cancels a deletion that is in progress, so stop "
    "kube-controller-manager until it is written: a running one remembers the "
    "deletion, and may continue it";

// An object never matches this guard, so Reconsider decides.
constexpr int64_t kNoGuard = -1;

// The objects are written stage by stage.
enum Stage : int {
  kHomes,    // namespaces and definitions
  kNeeded,   // accounts, volumes and Services, for tokens, claims and endpoints
  kPassive,  // such as Secrets, claims and roles
  kWorkloads,  // whatever runs Pods
  kCustom,     // an operator acts on them
  // An owner follows what it owns, up to this stage.
  kLastOwners = kCustom + 4,
  // An encrypted object cannot be written without its owners, so it follows
  // every kind that may own it.
  kEncryptedCustom,
  kEncryptedOthers,
  kEncryptedDerived,
  kEncryptedPods,
  kEncryptedData,
  // From then on, the API server needs the Pods that answer for them.
  kAdmission,
  kDeletedAdmission,
  kDeleted,
};

bool IsAdmission(const ObjectKey& place) {
  return place.group == "apiregistration.k8s.io" ||
         (place.group.empty() && (place.resource.starts_with("validating") ||
                                  place.resource.starts_with("mutating")));
}

Stage EncryptedStageOf(const Object& object) {
  if (object.is_custom()) return kEncryptedCustom;
  if (object.is_plain_data() || object.holds_data()) return kEncryptedData;
  if (object.place.Is("pods")) return kEncryptedPods;
  return object.place.has_derived_kind() ? kEncryptedDerived : kEncryptedOthers;
}

Stage StageOf(const Change& change, const Object& object) {
  const ObjectKey& place = object.place;
  if (change.action == Action::kDelete)
    return IsAdmission(place) ? kDeletedAdmission : kDeleted;
  if (IsAdmission(place)) return kAdmission;
  if (place.Is("namespaces") || place.is_definition()) return kHomes;
  if (place.Is("serviceaccounts", "persistentvolumes", "services/specs") &&
      (object.is_readable() || object.is_default()))
    return kNeeded;
  if (!object.is_readable() && change.revives) return EncryptedStageOf(object);
  if (object.is_custom()) return kCustom;
  return readable::RunsPods(object.tree) ? kWorkloads : kPassive;
}

}  // namespace

void MarkObject(std::string_view root, Change* change) {
  if (!undo::IsWrite(change->action)) return;
  const std::string_view current =
      change->current ? *change->current : std::string_view();
  change->alone = IsKubernetesObject(root, change->key, change->value) ||
                  IsKubernetesObject(root, change->key, current);
  if (!change->alone || change->action == Action::kDelete) return;
  change->revives = change->action == Action::kCreate;
  if (change->revives) return;
  const Tree past = readable::DecodeStored(change->value);
  const Tree now = readable::DecodeStored(current);
  change->revives = readable::UidOf(past) != readable::UidOf(now) ||
                    readable::IsTerminating(now);
}

void WriteOrder::Add(const Change& change) {
  const Object object = Object::Of(root_, change.key, change.value);
  const size_t number = steps_.size();
  steps_.push_back({change.key, StageOf(change, object), change.revives});
  for (const Tree& owner : readable::OwnersOf(object.tree)) {
    if (for_kubectl_) break;
    steps_.back().owners.push_back(
        {TextOf(owner, "uid"), TextOf(owner, "kind"), TextOf(owner, "name")});
  }
  if (!change.revives) return;
  // Only a plan that copies bytes replaces an object, and it has `current`.
  if (change.action == Action::kChange &&
      (!change.current ||
       readable::IsTerminating(readable::DecodeStored(*change.current))))
    cancels_deletion_ = true;
  if (object.is_readable()) {
    by_uid_.emplace(readable::UidOf(object.tree), number);
  } else {
    by_name_.emplace(object.place.name, number);
  }
  if (object.is_default()) defaults_.emplace(object.NamespaceKey(), number);
}

void WriteOrder::FindOwners(Step* step) const {
  std::erase_if(step->owners, [&](const Owner& owner) {
    const size_t known = step->owner_steps.size();
    if (const auto found = by_uid_.find(owner.uid); found != by_uid_.end()) {
      step->owner_steps.push_back(found->second);
      return false;
    }

    const auto place = readable::ParseObjectKey(root_, step->key);
    for (auto [at, end] = by_name_.equal_range(owner.name); at != end; ++at) {
      const auto other =
          readable::ParseObjectKey(root_, steps_[at->second].key);
      if (!place || !other || MayBeOwner(*other, owner.kind, place->space))
        step->owner_steps.push_back(at->second);
    }
    return step->owner_steps.size() == known;
  });
}

// Stages only rise, and not beyond kLastOwners, so a cycle of owners ends too.
void WriteOrder::DelayOwners() {
  for (bool again = true; std::exchange(again, false);) {
    for (const Step& step : steps_) {
      const int later = std::min<int>(step.stage + 1, kLastOwners);
      for (const size_t number : step.owner_steps) {
        int& stage = steps_[number].stage;
        if (stage <= kNeeded || stage >= later) continue;
        stage = later;
        again = true;
      }
    }
  }
}

std::string WriteOrder::Settle() {
  bool has_owned = false, may_own = false;
  for (Step& step : steps_) {
    FindOwners(&step);
    has_owned = has_owned || !step.owners.empty();
    may_own = may_own || (step.revives && step.stage >= kWorkloads &&
                          step.stage <= kEncryptedOthers);
    for (auto [at, end] = defaults_.equal_range(step.key); at != end; ++at) {
      step.defaults.push_back(at->second);
      steps_[at->second].is_shared = true;
    }
  }
  DelayOwners();
  if (cancels_deletion_) return kStopAdvice;
  return has_owned || (may_own && !by_name_.empty()) ? kRestartAdvice : "";
}

bool WriteOrder::Detach(const Step& step, Change* change) const {
  const Object object = Object::Of(root_, change->key, change->value);
  Tree others = Tree::array();
  for (const Tree& reference : readable::OwnersOf(object.tree)) {
    if (std::ranges::count(step.owners, TextOf(reference, "uid"),
                           &Owner::uid) == 0)
      others.push_back(reference);
  }
  Tree detached = object.tree;
  detached["metadata"].erase("ownerReferences");
  if (!others.empty()) detached["metadata"]["ownerReferences"] = others;
  auto value = readable::EncodeObject(detached, {object.original()});
  if (!value) return false;
  change->value = *std::move(value);
  return true;
}

// `waits`: the next write begins with a pause.
Status WriteOrder::EmitPut(const Step& step, Change change, const Sink& sink,
                           bool* waits) const {
  // Otherwise EmitSecondWrites writes it whole, after its owners.
  if (!step.owners.empty() && !Detach(step, &change)) return Status::Ok();
  change.alone = !step.is_shared;
  change.pause = std::exchange(*waits, false);
  return sink(std::move(change));
}

Status WriteOrder::EmitSecondWrites(const Load& load, const Sink& sink) const {
  bool waits = true;
  for (size_t number = 0; number < steps_.size(); ++number) {
    const Step& step = steps_[number];
    if (step.owners.empty()) continue;
    ASSIGN_OR_RETURN(Change change, load(number));
    if (Change first = change; Detach(step, &first)) {
      change.action = Action::kChange;
      change.guard = kNoGuard;
      change.revives = false;
      for (const size_t owner : step.owner_steps)
        change.owner_keys.push_back(steps_[owner].key);
    }
    change.pause = std::exchange(waits, false);
    RETURN_IF_ERROR(sink(std::move(change)));
  }
  return Status::Ok();
}

Status WriteOrder::Emit(const Load& load, const Sink& sink) const {
  std::vector<size_t> order(steps_.size());
  std::iota(order.begin(), order.end(), 0);
  const auto stage_of = [this](size_t number) { return steps_[number].stage; };
  std::ranges::stable_sort(order, {}, stage_of);
  const auto deletions =
      std::ranges::lower_bound(order, int{kDeletedAdmission}, {}, stage_of);
  int stage = kHomes;
  bool has_revived = false, waits = false;
  for (auto at = order.begin(); at != deletions; ++at) {
    const Step& step = steps_[*at];
    if (step.is_shared) continue;
    if (std::exchange(stage, step.stage) != step.stage)
      waits = waits || std::exchange(has_revived, false);
    has_revived = has_revived || step.revives;
    std::vector<size_t> together = step.defaults;
    together.insert(together.begin(), *at);
    for (const size_t number : together) {
      ASSIGN_OR_RETURN(Change change, load(number));
      RETURN_IF_ERROR(EmitPut(steps_[number], std::move(change), sink, &waits));
    }
  }
  RETURN_IF_ERROR(EmitSecondWrites(load, sink));
  for (auto at = deletions; at != order.end(); ++at) {
    ASSIGN_OR_RETURN(Change change, load(*at));
    RETURN_IF_ERROR(sink(std::move(change)));
  }
  return Status::Ok();
}

}  // namespace strata::kubernetes
