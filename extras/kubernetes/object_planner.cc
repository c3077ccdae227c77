#include "extras/kubernetes/object_planner.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/format.h"
#include "base/json/json.h"
#include "base/text.h"
#include "extras/kubernetes/rebase.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

using undo::Action;
using undo::Change;

// Of webhooks, an APIService, or a definition's conversion.
std::set<std::string> BundlesOf(const Tree& object) {
  std::set<std::string> bundles = {
      TextOf(object, "spec", "caBundle"),
      TextOf(object, "spec", "conversion", "webhookClientConfig", "caBundle")};
  for (const Tree& hook : MemberOf(object, "webhooks"))
    bundles.insert(TextOf(hook, "clientConfig", "caBundle"));
  bundles.erase("");
  return bundles;
}

// Whether managedFields show that someone has set the replicas since the past.
bool HasSetReplicas(const Tree& past, const Tree& now) {
  const Tree& old = MemberOf(past, "metadata", "managedFields");
  const Tree& entries = MemberOf(now, "metadata", "managedFields");
  return std::any_of(entries.begin(), entries.end(), [&](const Tree& entry) {
    return MemberOf(entry, "fieldsV1", "f:spec").contains("f:replicas") &&
           std::find(old.begin(), old.end(), entry) == old.end();
  });
}

bool BlocksRollout(const Object& object) {
  const Tree& conditions = MemberOf(object.tree, "status", "conditions");
  return object.place.Is("pods") &&
         TextOf(readable::ControllerOf(object.tree), "kind") == "StatefulSet" &&
         std::none_of(conditions.begin(), conditions.end(),
                      [](const Tree& each) {
                        return TextOf(each, "type") == "Ready" &&
                               TextOf(each, "status") == "True";
                      });
}

// The object that an update with the intent of `past` would send. It is only
// printed, so JSON serves if the two are stored in different encodings.
std::string UpdateFor(const Object& past, const Object& now) {
  if (auto value = Restore(past, now)) return *std::move(value);
  Tree object = readable::RestoreIntent(past.tree, now.tree);
  object["apiVersion"] = past.tree["apiVersion"];
  return DumpJson(object);
}

}  // namespace

bool ObjectPlanner::Concerns(const Change& change) const {
  const std::string& root = options_.root;
  if (change.action == Action::kUnknown) return change.key.starts_with(root);
  return (change.action == Action::kLeaseGone &&
          change.key.starts_with(root + "events/")) ||
         IsKubernetesObject(root, change.key, change.value) ||
         (change.current &&
          IsKubernetesObject(root, change.key, *change.current));
}

// Nothing is lost with the past of what an undo would not restore.
bool ObjectPlanner::AddGap(Change* change) {
  const auto kind = KindOf(options_.root, change->key, change->gap_end);
  lacks_secrets_ = lacks_secrets_ || (kind && kind->Is("secrets"));
  if (!kind || options_.is_named(change->key)) return true;
  if (kind->IsAny(readable::kChurnKinds)) {
    change->action = Action::kControlled;
  } else if (kind->Is("secrets") && kind->name.empty()) {
    change->value +=
        "; `keep set --kubernetes --with-secrets` keeps Secrets, and so Helm's "
        "releases";
  }
  return !kind->is_transient();
}

StatusOr<bool> ObjectPlanner::Add(Change* change) {
  const std::string& key = change->key;
  if (!Concerns(*change)) return true;
  if (change->action == Action::kUnknown) return AddGap(change);
  if (!undo::IsWrite(change->action))
    return !key.starts_with(options_.root + "events/");
  ASSIGN_OR_RETURN(const bool stays, SettleHelmRecord(change));
  if (!stays) return false;
  RETURN_IF_ERROR(KeepAutoscaledReplicas(change));
  return AddObject(change);
}

// A chart that has an autoscaler omits the replicas. If Helm applies it on the
// server, they have no manager, and the API server records none when they are
// scaled either. So managedFields cannot show that an autoscaler has set them.
Status ObjectPlanner::KeepAutoscaledReplicas(Change* change) {
  if (!undo::IsPut(change->action) || !change->current) return Status::Ok();
  const Object now = Object::Of(options_.root, change->key, *change->current);
  const Tree& replicas = MemberOf(now.tree, "spec", "replicas");
  // An autoscaler does not scale to 0, and does not raise that again.
  if (!replicas.is_number() || replicas == 0) return Status::Ok();
  const Object past = Object::Of(options_.root, change->key, change->value);
  const Tree& old = MemberOf(past.tree, "spec", "replicas");
  if (!old.is_number() || old == replicas ||
      HasSetReplicas(past.tree, now.tree))
    return Status::Ok();
  const StatusOr<bool> is_autoscaled = facts_.IsAutoscaled(now);
  if (is_autoscaled.status().code() == Code::kPermissionDenied)
    return Status::Ok();
  RETURN_IF_ERROR(is_autoscaled.status());
  if (!*is_autoscaled) return Status::Ok();
  Tree scaled = past.tree;
  scaled["spec"]["replicas"] = replicas;
  if (auto value = readable::EncodeObject(scaled, {past.original()}))
    change->value = *std::move(value);
  return Status::Ok();
}

// Lists fold Helm's records, so the revision before a listed change is in the
// middle of an operation. Helm would refuse to work with that record, so it
// goes back to before the operation.
StatusOr<bool> ObjectPlanner::SettleHelmRecord(Change* change) {
  if (!undo::IsPut(change->action) ||
      change->key.find(readable::kHelmRecord) == std::string::npos)
    return true;
  const Object record = Object::Of(options_.root, change->key, change->value);
  if (!record.place.is_helm_record()) return true;
  // The newer records stay, and only one may be deployed.
  if (options_.keep_new && change->current) return false;
  ASSIGN_OR_RETURN(const bool pending, facts_.WasPending(record));
  if (pending) {
    change->action = Action::kDelete;
    change->value.clear();
    return change->current.has_value();
  }
  if (HelmStatusOf(record.tree) != "uninstalling") return true;
  ASSIGN_OR_RETURN(const auto earlier, facts_.BeforeUninstall(change->key));
  if (earlier) change->value = (*earlier)->value;
  return true;
}

StatusOr<Verdict> ObjectPlanner::Decide(const Object* past, const Object* now) {
  using enum Verdict::Kind;
  const std::string_view key = (past != nullptr ? past : now)->key;
  const bool insists = options_.insists(key);
  const bool is_edit = past != nullptr && now != nullptr &&
                       past->is_readable() && now->is_readable();
  StatusOr<Verdict> judged = Judge(past, now, {&facts_, &admission_, insists});
  if (judged.status().code() == Code::kPermissionDenied)
    judged = Verdict{kUnknown, kDeniedReason};
  ASSIGN_OR_RETURN(Verdict verdict, std::move(judged));
  if (verdict.kind == kWrite && !insists && options_.is_doubtful != nullptr &&
      options_.is_doubtful(key))
    return Verdict{kName,
                   "it is encrypted, so it does not show whether it went with "
                   "the deleted object"};
  if (!is_edit) return verdict;
  if (!options_.for_kubectl) {
    RETURN_IF_ERROR(RestoreLostOwners(*past, *now, &verdict));
  } else if (verdict.only_records) {
    verdict = {kSame};
  } else if (verdict.kind == kUpdate || Overrides(std::string(key), verdict)) {
    verdict = {.value = UpdateFor(*past, *now)};
  }
  return verdict;
}

// An object that came back lacks its owners until its second write. If that was
// never made, because of an interruption or a conflict, this makes up for it.
Status ObjectPlanner::RestoreLostOwners(const Object& past, const Object& now,
                                        Verdict* verdict) {
  using enum Verdict::Kind;
  if (verdict->kind > kControlled || verdict->revives ||
      !HasLostOwners(past.tree, now.tree))
    return Status::Ok();
  ASSIGN_OR_RETURN(const bool has_come_back, facts_.WasCreatedAgain(now.key));
  if (!has_come_back) return Status::Ok();
  const std::string base = verdict->value.value_or(std::string(now.value));
  auto value = WithOwnersOf(past, Object::Of(now.root, now.key, base));
  if (!value) return Status::Ok();
  const bool only_records = verdict->kind != kWrite || verdict->only_records;
  *verdict = {.value = std::move(value), .only_records = only_records};
  revivals_.Add(past, {}, /*is_living=*/true);
  return Status::Ok();
}

// A revert names a revision, in which the user may not have seen that object.
bool ObjectPlanner::Overrides(const std::string& key, const Verdict& verdict) {
  if (verdict.kind != Verdict::Kind::kRisky || !options_.for_kubectl ||
      !options_.line.revert.empty() || !options_.insists(key))
    return false;
  warnings_.push_back(Format("the manifest of {} may do harm: {}", Quoted(key),
                             verdict.reason));
  return true;
}

StatusOr<bool> ObjectPlanner::AddObject(Change* change) {
  using enum Verdict::Kind;
  const std::string& key = change->key;
  std::optional<Object> past, now;
  if (undo::IsPut(change->action))
    past = Object::Of(options_.root, key, change->value);
  if (change->current) now = Object::Of(options_.root, key, *change->current);
  const ObjectKey place = (past ? past : now)->place;
  ASSIGN_OR_RETURN(Verdict verdict,
                   Decide(past ? &*past : nullptr, now ? &*now : nullptr));
  NoteHiddenOwners(past ? &*past : nullptr, now ? &*now : nullptr, verdict);
  if (verdict.kind == kSame) {
    *change = {Action::kControlled, key,
               "it has its old content; --raw also restores its UID, status "
               "and assigned fields"};
    return options_.is_named(key);
  }
  NoteRisks(past ? &*past : nullptr, now ? &*now : nullptr, verdict);
  if ((verdict.kind == kReplace || (!past && verdict.kind != kControlled)) &&
      !place.name.empty())
    delete_commands_[key] = DeleteCommand(place);
  if (now && verdict.kind == kControlled && BlocksRollout(*now)) {
    verdict.reason +=
        ", but replaces it only once it is ready; if it stays broken, delete "
        "it";
    delete_commands_[key] = DeleteCommand(place);
  }
  if (verdict.kind == kDelete && !readable::OwnersOf(now->tree).empty())
    new_and_owned_[key] = readable::UidOf(now->tree);
  if (verdict.kind != kWrite) {
    Leave(verdict, change);
    return change->action == Action::kLeave || !place.Is("events");
  }
  if (now && now->is_readable()) change->intent = HashIntent(now->tree);
  if (!past && !place.is_helm_record()) deletions_.AddCandidate(*now);
  if (verdict.revives)
    revivals_.Add(*past, std::move(verdict.needs), /*is_living=*/false);
  change->revives = verdict.revives;
  if (!now && place.is_definition()) facts_.Expect(key, past->tree);
  if (verdict.value) change->value = *std::move(verdict.value);
  return true;
}

// An encrypted object comes back with its old references, which nobody can read
// or correct. If its owner has another UID now, the collector deletes it again.
void ObjectPlanner::NoteHiddenOwners(const Object* past, const Object* now,
                                     const Verdict& verdict) {
  if (past == nullptr || past->place.is_helm_record()) return;
  if (!past->is_readable()) {
    if (verdict.revives && !options_.insists(past->key))
      encrypted_.emplace(past->place.space, past->key);
  } else if (now != nullptr && now->is_readable() && !now->is_plain_data() &&
             readable::UidOf(past->tree) != readable::UidOf(now->tree) &&
             verdict.kind != Verdict::Kind::kControlled &&
             !now->is_helm_hook() && !now->is_default()) {
    replaced_.emplace(now->place.space, now->key);
  }
}

void ObjectPlanner::NoteRisks(const Object* past, const Object* now,
                              const Verdict& verdict) {
  using enum Verdict::Kind;
  const Object& any = now != nullptr ? *now : *past;
  if (now != nullptr && readable::IsControlled(now->tree) &&
      (past == nullptr ? now->holds_data()
                       : DropsClaims(past->tree, now->tree)))
    endangered_[TextOf(readable::ControllerOf(now->tree), "uid")] = any.key;
  if (past == nullptr) return;
  if (any.place.Is("secrets") && verdict.kind >= kUnknown)
    lacks_secrets_ = true;
  if (any.place.is_helm_record() && verdict.kind >= kUnknown)
    stuck_releases_.emplace(any.key.substr(0, any.key.rfind('v')));
  if ((verdict.kind != kWrite && verdict.kind != kUpdate) ||
      verdict.only_records)
    return;
  if (now != nullptr && any.is_custom())
    operated_[readable::UidOf(any.tree)] = any.key;
  const auto bundles = BundlesOf(past->tree);
  if (!any.is_custom() && !bundles.empty() &&
      (now == nullptr || bundles != BundlesOf(now->tree)))
    trusting_.emplace(any.key, now == nullptr);
}

void ObjectPlanner::SettleRisks() {
  using enum Verdict::Kind;
  const auto overrule = [this](const std::string& key, Verdict verdict) {
    if (!Overrides(key, verdict)) overruled_[key] = std::move(verdict);
  };
  for (const auto& [uid, key] : endangered_) {
    if (const auto owner = operated_.find(uid); owner != operated_.end())
      overrule(owner->second,
               {kRisky, Format("its operator may then delete data of {}",
                               Quoted(key))});
  }
  for (const auto& [key, command] : delete_commands_) {
    if (stuck_releases_.contains(key.substr(0, key.rfind('v'))))
      overrule(key,
               {kLeave, "an earlier record of its release cannot go back"});
  }
  for (const auto& [space, key] : encrypted_) {
    const auto owner = replaced_.find(space);
    if (space.empty() || owner == replaced_.end()) continue;
    overrule(key, {kName,
                   Format("it is encrypted, and may have belonged to {}, which "
                          "has been created again; if so, delete that and "
                          "repeat the undo, and otherwise name this object",
                          Quoted(owner->second))});
  }
  if (!lacks_secrets_) return;
  for (const auto& [key, is_deleted] : trusting_)
    overrule(key, {is_deleted ? kCreate : kRisky,
                   "its caBundle may need a Secret that is not restored, and "
                   "requests to the API server would then fail"});
}

Status ObjectPlanner::Settle(
    const std::function<Status(const Visit&)>& replay) {
  SettleRisks();
  RETURN_IF_ERROR(revivals_.Settle(&overruled_));
  if (deletions_.empty()) return Status::Ok();
  RETURN_IF_ERROR(replay([this](const Change& change) {
    if (undo::IsPut(change.action) && Concerns(change) &&
        !overruled_.contains(change.key))
      deletions_.AddWritten(
          Object::Of(options_.root, change.key, change.value));
  }));
  const Status read = deletions_.Read(options_.past.revision, options_.now);
  if (read.code() == Code::kPermissionDenied) {
    for (const auto& [key, command] : delete_commands_)
      overruled_[key] = {Verdict::Kind::kUnknown, kDeniedReason};
    return Status::Ok();
  }
  RETURN_IF_ERROR(read);
  for (const auto& [key, why] : deletions_.Settle())
    overruled_[key] = {Verdict::Kind::kDelete,
                       Format("it is new, but {}", why)};
  return Status::Ok();
}

void ObjectPlanner::Finish(Change* change) const {
  using enum Verdict::Kind;
  // The warning of harm also replaces the advice to ask the API server.
  const auto verdict = overruled_.find(change->key);
  if (verdict != overruled_.end() &&
      (undo::IsWrite(change->action) || verdict->second.kind == kRisky))
    Leave(verdict->second, change);
  if (undo::IsPut(change->action) &&
      !revivals_.FollowOwner(change->key, &change->value))
    Leave({kCreate, "its owner has been created again"}, change);
  const auto owned = new_and_owned_.find(change->key);
  if (owned != new_and_owned_.end() && deletions_.Takes(owned->second)) {
    change->action = Action::kControlled;
    change->value = "it is new, and goes with its owner";
  }
}

void ObjectPlanner::Leave(const Verdict& verdict, Change* change) const {
  using enum Verdict::Kind;
  const bool expected =
      verdict.kind == kControlled && !options_.is_named(change->key);
  std::string reason = verdict.reason;
  if (verdict.kind == kUnknown || (verdict.kind == kControlled && !expected))
    reason += "; --raw writes it unchecked";
  if (verdict.kind == kReplace)
    reason += Format(
        "; once it is deleted, an undo to revision {} brings back the old one",
        options_.past.revision);
  std::string command = CommandFor(
      verdict.kind, Object::Of(options_.root, change->key, change->value),
      options_.past.revision, options_.line);
  if (!verdict.command.empty()) command = verdict.command;
  const auto deletion = delete_commands_.find(change->key);
  if (command.empty() && deletion != delete_commands_.end() &&
      verdict.kind != kLeave)
    command = deletion->second;
  if (!command.empty()) reason += "\n" + command;
  change->action = expected ? Action::kControlled : Action::kLeave;
  change->value = std::move(reason);
  change->guard = 0;
  change->alone = change->revives = false;
}

}  // namespace strata::kubernetes
