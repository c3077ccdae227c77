#include "extras/kubernetes/judge.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/format.h"
#include "base/text.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

using enum Verdict::Kind;
using readable::IsTerminating;

constexpr char kOpaque[] =
    "it is encrypted or damaged, so its owners and its status are unknown";
constexpr char kNoDescriptor[] =
    "this build does not know the fields of its kind";
constexpr char kCreatedAgain[] = "it has been deleted and created again";

std::string ControllerText(const Tree& object) {
  const Tree& owner = readable::ControllerOf(object);
  return owner.is_null() ? "Kubernetes maintains it"
                         : Format("{} controls it", OwnerText(owner));
}

bool DeletesClaims(const Tree& set, const char* when) {
  return TextOf(set, "spec", "persistentVolumeClaimRetentionPolicy", when) ==
         "Delete";
}

bool IsFrozen(const Tree& wanted, const Tree& now) {
  const auto differs = [&](const char* name) {
    return MemberOf(wanted, name) != MemberOf(now, name);
  };
  return MemberOf(now, "immutable") == true &&
         (differs("data") || differs("binaryData") || differs("immutable"));
}

std::string WhyDefinitionStays(const Tree& wanted, const Tree& now) {
  for (const Tree& stored : MemberOf(now, "status", "storedVersions")) {
    if (!DefinesVersion(wanted, stored))
      return "objects may be stored in a version that it lacked";
  }
  for (const Tree& version : MemberOf(wanted, "spec", "versions")) {
    if (MemberOf(version, "storage") == true &&
        !StoresVersion(now, MemberOf(version, "name")))
      return "its storage version has been retired";
  }
  return "";
}

// Both were valid versions of one object, so no field differs that can never
// change. What remains are the changes that go only one way, or have effects.
Verdict JudgeBuiltInEdit(const Object& object, const Tree& wanted) {
  const ObjectKey& place = object.place;
  const Tree& now = object.tree;
  const auto differs = [&](const auto&... path) {
    return MemberOf(wanted, path...) != MemberOf(now, path...);
  };
  if (object.is_plain_data() && IsFrozen(wanted, now))
    return {kReplace, "it has become immutable"};

  if (place.Is("persistentvolumes") && differs("spec") &&
      (differs("spec", "capacity") ||
       TextOf(wanted, "spec", "persistentVolumeReclaimPolicy") != "Retain"))
    return {kRisky, "its old spec may not fit the volume, or delete it"};
  if ((place.Is("pods", "persistentvolumeclaims", "persistentvolumes") &&
       differs("spec")) ||
      (place.Is("jobs") &&
       (differs("spec", "template") || differs("spec", "completions"))))
    return {kUpdate, "most of its spec cannot change back"};
  if (place.Is("services/specs") &&
      (differs("spec", "type") || differs("spec", "loadBalancerClass") ||
       AddressesOf(wanted) != AddressesOf(now)))
    return {kUpdate,
            "its type, addresses or node ports differ, which the API server "
            "must allocate"};
  if (place.Is("statefulsets") && DropsClaims(wanted, now))
    return {kRisky,
            "scaling it down would delete claims, by its retention policy"};
  std::string why =
      place.is_definition() ? WhyDefinitionStays(wanted, now) : "";
  return why.empty() ? Verdict() : Verdict{kUpdate, std::move(why)};
}

// Without descriptors, only the metadata can be told from a status.
bool DiffersBeyondMetadata(Tree a, const Tree& b) {
  a["metadata"] = b["metadata"];
  return a != b;
}

StatusOr<bool> CanMixVersions(const Object& now, Facts* facts) {
  if (!now.is_custom()) return false;
  if (!now.tree.contains("status")) return true;
  ASSIGN_OR_RETURN(const auto* definition,
                   facts->Find(Facts::DefinitionKey(now)));
  return TextOf(definition->tree, "spec", "conversion", "strategy") == "None";
}

StatusOr<Verdict> JudgeOpaque(const Object& past, const Object& now,
                              const Circumstances& around) {
  if (!now.is_plain_data()) return Verdict{kUnknown, kOpaque};
  if (now.is_default()) return Verdict{kControlled, ControllerText(now.tree)};
  ASSIGN_OR_RETURN(std::string why, around.facts->WhyUnreadable(past, &now));
  if (!why.empty()) return Verdict{kUnknown, why};
  ASSIGN_OR_RETURN(const bool again, around.facts->WasCreatedAgain(now.key));
  if (again) return Verdict{kReplace, kCreatedAgain};
  ASSIGN_OR_RETURN(why, around.admission->WhyChecked(now, past.tree));
  if (why.empty()) return Verdict();
  return Verdict{kUnknown,
                 Format("{}, but an encrypted object has no manifest", why)};
}

// Returns a verdict if a controller may have made the difference, and nullopt
// if a person has.
std::optional<Verdict> JudgeControllersEdit(const Object& past,
                                            const Object& now, bool insists) {
  using readable::Editor;
  // Endpoints that a person had written go back, even if a controller has
  // overwritten them because their Service got a selector.
  if (now.place.Is("services/endpoints") && !readable::IsDerived(past.tree))
    return std::nullopt;
  for (const Tree* tree : {&now.tree, &past.tree}) {
    if (readable::IsDerived(*tree))
      return Verdict{kControlled, ControllerText(*tree)};
  }
  if ((now.is_plain_data() || now.is_default()) &&
      readable::IsSystemMade(past.tree) && readable::IsSystemMade(now.tree))
    return Verdict{kControlled, ControllerText(now.tree)};
  if (!readable::IsControlled(now.tree) || insists) return std::nullopt;
  const Editor editor = readable::EditorOf(past.tree, now.tree);
  if (editor == Editor::kOther) return std::nullopt;
  if (editor == Editor::kOwner && readable::FollowsOwner(now.tree))
    return Verdict{kControlled, ControllerText(now.tree)};
  return Verdict{kRisky, Format("{}, and its operator may have changed it on "
                                "purpose, as when it renews a key",
                                ControllerText(now.tree))};
}

// Judges an object that has its old intent. If kubectl has restored that, its
// managedFields still go back, so that Helm's next apply does not conflict.
Verdict JudgeSame(const Object& past, const Object& now, const Tree& wanted) {
  auto value =
      wanted == now.tree
          ? std::nullopt
          : readable::EncodeObject(wanted, {now.original(), past.original()});
  return value ? Verdict{.value = std::move(value), .only_records = true}
               : Verdict{kSame};
}

// The store cannot give a living object another UID. An update can give it the
// old content, unless that differs in a field that never changes. The usual
// such fields are found here; the API server refuses the others.
Verdict JudgeCreatedAgain(const Object& past, const Object& now,
                          const Tree& wanted) {
  const auto differs = [&](const auto&... path) {
    return MemberOf(past.tree, path...) != MemberOf(now.tree, path...);
  };
  if (IsTerminating(now.tree))
    return {kLeave, Format("{}, and the new one is being deleted; repeat the "
                           "undo once that is gone",
                           kCreatedAgain)};
  if (now.place.Is("persistentvolumeclaims") && differs("spec", "volumeName"))
    return {kReplace, Format("{} on another volume, which may have new data; "
                             "stop its Pods first",
                             kCreatedAgain)};
  if (readable::IsControlled(past.tree) && !readable::IsControlled(now.tree))
    return {kReplace, Format("{}, without its owner", kCreatedAgain)};
  if (readable::HasSameIntent(past.tree, now.tree))
    return JudgeSame(past, now, wanted);
  if (!now.is_custom() &&
      (now.place.Is("jobs", "pods") || differs("roleRef") || differs("type") ||
       (readable::RunsPods(now.tree) && differs("spec", "selector")) ||
       differs("spec", "clusterIP")))
    return {kReplace, kCreatedAgain};
  Verdict edit = JudgeBuiltInEdit(now, wanted);
  if (edit.kind != kWrite) return edit;
  return {kUpdate, Format("{}; if the API server refuses the update, delete it "
                          "and repeat the undo",
                          kCreatedAgain)};
}

// Judges an object that still has its UID, but not its old intent.
StatusOr<Verdict> JudgeEdit(const Object& past, const Object& now,
                            const Tree& wanted, const Circumstances& around) {
  const bool revives = IsTerminating(now.tree) && !IsTerminating(past.tree);
  // With the same intent, the two differ only in their stored version.
  const bool same = !revives && readable::HasSameIntent(past.tree, now.tree);
  if (revives && now.place.Is("pods"))
    return Verdict{kCreate,
                   "its node is stopping it, so wait until it is gone"};
  ASSIGN_OR_RETURN(std::string why, around.facts->WhyUnreadable(past, &now));
  if (!why.empty()) return Verdict{same ? kSame : kUnknown, why};
  if (past.tree["apiVersion"] != now.tree["apiVersion"]) {
    ASSIGN_OR_RETURN(const bool mixes, CanMixVersions(now, around.facts));
    if (!mixes)
      return Verdict{same ? kSame : kUpdate,
                     "it is stored in another version now"};
  }
  if (Verdict edit = JudgeBuiltInEdit(now, wanted); edit.kind != kWrite)
    return edit;
  // Only the store can stop a deletion.
  if (!revives) {
    ASSIGN_OR_RETURN(why, around.admission->WhyChecked(now, wanted));
    if (!why.empty()) return Verdict{same ? kSame : kUpdate, why};
  }
  Verdict verdict = {.value = Restore(past, now), .revives = revives};
  if (!verdict.value)
    return Verdict{kUpdate, "it is stored in another encoding now"};
  return verdict;
}

StatusOr<Verdict> JudgeChanged(const Object& past, const Object& now,
                               const Circumstances& around) {
  if (!past.is_readable() || !now.is_readable())
    return JudgeOpaque(past, now, around);
  const bool same_uid = readable::UidOf(past.tree) == readable::UidOf(now.tree);
  const bool revives =
      same_uid && IsTerminating(now.tree) && !IsTerminating(past.tree);
  const Tree wanted = readable::RestoreIntent(past.tree, now.tree);
  const bool same = !revives && readable::HasSameIntent(past.tree, now.tree);
  const bool same_version = past.tree["apiVersion"] == now.tree["apiVersion"];
  if (same && same_uid && (same_version || !now.is_custom()))
    return JudgeSame(past, now, wanted);
  if (!revives || (now.place.Is("pods") && readable::IsDerived(now.tree))) {
    auto verdict = JudgeControllersEdit(past, now, around.insists || same);
    if (verdict) return *std::move(verdict);
  }
  if (readable::LacksDescriptor(now.value) &&
      DiffersBeyondMetadata(past.tree, now.tree))
    return Verdict{kUnknown, kNoDescriptor};
  if (!same_uid) return JudgeCreatedAgain(past, now, wanted);
  return JudgeEdit(past, now, wanted, around);
}

Verdict JudgeNew(const Object& now) {
  if (now.place.is_helm_record() && !now.is_readable()) return {};
  if (readable::FollowsOwner(now.tree) || now.is_default() ||
      (readable::IsSystemMade(now.tree) && !now.holds_data()))
    return {kControlled, ControllerText(now.tree)};
  if (!now.is_readable())
    return {kDelete, "it is new, but encrypted, so its owners are unknown"};
  if (IsTerminating(now.tree))
    return {kControlled, "it is already being deleted"};
  if (now.holds_data()) return {kDelete, "it is new, but may hold data"};
  if (readable::IsControlled(now.tree))
    return {kDelete, Format("it is new, but {}", ControllerText(now.tree))};
  if (now.place.Is("pods", "minions"))
    return {kDelete, "it is new, but may be running"};
  if (now.place.Is("horizontalpodautoscalers") &&
      MemberOf(now.tree, "status").contains("lastScaleTime"))
    return {kDelete,
            "it is new, but has set replicas, which you must scale back after "
            "its deletion"};
  if (const Tree& type = MemberOf(now.tree, "spec", "type");
      now.place.Is("services/specs") &&
      (type == "NodePort" || type == "LoadBalancer"))
    return {kDelete, "it is new, but only the API server frees its node ports"};
  if (DeletesClaims(now.tree, "whenDeleted"))
    return {kDelete, "it is new, but its claims would go with it"};
  if (!MemberOf(now.tree, "metadata", "finalizers").empty())
    return {kDelete, "it is new, but has finalizers"};
  return {};
}

// What it did between the past and its deletion has happened: a job has run, a
// claim was bound. So it comes back as its last version, with the past's
// intent.
StatusOr<std::string> WithLastStatus(const Object& past, Facts* facts) {
  // The status of a terminating Pod or custom resource tells of its shutdown.
  ASSIGN_OR_RETURN(const auto record,
                   facts->LastVersion(past, /*marked=*/past.holds_data()));
  if (!record) return std::string(past.value);
  const Object last = Object::Of(past.root, past.key, (*record)->value);
  if (last.tree["apiVersion"] != past.tree["apiVersion"])
    return std::string(past.value);
  Tree restored = readable::RestoreIntent(past.tree, last.tree);
  // A volume does not shrink, and its last policy decided about its data.
  if (past.holds_data() && last.tree.contains("spec"))
    restored["spec"] = last.tree["spec"];
  return readable::EncodeObject(restored, {last.original(), past.original()})
      .value_or(std::string(past.value));
}

Status CheckVolume(const Object& claim, Facts* facts, Verdict* verdict) {
  const std::string name = TextOf(claim.tree, "spec", "volumeName");
  if (name.empty()) return Status::Ok();
  const std::string key = claim.root + "persistentvolumes/" + name;
  ASSIGN_OR_RETURN(const auto* volume, facts->Find(key));
  const auto is_for_another = [&](const char* field) {
    const std::string holder = TextOf(volume->tree, "spec", "claimRef", field);
    return !holder.empty() && holder != TextOf(claim.tree, "metadata", field);
  };
  if (!volume->exists) {
    verdict->needs.push_back(key);
  } else if (volume->tree.is_null()) {
    *verdict = {kUnknown, "its volume cannot be read"};
  } else if (is_for_another("uid") || is_for_another("name") ||
             is_for_another("namespace")) {
    *verdict = {kLeave, Format("its volume {} belongs to another claim now",
                               Quoted(name))};
  } else if (const std::string phase = TextOf(volume->tree, "status", "phase");
             (phase == "Released" || phase == "Failed") &&
             TextOf(volume->tree, "spec", "persistentVolumeReclaimPolicy") !=
                 "Retain") {
    *verdict = {
        kLeave,
        Format(
            "its volume {} is released, and its policy deletes it; if its data "
            "is still there, set the policy to Retain and repeat the undo",
            Quoted(name))};
  }
  return Status::Ok();
}

// Together with its namespace, an object has its owners whoever they are.
StatusOr<bool> CanReviveOpaque(const Object& past, Facts* facts) {
  if (past.is_plain_data() || past.place.Is("namespaces")) return true;
  if (past.place.space.empty() || past.is_custom() || past.holds_data() ||
      past.place.Is("pods", "jobs", "cronjobs", "services/specs"))
    return false;
  ASSIGN_OR_RETURN(const auto* space, facts->Find(past.NamespaceKey()));
  return !space->exists;
}

StatusOr<Verdict> JudgeGone(const Object& past, Facts* facts) {
  const ObjectKey& place = past.place;
  // Old endpoints would send traffic to whoever has those addresses now.
  if (readable::IsControlled(past.tree) &&
      place.Is("pods", "endpointslices", "services/endpoints"))
    return Verdict{kControlled, ControllerText(past.tree)};
  if (!past.is_readable()) {
    ASSIGN_OR_RETURN(const bool can, CanReviveOpaque(past, facts));
    if (!can) return Verdict{kUnknown, kOpaque};
  }
  ASSIGN_OR_RETURN(const std::string unreadable,
                   facts->WhyUnreadable(past, nullptr));
  if (!unreadable.empty()) return Verdict{kUnknown, unreadable};
  Verdict verdict = {.revives = true};
  const bool has_addresses = place.Is("services/specs", "minions");
  if (!has_addresses && !place.Is("cronjobs", "jobs", "persistentvolumeclaims",
                                  "persistentvolumes")) {
    if (!past.is_custom() && !place.Is("pods")) return verdict;
    ASSIGN_OR_RETURN(verdict.value, WithLastStatus(past, facts));
    return verdict;
  }
  if (readable::LacksDescriptor(past.value))
    return Verdict{kUnknown, kNoDescriptor};
  if (has_addresses) {
    ASSIGN_OR_RETURN(const std::string taken, facts->WhyTaken(past));
    return taken.empty()
               ? verdict
               : Verdict{
                     kCreate,
                     Format("{}; free that and repeat the undo, or create it "
                            "again, with another node port if it has one",
                            taken)};
  }
  ASSIGN_OR_RETURN(const std::string value, WithLastStatus(past, facts));
  verdict.value = value;
  const Object last = Object::Of(past.root, past.key, value);
  if (place.Is("persistentvolumes") &&
      TextOf(last.tree, "spec", "persistentVolumeReclaimPolicy") != "Retain")
    return Verdict{kCreate, "its reclaim policy may have deleted its data"};
  if (MemberOf(last.tree, "spec").contains("ttlSecondsAfterFinished") &&
      MemberOf(last.tree, "status").contains("completionTime"))
    return Verdict{kControlled,
                   "it has finished, and Kubernetes deletes it after its TTL"};
  if (place.Is("persistentvolumeclaims"))
    RETURN_IF_ERROR(CheckVolume(last, facts, &verdict));
  return verdict;
}

// Whether the Service of these endpoints has a selector. For past endpoints the
// past Service counts, since the mistake may have been to add the selector.
StatusOr<bool> HasSelector(const Object& endpoints, bool is_past,
                           Facts* facts) {
  const std::string key =
      (endpoints.root + "services/specs/")
          .append(endpoints.key.substr(endpoints.place.kind_prefix.size()));
  Tree service;
  if (is_past) {
    ASSIGN_OR_RETURN(service, facts->FindPast(key));
  }
  if (service.is_null()) {
    ASSIGN_OR_RETURN(const auto* present, facts->Find(key));
    service = present->tree;
  }
  return !MemberOf(service, "spec", "selector").empty();
}

// Empty unless the object is the token of an account.
std::string AccountKeyOf(const Object& token) {
  if (TextOf(token.tree, "type") != "kubernetes.io/service-account-token")
    return "";
  return (token.root + "serviceaccounts/").append(token.place.space) + "/" +
         TextOf(token.tree, "metadata", "annotations",
                "kubernetes.io/service-account.name");
}

// Adds what must exist before the object does, unless it is there.
Status FindNeeds(const Object& past, Facts* facts, Verdict* verdict) {
  std::vector<std::string> homes;
  if (!past.place.space.empty()) homes.push_back(past.NamespaceKey());
  if (past.is_custom()) homes.push_back(Facts::DefinitionKey(past));
  for (const std::string& key : homes) {
    ASSIGN_OR_RETURN(const auto* home, facts->Find(key));
    if (!home->exists && !home->never_existed) verdict->needs.push_back(key);
  }
  const std::string account = AccountKeyOf(past);
  if (account.empty()) return Status::Ok();
  ASSIGN_OR_RETURN(const auto* found, facts->Find(account));
  if (!found->exists) verdict->needs.push_back(account);
  return Status::Ok();
}

// A token is valid only for the UID of its account, and the token controller
// deletes it if that has changed.
StatusOr<Verdict> JudgeToken(const Object& past, Facts* facts) {
  const std::string key = AccountKeyOf(past);
  if (key.empty()) return Verdict();
  const std::string uid = TextOf(past.tree, "metadata", "annotations",
                                 "kubernetes.io/service-account.uid");
  ASSIGN_OR_RETURN(const auto* account, facts->Find(key));
  if (!account->exists || account->tree.is_null() || uid.empty() ||
      readable::UidOf(account->tree) == uid)
    return Verdict();
  return Verdict{
      .kind = kLeave,
      .reason =
          "its account has been created again, so the old token would not be "
          "valid; to get both back, delete the account and repeat the undo",
      .command = DeleteCommand(*readable::ParseObjectKey(past.root, key))};
}

// Empty unless the object's kind or origin shows that it is derived.
StatusOr<std::string> WhyDerived(const Object& object, bool is_past,
                                 Facts* facts) {
  if (object.place.Is("jobs", "pods") && object.is_helm_hook())
    return std::string("it is a hook that Helm runs");
  bool derived = object.place.is_transient();
  if (object.place.Is("services/endpoints") &&
      !readable::IsControlled(object.tree)) {
    ASSIGN_OR_RETURN(derived, HasSelector(object, is_past, facts));
  }
  return derived ? ControllerText(object.tree) : std::string();
}

}  // namespace

bool DropsClaims(const Tree& past, const Tree& now) {
  return (DeletesClaims(past, "whenScaled") ||
          DeletesClaims(now, "whenScaled")) &&
         (MemberOf(past, "spec", "replicas") <
              MemberOf(now, "spec", "replicas") ||
          MemberOf(past, "spec", "ordinals") !=
              MemberOf(now, "spec", "ordinals"));
}

std::string OwnerText(const Tree& reference) {
  return Printable(
      Format("{} {}", TextOf(reference, "kind"), TextOf(reference, "name")),
      512);
}

StatusOr<Verdict> Judge(const Object* past, const Object* now,
                        const Circumstances& around) {
  const Object& any = past != nullptr ? *past : *now;
  if (any.place.resource.empty())
    return Verdict{kUnknown,
                   "it is a Kubernetes object, but not under --etcd-prefix"};
  if (past == nullptr && any.is_helm_hook() &&
      MemberOf(any.tree, "status").contains("active") && any.place.Is("jobs"))
    return Verdict{kDelete, "it is a new hook of Helm, and it still runs"};
  ASSIGN_OR_RETURN(std::string why,
                   WhyDerived(any, past != nullptr, around.facts));
  if (!why.empty()) return Verdict{kControlled, why};
  if (past == nullptr) {
    if (Verdict verdict = JudgeNew(*now); verdict.kind != kWrite)
      return verdict;
    ASSIGN_OR_RETURN(why, around.admission->WhyDeletionIsChecked(*now));
    return why.empty() ? Verdict()
                       : Verdict{kDelete, Format("it is new, but {}", why)};
  }
  if (now == nullptr && any.place.Is("minions") && !around.insists)
    return Verdict{kName,
                   "its machine may be gone; if that still runs, restart its "
                   "kubelet or bring the Node back"};
  ASSIGN_OR_RETURN(Verdict verdict, JudgeToken(*past, around.facts));
  if (verdict.kind != kWrite) return verdict;
  ASSIGN_OR_RETURN(verdict, now != nullptr ? JudgeChanged(*past, *now, around)
                                           : JudgeGone(*past, around.facts));
  if (verdict.kind == kWrite || verdict.kind == kUpdate) {
    ASSIGN_OR_RETURN(why, around.admission->WhyBlocksItself(*past));
    if (!why.empty()) return Verdict{kName, why};
  }
  if (verdict.revives)
    RETURN_IF_ERROR(FindNeeds(*past, around.facts, &verdict));
  return verdict;
}

}  // namespace strata::kubernetes
