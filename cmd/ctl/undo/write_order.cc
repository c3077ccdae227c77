#include "cmd/ctl/undo/write_order.h"

#include <algorithm>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "base/strings.h"
#include "readable/object.h"
#include "readable/object_key.h"

namespace strata::ctl::undo {
namespace {

// Bounds the time for absurdly long chains of owners.
constexpr int kMaxPasses = 256;

uint64_t HashOf(std::string_view text) {
  return std::hash<std::string_view>()(text) | 1;  // 0 means none
}

// Identifies an object whose UID is unreadable. `kind` is "NetworkPolicy" in a
// reference and "networkpolicies" in a key, so the endings are dropped.
uint64_t HashOfName(std::string_view kind, std::string_view name) {
  std::string stem = Lower(kind.substr(0, kind.find('/')));
  if (stem == "controllers") stem = "replicationcontrollers";
  if (stem == "minions") stem = "nodes";
  stem.erase(stem.find_last_not_of("eisy") + 1);
  return HashOf(stem + "/" + std::string(name));
}

}  // namespace

std::array<size_t, 4> HashFilter::Slots(uint64_t hash) const {
  std::array<size_t, 4> slots = {};
  for (size_t i = 0; i < slots.size(); ++i) {
    slots[i] = ((hash >> 32) + i * hash) % bytes_;
  }
  return slots;
}

void HashFilter::Add(uint64_t hash) {
  counters_.resize(bytes_);
  for (const size_t slot : Slots(hash)) {
    if (counters_[slot] != UINT8_MAX) ++counters_[slot];
  }
}

void HashFilter::Remove(uint64_t hash) {
  for (const size_t slot : Slots(hash)) {
    if (counters_[slot] != UINT8_MAX) --counters_[slot];
  }
}

bool HashFilter::HasAny(const std::vector<uint64_t>& hashes) const {
  const auto is_set = [this](size_t slot) { return counters_[slot] != 0; };
  return !counters_.empty() && std::ranges::any_of(hashes, [&](uint64_t hash) {
    return std::ranges::all_of(Slots(hash), is_set);
  });
}

WriteOrder::Rank WriteOrder::Classify(Change* change) const {
  if (!IsWrite(change->action)) return kLeftOut;
  if (change->action == Action::kDelete) return kDeletions;
  const auto key = readable::ParseObjectKey(root_, change->key);
  const readable::Tree object = readable::DecodeStored(change->value);
  if (!object.is_null()) {
    change->identity = HashOf(readable::UidOf(object));
    for (const readable::Tree& owner : readable::OwnersOf(object)) {
      change->owners.push_back(HashOf(readable::TextOf(owner, "uid")));
      change->owners.push_back(HashOfName(readable::TextOf(owner, "kind"),
                                          readable::TextOf(owner, "name")));
    }
  } else if (key.has_value()) {
    change->identity = HashOfName(key->resource, key->name);
  }
  if (!key.has_value()) return kPassive;
  const auto is = [&key](std::initializer_list<std::string_view> resources) {
    return std::ranges::find(resources, key->resource) != resources.end();
  };
  if (!key->group.empty()) {
    return is({"customresourcedefinitions"}) ? kNamespaces : kCustom;
  }
  if (is({"namespaces"})) return kNamespaces;
  if ((is({"serviceaccounts"}) && key->name == "default") ||
      (is({"configmaps"}) && key->name == "kube-root-ca.crt")) {
    return kDefaults;
  }
  if (is({"deployments", "statefulsets", "daemonsets", "cronjobs",
          "controllers", "services/specs"})) {
    return kWorkloads;
  }
  if (is({"replicasets", "jobs"})) return kReplicaSets;
  if (is({"pods", "controllerrevisions"})) return kPods;
  return object.is_null() ? kEncryptedPassive : kPassive;
}

Status WriteOrder::AddTo(std::unique_ptr<Spool>* spool, const Change& change) {
  if (*spool == nullptr) {
    ASSIGN_OR_RETURN(*spool, Spool::Create(env_, spool_path_));
  }
  return (*spool)->Add(change);
}

Status WriteOrder::Add(Change change) {
  const Rank rank = Classify(&change);
  if (change.identity != 0) unwritten_.Add(change.identity);
  return AddTo(&ranks_[rank], change);
}

StatusOr<bool> WriteOrder::Pass(std::unique_ptr<Spool> spool, bool force,
                                ChangeWriter* out) {
  if (spool == nullptr) return false;
  bool wrote = false;
  ASSIGN_OR_RETURN(ChangeReader reader, spool->Read());
  while (!reader.done()) {
    ASSIGN_OR_RETURN(Change change, reader.Next());
    const bool blocked = unwritten_.HasAny(change.owners);
    if (!force && (blocked || recent_.HasAny(change.owners))) {
      wants_pause_ |= !blocked;
      RETURN_IF_ERROR(AddTo(&waiting_, change));
      continue;
    }
    if (change.identity != 0) unwritten_.Remove(change.identity);
    if (!change.owners.empty()) recent_.Add(change.identity);
    change.identity = 0;
    change.owners.clear();
    change.pause = std::exchange(pause_next_, false);
    RETURN_IF_ERROR(out->Add(change));
    wrote = true;
  }
  return wrote;
}

Status WriteOrder::DrainWaiting(ChangeWriter* out) {
  for (int pass = 0; pass < kMaxPasses; ++pass) {
    wants_pause_ = false;
    ASSIGN_OR_RETURN(const bool wrote, Pass(std::move(waiting_), false, out));
    if (wrote) continue;
    if (!wants_pause_) break;
    recent_.Clear();
    pause_next_ = true;
  }
  return Status::Ok();
}

Status WriteOrder::WriteTo(ChangeWriter* out) {
  for (size_t rank = 0; rank < kDeletions; ++rank) {
    if (ranks_[rank] == nullptr) continue;
    RETURN_IF_ERROR(Pass(std::move(ranks_[rank]), false, out).status());
    RETURN_IF_ERROR(DrainWaiting(out));
  }
  // The owners of these form a cycle.
  RETURN_IF_ERROR(Pass(std::move(waiting_), true, out).status());
  return Pass(std::move(ranks_[kDeletions]), true, out).status();
}

}  // namespace strata::ctl::undo
