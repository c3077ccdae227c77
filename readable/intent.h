#ifndef STRATA_READABLE_INTENT_H_
#define STRATA_READABLE_INTENT_H_

#include <optional>

#include "readable/tree.h"

// An object's intent is what people write: its labels, its annotations, and all
// else but the metadata and the status. It excludes what Kubernetes assigns
// there, such as a claim's volume, or the replicas that an autoscaler has set.
//
// The arguments are results of DecodeStored, and not null.
namespace strata::readable {

// With its apiVersion, kind, name and namespace.
Tree IntentOf(const Tree& object);
bool HasSameIntent(const Tree& past, const Tree& now);

// What an update of `now` with the intent of `past` would store. It also stops
// a deletion that has begun since. It is `now` if there is nothing to restore.
Tree RestoreIntent(const Tree& past, const Tree& now);

// `later` without the change from `before` to `after`. Nullopt if both have
// touched the same part. The parts are those that are valid in any combination:
// each label, annotation and entry of data, a few switches such as the number
// of replicas, and all the rest as one.
std::optional<Tree> TakeBackIntent(const Tree& before, const Tree& after,
                                   const Tree& later);

// These two accept null.

// Whether it has a controlling owner, or is the endpoints of a selector.
bool IsControlled(const Tree& object);
// Whether only Kubernetes' own components have written it.
bool IsSystemMade(const Tree& object);

}  // namespace strata::readable

#endif  // STRATA_READABLE_INTENT_H_
