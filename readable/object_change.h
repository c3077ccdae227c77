#ifndef STRATA_READABLE_OBJECT_CHANGE_H_
#define STRATA_READABLE_OBJECT_CHANGE_H_

#include <string>

#include "readable/value.h"

namespace strata::readable {

// What two successive versions of a Kubernetes object say about the write.
struct ObjectChange {
  // The name that the writing program gave itself in managedFields. Empty
  // unless they point to exactly one; a delete has none.
  std::string manager = {};
  // Only the status changed, or a Lease was renewed.
  bool status_only = false;
};

// The default for values that are not objects. `before` is nullopt only if the
// write created the key.
ObjectChange CompareObjects(OptionalValue before, OptionalValue after);

}  // namespace strata::readable

#endif  // STRATA_READABLE_OBJECT_CHANGE_H_
