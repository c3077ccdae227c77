#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/status.h"
#include "extras/kubernetes/facts.h"
#include "extras/kubernetes/object.h"

namespace strata::kubernetes {

// Finds out which writes the API server would put to a check that a past
// version need not pass. It runs no check. Where it cannot tell whether one
// applies, as with a webhook's matchConditions, it assumes so. Used by one
// thread.
class Admission {
 public:
  // `facts` outlives this object.
  explicit Admission(Facts* facts) : facts_(*facts) {}

  // These return a reason, or an empty string.

  // Of an update. `wanted` is null if the object is encrypted.
  StatusOr<std::string> WhyChecked(const Object& now, const Tree& wanted);
  StatusOr<std::string> WhyDeletionIsChecked(const Object& now);
  // Whether `object` has a webhook that cannot answer now, and without whose
  // answer the Pods of its own server could not start.
  StatusOr<std::string> WhyBlocksItself(const Object& object);

 private:
  // A validating webhook, or a policy together with one of its bindings.
  struct Check {
    std::string name;           // for a message
    std::vector<Tree> filters;  // each has rules and selectors, and must match
  };

  StatusOr<const std::vector<Check>*> ChecksOf(const std::string& root);
  Status AddPolicies(const std::string& root, std::vector<Check>* checks);
  StatusOr<std::string> FindCheck(const char* operation, const Object& now,
                                  const Tree& wanted);
  StatusOr<bool> CanAnswer(const std::string& root, const Tree& service);

  Facts& facts_;
  std::map<std::string, std::vector<Check>> checks_;  // by root
};

}  // namespace strata::kubernetes
