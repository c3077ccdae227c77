#include "extras/kubernetes/facts.h"

#include <algorithm>

#include "base/format.h"
#include "base/json/json.h"
#include "base/numbers.h"
#include "base/text.h"
#include "library/db/key_intervals.h"

namespace strata::kubernetes {
namespace {

// What an API server may lose the means to read: a key, or a built-in kind's
// version before its stable one. Empty for other values.
std::string FormOf(std::string_view value) {
  if (readable::IsEncrypted(value)) return readable::EncryptionKeyOf(value);
  if (!readable::IsProtobuf(value)) return "";
  const std::string version =
      TextOf(readable::DecodeStored(value), "apiVersion");
  return version.contains("alpha") || version.contains("beta") ? version : "";
}

StatusOr<std::optional<Record>> GetIfKnown(State at, std::string_view key) {
  auto record = at.db->Get(key, at.revision);
  if (record.status().reason() != Reason::kCompacted) return record;
  return std::optional<Record>();
}

}  // namespace

Status ForEachValue(State state, const KeyBounds& keys,
                    const std::function<bool(const KeyValue&)>& visit) {
  ASSIGN_OR_RETURN(const ReadView view,
                   state.db->NewPartialView(state.revision));
  Iterator values = view.NewIterator({.begin = keys.begin, .end = keys.end});
  for (const KeyValue& kv : values) {
    if (!visit(kv)) break;
  }
  return values.status();
}

std::set<std::string> AddressesOf(const Tree& object) {
  std::set<std::string> addresses;
  const auto add = [&addresses](const Tree& value) {
    if (value.is_number()) addresses.insert(DumpJson(value));
    if (value.is_string() && value != "None")
      addresses.insert(value.get<std::string>());
  };
  const Tree& spec = MemberOf(object, "spec");
  for (const char* name :
       {"clusterIP", "clusterIPs", "healthCheckNodePort", "podCIDRs"}) {
    for (const Tree& value : MemberOf(spec, name)) add(value);
  }
  for (const Tree& port : MemberOf(spec, "ports"))
    add(MemberOf(port, "nodePort"));
  return addresses;
}

bool DefinesVersion(const Tree& definition, const Tree& version) {
  const Tree& all = MemberOf(definition, "spec", "versions");
  return std::any_of(all.begin(), all.end(), [&](const Tree& each) {
    return MemberOf(each, "name") == version;
  });
}

bool StoresVersion(const Tree& definition, const Tree& version) {
  const Tree& all = MemberOf(definition, "status", "storedVersions");
  return std::find(all.begin(), all.end(), version) != all.end();
}

std::string Facts::DefinitionKey(const Object& custom) {
  return (custom.root + "apiextensions.k8s.io/customresourcedefinitions/")
      .append(custom.place.resource)
      .append(".")
      .append(custom.place.group);
}

StatusOr<const Facts::Needed*> Facts::Find(const std::string& key) {
  if (const auto known = needed_.find(key); known != needed_.end())
    return &known->second;
  ASSIGN_OR_RETURN(std::optional<Record> record,
                   now_.db->Get(key, now_.revision));
  Needed needed = {.exists = record.has_value()};
  if (!record) {
    auto past = past_.db->Get(key, past_.revision);
    if (past.status().reason() != Reason::kCompacted) {
      ASSIGN_OR_RETURN(record, std::move(past));
      needed.never_existed = !record;
    }
  }
  if (record) needed.tree = readable::DecodeStored((*record)->value);
  needed.exists = needed.exists && !readable::IsTerminating(needed.tree);
  return &(needed_[key] = std::move(needed));
}

StatusOr<Tree> Facts::FindPast(const std::string& key) const {
  ASSIGN_OR_RETURN(const auto record, GetIfKnown(past_, key));
  return readable::DecodeStored(record ? (*record)->value : "");
}

StatusOr<std::vector<Tree>> Facts::List(const std::string& prefix) const {
  std::vector<Tree> objects;
  RETURN_IF_ERROR(
      ForEachValue(now_, KeyBounds::OfPrefix(prefix), [&](const KeyValue& kv) {
        objects.push_back(readable::DecodeStored(kv.value));
        return true;
      }));
  return objects;
}

// A reference has the owner's kind, but a key has the plural, which need not
// follow from it. So this looks for the name in each kind of the owner's group.
StatusOr<std::string> Facts::FindOwner(const std::string& root,
                                       const std::string& space,
                                       const Tree& reference) {
  const std::string uid = TextOf(reference, "uid");
  if (const auto known = owners_.find(uid); known != owners_.end())
    return known->second;
  if (!kinds_.contains(root)) {
    ASSIGN_OR_RETURN(kinds_[root], Kinds::In(root, {&now_, 1}));
  }
  const Kinds& kinds = kinds_[root];
  const std::string folder = root + GroupOf(reference) + "/";
  const auto first = kinds.prefixes.lower_bound(folder);
  // The keys of most built-in kinds leave out the group.
  const bool has_folder =
      first != kinds.prefixes.end() && first->starts_with(folder);
  for (const std::string& kind : kinds.prefixes) {
    if (has_folder ? !kind.starts_with(folder)
                   : !readable::ParseObjectKey(root, kind)->group.empty())
      continue;
    const std::string key =
        kind + (kinds.cluster_scoped.contains(kind) ? "" : space + "/") +
        TextOf(reference, "name");
    ASSIGN_OR_RETURN(const auto record, now_.db->Get(key, now_.revision));
    if (!record) continue;
    const Tree owner = readable::DecodeStored((*record)->value);
    // An encrypted object shows no UID, but one that old has kept it.
    if (owner.is_null() && has_folder &&
        (*record)->create_revision <= past_.revision)
      return owners_[uid] = uid;
    if (!owner.is_null() && !readable::IsTerminating(owner) &&
        (readable::UidOf(owner) == uid ||
         (TextOf(owner, "kind") == TextOf(reference, "kind") &&
          GroupOf(owner) == GroupOf(reference))))
      return owners_[uid] = readable::UidOf(owner);
  }
  return owners_[uid] = "";
}

StatusOr<std::optional<bool>> Facts::HasForm(const std::string& kind,
                                             const std::string& form) {
  if (const auto known = forms_.find({kind, form}); known != forms_.end())
    return known->second;
  std::optional<bool> found;
  RETURN_IF_ERROR(
      ForEachValue(now_, KeyBounds::OfPrefix(kind), [&](const KeyValue& kv) {
        found = FormOf(kv.value) == form;
        return !*found;
      }));
  return forms_[{kind, form}] = found;
}

// Only current values show what the API server is configured to read.
StatusOr<std::string> Facts::WhyUnreadable(const Object& past,
                                           const Object* now) {
  const std::string form = FormOf(past.value);
  if (form.starts_with("kms:v1:"))
    return std::string(
        "KMS v1 does not name the encryption key, which may be retired");
  std::optional<bool> in_use = now != nullptr && FormOf(now->value) == form;
  if (!*in_use) {
    ASSIGN_OR_RETURN(in_use,
                     HasForm(std::string(past.place.kind_prefix), form));
  }
  // If namespaces are encrypted, all kinds probably are.
  if (!in_use && form.empty()) {
    ASSIGN_OR_RETURN(in_use, HasForm(past.root + "namespaces/", form));
  }
  if (in_use.value_or(form.empty())) {
    const bool same_version =
        now != nullptr &&
        TextOf(now->tree, "apiVersion") == TextOf(past.tree, "apiVersion");
    return past.is_custom() && !same_version ? WhyUndefined(past)
                                             : std::string();
  }
  const std::string what =
      form.empty()
          ? "is stored without encryption in this version"
          : (readable::IsEncrypted(past.value) ? "has its encryption key "
                                               : "has its version ") +
                QuotedShort(form, 256);
  return Format(
      "no current object of this kind {}, so the API server may no longer read "
      "it",
      what);
}

StatusOr<std::string> Facts::WhyUndefined(const Object& custom) {
  ASSIGN_OR_RETURN(const Needed* const definition, Find(DefinitionKey(custom)));
  if (definition->never_existed)
    return std::string();  // of an extension server
  const Tree& tree = definition->tree;
  if (tree.is_null()) return std::string("its definition cannot be read");
  if ((TextOf(tree, "spec", "scope") == "Cluster") !=
      custom.place.space.empty())
    return std::string("its definition has another scope now");
  std::string version = TextOf(custom.tree, "apiVersion");
  version.erase(0, version.find('/') + 1);
  if (DefinesVersion(tree, version) && StoresVersion(tree, version))
    return std::string();
  return Format("its definition no longer stores the version {}",
                QuotedShort(version));
}

StatusOr<std::string> Facts::WhyTaken(const Object& gone) {
  const std::string kind(gone.place.kind_prefix);
  if (!addresses_.contains(kind)) {
    std::map<std::string, std::string> holders;
    RETURN_IF_ERROR(
        ForEachValue(now_, KeyBounds::OfPrefix(kind), [&](const KeyValue& kv) {
          for (const std::string& address :
               AddressesOf(readable::DecodeStored(kv.value)))
            holders[address] = kv.key;
          return true;
        }));
    addresses_[kind] = std::move(holders);
  }
  for (const std::string& address : AddressesOf(gone.tree)) {
    const std::string& holder =
        addresses_[kind].emplace(address, gone.key).first->second;
    if (holder != gone.key)
      return Format("{} has its address or port {} now", Quoted(holder),
                    QuotedShort(address));
  }
  return std::string();
}

// A new autoscaler that has not acted is about to be deleted.
StatusOr<bool> Facts::IsAutoscaled(const Object& now) {
  const std::string folder =
      (now.root + "horizontalpodautoscalers/").append(now.place.space) + "/";
  if (!autoscaled_.contains(folder)) {
    std::set<std::string> targets;
    RETURN_IF_ERROR(ForEachValue(
        now_, KeyBounds::OfPrefix(folder), [&](const KeyValue& kv) {
          const Tree scaler = readable::DecodeStored(kv.value);
          const Tree& target = MemberOf(scaler, "spec", "scaleTargetRef");
          if (kv.create_revision <= past_.revision ||
              MemberOf(scaler, "status").contains("lastScaleTime"))
            targets.insert(TextOf(target, "kind") + "/" +
                           TextOf(target, "name"));
          return true;
        }));
    autoscaled_[folder] = std::move(targets);
  }
  return autoscaled_[folder].contains(
      (TextOf(now.tree, "kind") + "/").append(now.place.name));
}

StatusOr<bool> Facts::WasCreatedAgain(std::string_view key) const {
  ASSIGN_OR_RETURN(const auto now, now_.db->Get(key, now_.revision));
  return now && (*now)->create_revision > past_.revision;
}

// An archive may lag behind the cluster, so both are read.
Status Facts::ListDeletions(const std::string& folder) {
  deletions_.clear();
  folder_.clear();
  std::vector<Db*> sources = {past_.db};
  if (now_.db != past_.db) sources.push_back(now_.db);
  for (Db* const db : sources) {
    ChangeIterator changes = db->Changes({.prefix = folder,
                                          .after = past_.revision,
                                          .deleted = true,
                                          .keys_only = true,
                                          .skip_gaps = true});
    for (const WatchedChange& change : changes)
      deletions_[std::string(change.kv->key)].push_back(
          {db, change.kv->mod_revision - 1});
    if (changes.status().reason() != Reason::kFutureRevision)
      RETURN_IF_ERROR(changes.status());
  }
  folder_ = folder;
  return Status::Ok();
}

StatusOr<std::optional<Record>> Facts::LastVersion(const Object& gone,
                                                   bool marked) {
  const std::string folder(gone.key.substr(0, gone.key.rfind('/') + 1));
  if (folder != folder_) RETURN_IF_ERROR(ListDeletions(folder));
  const std::vector<State>& states = deletions_[std::string(gone.key)];
  for (size_t i = states.size(); i-- > 0;) {
    for (State at = states[i]; at.revision > past_.revision;) {
      ASSIGN_OR_RETURN(auto record, GetIfKnown(at, gone.key));
      if (!record) break;
      const Tree object = readable::DecodeStored((*record)->value);
      if (object.is_null() ||
          readable::UidOf(object) != readable::UidOf(gone.tree))
        break;
      if (marked || !readable::IsTerminating(object)) return record;
      at.revision = (*record)->mod_revision - 1;
    }
  }
  return std::optional<Record>();
}

StatusOr<std::optional<Record>> Facts::BeforeUninstall(
    std::string_view key) const {
  // Each hook updates the record.
  for (State at = past_;;) {
    ASSIGN_OR_RETURN(auto record, GetIfKnown(at, key));
    if (!record || HelmStatusOf(readable::DecodeStored((*record)->value)) !=
                       "uninstalling")
      return record;
    at.revision = (*record)->mod_revision - 1;
  }
}

// Helm creates a record as pending, and updates it before it creates the next.
// One that an undo has created is updated only after that.
StatusOr<bool> Facts::WasPending(const Object& record) const {
  if (record.is_readable())
    return HelmStatusOf(record.tree).starts_with("pending-");
  ASSIGN_OR_RETURN(const auto then, GetIfKnown(past_, record.key));
  const size_t digits = record.key.rfind('v') + 1;
  const auto number = ParseInteger<uint32_t>(record.key.substr(digits));
  if (!then || (*then)->version != 1 || number.value_or(0) < 2) return false;
  const std::string stem(record.key.substr(0, digits));
  const std::string next_key = stem + std::to_string(*number + 1);
  ASSIGN_OR_RETURN(const auto next, GetIfKnown(now_, next_key));
  ASSIGN_OR_RETURN(
      const auto later,
      GetIfKnown({now_.db, next ? (*next)->create_revision : now_.revision},
                 record.key));
  if (later) {
    return (*later)->create_revision == (*then)->create_revision &&
           (*later)->version > 1;
  }
  // An earlier undo may have deleted it. An uninstall, which also updates a
  // record and then deletes it, would have taken the previous one too.
  ASSIGN_OR_RETURN(const auto previous,
                   GetIfKnown(now_, stem + std::to_string(*number - 1)));
  if (!previous || (*previous)->create_revision > past_.revision) return false;
  const ChangeIterator first =
      now_.db->Changes({.begin = std::string(record.key),
                        .end = KeyAfter(record.key),
                        .after = past_.revision,
                        .limit = 1,
                        .keys_only = true,
                        .skip_gaps = true});
  if (!first.Valid() || first->is_delete) return false;
  ASSIGN_OR_RETURN(const auto following,
                   GetIfKnown({now_.db, first->kv->mod_revision}, next_key));
  return !following;
}

}  // namespace strata::kubernetes
