#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/facts.h"
#include "extras/kubernetes/judge.h"

namespace strata::kubernetes {

// Finds the objects that must not come back, because Kubernetes would delete
// them again: their owners are gone, or their namespace, definition, account or
// volume. The methods are called in their order here. Used by one thread.
class Revivals {
 public:
  // `facts` outlives this object.
  explicit Revivals(Facts* facts) : facts_(*facts) {}

  // `needs` is Verdict::needs. `is_living`: the object exists, and only gets
  // its owners back.
  void Add(const Object& past, std::vector<std::string> needs, bool is_living);
  // Adds, by key, why an object stays as it is. An object that is there already
  // does not come back either.
  Status Settle(std::map<std::string, Verdict>* overruled);
  // If the object's owner has been created again, makes `value` refer to the
  // new one. False if that is not possible.
  bool FollowOwner(const std::string& key, std::string* value) const;

 private:
  struct Revival {
    std::string uid = {};  // empty if it is encrypted
    std::string root = {};
    std::string space = {};
    Tree owners = nullptr;  // of a derived object, only its controller
    bool is_derived = false;
    bool is_living = false;
    std::vector<std::string> needs = {};
  };

  bool ComesBack(const Revival& dependent, const Tree& owner) const;
  // kWrite if the garbage collector would let it stay.
  StatusOr<Verdict> JudgeOwners(const std::string& key, const Revival& revival);

  Facts& facts_;
  std::map<std::string, Revival> revivals_;  // by key
  // Of those: the UIDs, and by name the keys of the encrypted ones.
  std::set<std::string> uids_;
  std::multimap<std::string, std::string> encrypted_;
  // By a dependent's key, the past and the present UID of its owner.
  std::map<std::string, std::pair<std::string, std::string>> successors_;
};

}  // namespace strata::kubernetes
