#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/keys.h"
#include "extras/kubernetes/object.h"

namespace strata::kubernetes {

Status ForEachValue(State state, const KeyBounds& keys,
                    const std::function<bool(const KeyValue&)>& visit);

// What the rest of the cluster means for an object. It remembers what it has
// read. Used by one thread.
class Facts {
 public:
  // Such as a namespace, a definition or a volume.
  struct Needed {
    bool exists = false;         // and is not terminating
    bool never_existed = false;  // in either state
    Tree tree = nullptr;         // the present one, or else the past one
  };

  Facts(State past, State now) : past_(past), now_(now) {}

  static std::string DefinitionKey(const Object& custom);
  // The result lives as long as this object.
  StatusOr<const Needed*> Find(const std::string& key);

  // Null if it is absent, unknown or encrypted there.
  StatusOr<Tree> FindPast(const std::string& key) const;
  // The present objects under a prefix. An encrypted one is null.
  StatusOr<std::vector<Tree>> List(const std::string& prefix) const;
  // The UID of the living object with the kind and name that an object in
  // `space` refers to. Empty if there is none.
  StatusOr<std::string> FindOwner(const std::string& root,
                                  const std::string& space,
                                  const Tree& reference);

  // Takes an object that comes back, in case its past cannot be read again.
  void Expect(const std::string& key, const Tree& tree) {
    needed_.try_emplace(key, Needed{.tree = tree});
  }

  // These return a reason, or an empty string.

  // `now` is the key's current value, or null.
  StatusOr<std::string> WhyUnreadable(const Object& past, const Object* now);
  // Whether another Service or Node has got its addresses.
  StatusOr<std::string> WhyTaken(const Object& gone);

  // Whether an autoscaler sets its replicas.
  StatusOr<bool> IsAutoscaled(const Object& now);
  // Whether the key was deleted between the two states.
  StatusOr<bool> WasCreatedAgain(std::string_view key) const;
  // Its last version, if the history has that. `marked`: it may be terminating.
  StatusOr<std::optional<Record>> LastVersion(const Object& gone, bool marked);
  // A record of Helm before the past uninstall, if the history has that.
  StatusOr<std::optional<Record>> BeforeUninstall(std::string_view key) const;
  // Whether Helm had only begun the operation that this is the record of.
  StatusOr<bool> WasPending(const Object& record) const;

 private:
  // Nullopt if the kind has no object.
  StatusOr<std::optional<bool>> HasForm(const std::string& kind,
                                        const std::string& form);
  StatusOr<std::string> WhyUndefined(const Object& custom);
  Status ListDeletions(const std::string& folder);

  const State past_;
  const State now_;
  std::map<std::string, Needed> needed_;
  std::map<std::string, Kinds> kinds_;  // by root
  // By the UID in a reference, the result of FindOwner.
  std::map<std::string, std::string> owners_;
  std::map<std::pair<std::string, std::string>, std::optional<bool>> forms_;
  // By the prefix of a namespace's autoscalers, the KIND/NAME of their targets.
  std::map<std::string, std::set<std::string>> autoscaled_;
  // By kind and address, the key that has it.
  std::map<std::string, std::map<std::string, std::string>> addresses_;
  // Of one kind in one namespace: by key, the states just before its deletions.
  std::string folder_;
  std::map<std::string, std::vector<State>, std::less<>> deletions_;
};

// What the API server has allocated for a Service or a Node.
std::set<std::string> AddressesOf(const Tree& object);
// Whether a definition lists the version in its spec, and in its status.
bool DefinesVersion(const Tree& definition, const Tree& version);
bool StoresVersion(const Tree& definition, const Tree& version);

}  // namespace strata::kubernetes
