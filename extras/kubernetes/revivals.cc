#include "extras/kubernetes/revivals.h"

#include <algorithm>

#include "base/format.h"
#include "base/text.h"
#include "extras/readable/intent.h"

namespace strata::kubernetes {
namespace {

using enum Verdict::Kind;

// An object may quote its owner's UID any number of times, and each try to
// replace it decodes the object.
constexpr int kUidTriesMax = 64;

}  // namespace

void Revivals::Add(const Object& past, std::vector<std::string> needs,
                   bool is_living) {
  Revival& revival = revivals_[std::string(past.key)];
  revival.uid = readable::UidOf(past.tree);
  revival.root = past.root;
  revival.space = past.place.space;
  revival.is_derived = readable::IsDerived(past.tree);
  revival.is_living = is_living;
  revival.needs = std::move(needs);
  if (revival.is_derived) {
    revival.owners.push_back(readable::ControllerOf(past.tree));
  } else {
    revival.owners = readable::OwnersOf(past.tree);
  }
  if (!past.is_readable()) encrypted_.emplace(past.place.name, past.key);
}

bool Revivals::ComesBack(const Revival& dependent, const Tree& owner) const {
  if (uids_.contains(TextOf(owner, "uid"))) return true;
  const auto [first, end] = encrypted_.equal_range(TextOf(owner, "name"));
  return std::any_of(first, end, [&](const auto& each) {
    const auto place = readable::ParseObjectKey(dependent.root, each.second);
    return place && revivals_.contains(each.second) &&
           MayBeOwner(*place, TextOf(owner, "kind"), dependent.space);
  });
}

// The collector deletes an object only if none of its owners exists.
StatusOr<Verdict> Revivals::JudgeOwners(const std::string& key,
                                        const Revival& revival) {
  const Tree& owners = revival.owners;
  const auto comes_back = [&](const Tree& owner) {
    return ComesBack(revival, owner);
  };
  if (owners.empty() || std::any_of(owners.begin(), owners.end(), comes_back))
    return Verdict();
  if (revival.is_derived && !revival.is_living)
    return Verdict{kControlled,
                   "it comes back only together with its controller"};
  for (const Tree& owner : owners) {
    const auto uid = facts_.FindOwner(revival.root, revival.space, owner);
    if (uid.status().code() == Code::kPermissionDenied)
      return Verdict{kUnknown, kDeniedReason};
    RETURN_IF_ERROR(uid.status());
    if (uid->empty()) continue;
    if (*uid != TextOf(owner, "uid"))
      successors_[key] = {TextOf(owner, "uid"), *uid};
    return Verdict();
  }
  return Verdict{revival.is_living ? kLeave : kCreate,
                 Format("its owner {} is gone, and does not come back with it",
                        OwnerText(*owners.begin()))};
}

// Each round drops the objects that depend on those of the round before.
Status Revivals::Settle(std::map<std::string, Verdict>* overruled) {
  for (size_t dropped = 1; dropped > 0;) {
    uids_.clear();
    for (const auto& [key, revival] : revivals_) {
      if (!revival.uid.empty()) uids_.insert(revival.uid);
    }
    for (const auto& [key, revival] : revivals_) {
      ASSIGN_OR_RETURN(Verdict verdict, JudgeOwners(key, revival));
      for (const std::string& needed : revival.needs) {
        if (!revivals_.contains(needed) && verdict.kind != kControlled)
          verdict = {kLeave,
                     Format("it needs {}, which is gone, terminating or "
                            "replaced, and does not come back with it",
                            Quoted(needed))};
      }
      if (verdict.kind != kWrite) overruled->emplace(key, std::move(verdict));
    }
    dropped = std::erase_if(revivals_, [overruled](const auto& each) {
      return overruled->contains(each.first);
    });
  }
  return Status::Ok();
}

// UIDs have one length, so the new one can replace the bytes of the old in any
// encoding. The right place is the one at which nothing else changes.
bool Revivals::FollowOwner(const std::string& key, std::string* value) const {
  const auto successor = successors_.find(key);
  if (successor == successors_.end()) return true;
  const auto& [old_uid, new_uid] = successor->second;
  Tree wanted = readable::DecodeStored(*value);
  if (wanted.is_null() || old_uid.empty() || old_uid.size() != new_uid.size())
    return false;
  for (Tree& reference : wanted["metadata"]["ownerReferences"]) {
    if (TextOf(reference, "uid") == old_uid) reference["uid"] = new_uid;
  }
  size_t at = value->find(old_uid);
  for (int i = 0; i < kUidTriesMax && at != std::string::npos; ++i) {
    value->replace(at, old_uid.size(), new_uid);
    if (readable::DecodeStored(*value) == wanted) return true;
    value->replace(at, old_uid.size(), old_uid);
    at = value->find(old_uid, at + 1);
  }
  return false;
}

}  // namespace strata::kubernetes
