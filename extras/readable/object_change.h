#pragma once

#include <string>

#include "extras/readable/object_selector.h"
#include "extras/readable/value.h"

namespace strata::readable {

// What two successive versions of a Kubernetes object say about the write.
struct ObjectChange {
  // The name that the writing program gave itself in managedFields. Empty
  // unless they point to exactly one; a delete has none.
  std::string manager = {};
  // Only the status changed, or a Lease was renewed.
  bool status_only = false;
  // The intent has not changed, or the object's controller has written it. A
  // deletion counts only if the object was derived.
  bool by_controller = false;
  bool encrypted = false;  // so nothing else is known
};

// The default for values that are not objects. `before` is nullopt only if the
// write created the key.
ObjectChange CompareObjects(OptionalValue before, OptionalValue after);

// Whether a list of what people did leaves the change out. If they have asked
// for a kind, it leaves out only changes of status.
// REQUIRES: objects.Contains(key)
bool IsFolded(const ObjectSelector& objects, std::string_view key,
              const ObjectChange& change);

}  // namespace strata::readable
