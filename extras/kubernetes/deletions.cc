#include "extras/kubernetes/deletions.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"
#include "extras/kubernetes/facts.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

constexpr size_t kReferenceBytesMax = 512;

// The templates of old rollouts stay for ever, and only their Pods use
// anything.
bool MayUseOthers(const Object& object) {
  if (object.place.is_definition() ||
      object.place.Is("configmaps", "secrets", "endpointslices",
                      "services/endpoints"))
    return false;
  if (object.place.Is("replicasets", "controllerrevisions"))
    return !readable::IsControlled(object.tree);
  const std::string phase = TextOf(object.tree, "status", "phase");
  return !object.place.Is("pods") ||
         (phase != "Succeeded" && phase != "Failed");
}

}  // namespace

void Deletions::AddCandidate(const Object& object) {
  candidates_.emplace(std::pair(object.place.name, object.place.space),
                      Candidate{std::string(object.key), object.root,
                                std::string(object.place.space),
                                Lower(TextOf(object.tree, "kind")),
                                readable::UidOf(object.tree)});
}

void Deletions::AddWritten(const Object& object) {
  written_.emplace(object.key);
  Inspect(object, /*is_old=*/true);
}

Status Deletions::Read(Revision past, State now) {
  std::map<std::string, std::set<std::string>> scopes;
  for (const auto& [name, each] : candidates_)
    scopes[each.root].insert(each.space);

  for (const auto& scope : scopes) {
    const std::string& root = scope.first;
    const auto inspect = [&](const KeyValue& kv) {
      if (!written_.contains(kv.key))
        Inspect(Object::Of(root, kv.key, kv.value), kv.create_revision <= past);
      return true;
    };
    ASSIGN_OR_RETURN(const Kinds kinds, Kinds::In(root, {&now, 1}));
    for (const std::string& prefix : kinds.prefixes) {
      const ObjectKey kind = *readable::ParseObjectKey(root, prefix);
      if (kind.is_transient() || kind.Is("minions")) continue;
      // A webhook names a Service, and a binding an account.
      if (scope.second.contains("") ||
          (!kind.is_definition() && kinds.cluster_scoped.contains(prefix))) {
        RETURN_IF_ERROR(
            ForEachValue(now, KeyBounds::OfPrefix(prefix), inspect));
        continue;
      }
      for (const std::string& space : scope.second)
        RETURN_IF_ERROR(ForEachValue(
            now, KeyBounds::OfPrefix(prefix + space + "/"), inspect));
    }
  }
  return Status::Ok();
}

void Deletions::Inspect(const Object& object, bool is_old) {
  const std::string uid = readable::UidOf(object.tree);
  for (const Tree& owner : readable::OwnersOf(object.tree)) {
    Owned& owned = owned_[uid];
    dependents_.emplace(owned.owners.emplace_back(TextOf(owner, "uid")), uid);
    if (is_old || object.holds_data()) owned.precious_key = object.key;
  }
  if (!MayUseOthers(object)) return;
  if (object.is_readable()) return FindReferences(object, object.tree, "");
  for (const std::string_view space : {object.place.space, {}})
    opaque_.emplace(space, object.key);
}

// `field` is the name of `tree`, or of the list that has it.
void Deletions::FindReferences(const Object& object, const Tree& tree,
                               const std::string& field) {
  constexpr std::string_view kIgnored[] = {"labels",      "managedFields",
                                           "matchLabels", "ownerReferences",
                                           "selector",    "status"};
  for (auto member = tree.begin(); member != tree.end(); ++member) {
    const std::string& name = tree.is_object() ? member.key() : field;
    if (std::ranges::count(kIgnored, name) > 0) continue;
    if (member->is_structured()) FindReferences(object, *member, name);
    const auto* const text = member->get_ptr<const std::string*>();
    if (text != nullptr && field != "metadata" &&
        text->size() <= kReferenceBytesMax)
      Match(object, tree, Lower(name == "name" ? field : name), *text);
  }
}

// A chart gives most of its objects one name, so the kind must fit too. It is
// next to the name, or in the field: secretName, configMapKeyRef.name. Custom
// resources need not follow that convention.
void Deletions::Match(const Object& object, const Tree& parent,
                      const std::string& field, const std::string& text) {
  const size_t slash = text.find('/');  // of NAMESPACE/NAME
  const std::string name = text.substr(slash + 1);
  auto at = candidates_.lower_bound({name, ""});
  if (at == candidates_.end() || at->first.first != name) return;
  const auto has = [&](std::string_view word) { return field.contains(word); };
  std::string kind =
      &parent == &object.tree ? "" : Lower(TextOf(parent, "kind"));
  if (field == "driver" || field == "provisioner") kind = "csidriver";
  if (has("serviceaccount")) kind = "serviceaccount";
  std::string space = slash == std::string::npos ? TextOf(parent, "namespace")
                                                 : text.substr(0, slash);
  if (space.empty()) space = object.place.space;
  const bool any_field =
      (object.is_custom() && !has("meta.helm.sh/") && !has("image")) ||
      readable::IsNumbered(field);
  // The cluster-scoped ones come first. Without a namespace, all may be meant.
  while (at != candidates_.end() && at->first.first == name) {
    const Candidate& to = at->second;
    const bool in_scope = to.space.empty() || to.space == space;
    if (!in_scope && !space.empty()) {
      if (to.space > space) break;
      at = candidates_.lower_bound({name, space});
      continue;
    }
    if (to.root == object.root &&
        (kind.empty() ? has(to.kind) || (any_field && in_scope)
                      : kind == to.kind))
      AddReference(object, field, to);
    ++at;
  }
}

// An account that stays needs its new bindings.
void Deletions::AddReference(const Object& object, const std::string& field,
                             const Candidate& to) {
  references_.push_back(
      {std::string(object.key), readable::UidOf(object.tree), &to});
  if (field != "subjects") return;
  for (auto [at, end] = candidates_.equal_range(
           {std::string(object.place.name), std::string(object.place.space)});
       at != end; ++at) {
    if (at->second.key == object.key)
      references_.push_back({to.key, to.uid, &at->second});
  }
}

std::map<std::string, const Deletions::Candidate*> Deletions::Cascade() const {
  std::map<std::string, const Candidate*> gone;
  std::deque<std::string> owners;
  for (const auto& [name, each] : candidates_) {
    if (!staying_.contains(each.key) && gone.emplace(each.uid, &each).second)
      owners.push_back(each.uid);
  }
  const auto is_gone = [&gone](const std::string& uid) {
    return gone.contains(uid);
  };
  for (; !owners.empty(); owners.pop_front()) {
    for (auto [at, end] = dependents_.equal_range(owners.front()); at != end;
         ++at) {
      const std::string& uid = at->second;
      if (std::ranges::all_of(owned_.at(uid).owners, is_gone) &&
          gone.emplace(uid, gone.at(at->first)).second)
        owners.push_back(uid);
    }
  }
  return gone;
}

std::map<std::string, std::string> Deletions::Settle() {
  for (const auto& [name, each] : candidates_) {
    if (const auto opaque = opaque_.find(each.space); opaque != opaque_.end())
      staying_[each.key] = Format("{} cannot be read, and may refer to it",
                                  Quoted(opaque->second));
  }
  // What stays may refer to further candidates.
  for (size_t before = SIZE_MAX;
       std::exchange(before, staying_.size()) != staying_.size();) {
    const auto gone = Cascade();
    const auto spare = [&](const std::string& uid, const std::string& key) {
      if (const auto with = gone.find(uid); with != gone.end())
        staying_.emplace(with->second->key,
                         Format("{} would go with it", Quoted(key)));
    };
    for (const Reference& reference : references_) {
      if (gone.contains(reference.uid)) continue;
      staying_.emplace(reference.to->key,
                       Format("{} refers to it", Quoted(reference.key)));
      spare(reference.to->uid, reference.to->key);
    }
    for (const auto& [uid, owned] : owned_) {
      if (!owned.precious_key.empty()) spare(uid, owned.precious_key);
    }
  }
  for (const auto& [uid, with] : Cascade()) taken_.insert(uid);
  return std::move(staying_);
}

}  // namespace strata::kubernetes
