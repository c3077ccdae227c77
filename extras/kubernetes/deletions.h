#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/keys.h"
#include "extras/kubernetes/object.h"

namespace strata::kubernetes {

// Finds the new objects that must stay, because something that stays refers to
// them, or because the garbage collector would take too much with them.
//
// Say an upgrade has added a Deployment and two ConfigMaps. One is mounted only
// by that Deployment's Pods, which go with it, so it is deleted. The other is
// also mounted by a running Pod of an older Deployment, so it stays.
//
// The methods are called in their order here. Used by one thread.
class Deletions {
 public:
  void AddCandidate(const Object& object);
  bool empty() const { return candidates_.empty(); }
  // A value that the plan writes, which replaces the one in the store.
  void AddWritten(const Object& object);
  // Reads the candidates' namespaces; for a cluster-scoped one, all of them.
  Status Read(Revision past, State now);
  // By key, why a candidate stays.
  std::map<std::string, std::string> Settle();
  // Whether the garbage collector deletes it together with a candidate.
  bool Takes(const std::string& uid) const { return taken_.contains(uid); }

 private:
  struct Candidate {
    std::string key, root, space, kind, uid;
  };
  struct Reference {
    std::string key, uid;  // of the object that has it
    const Candidate* to = nullptr;
  };
  struct Owned {
    std::vector<std::string> owners = {};
    std::string precious_key = {};  // empty if it may be collected
  };

  void Inspect(const Object& object, bool is_old);
  void FindReferences(const Object& object, const Tree& tree,
                      const std::string& field);
  void Match(const Object& object, const Tree& parent, const std::string& field,
             const std::string& text);
  void AddReference(const Object& object, const std::string& field,
                    const Candidate& to);
  // By UID, what would be deleted, and the candidate that it would go with.
  std::map<std::string, const Candidate*> Cascade() const;

  // By name and namespace.
  std::multimap<std::pair<std::string, std::string>, Candidate> candidates_;
  std::set<std::string, std::less<>> written_;
  std::vector<Reference> references_;
  std::map<std::string, Owned> owned_;                  // by UID
  std::multimap<std::string, std::string> dependents_;  // likewise
  std::map<std::string, std::string> opaque_;           // by namespace, a key
  std::map<std::string, std::string> staying_;
  std::set<std::string> taken_;
};

}  // namespace strata::kubernetes
