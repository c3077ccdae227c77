#pragma once

#include <optional>

#include "extras/readable/tree.h"

// An object's intent is what people write: its labels, its annotations, and all
// else but the metadata and the status. It excludes what Kubernetes assigns
// there, such as a claim's volume, or the replicas that an autoscaler has set.
//
// The arguments are results of DecodeStored, and not null.
namespace strata::readable {

// The annotation in which kubectl keeps the last manifest that it has applied.
// A difference in it alone is not an edit. If an undo restores an object for
// another reason, it restores this annotation too.
inline constexpr char kLastApplied[] =
    "kubectl.kubernetes.io/last-applied-configuration";

// With its apiVersion, kind, name and namespace.
Tree IntentOf(const Tree& object);
bool HasSameIntent(const Tree& past, const Tree& now);

// What an update of `now` with the intent of `past` would store. It also stops
// a deletion that has begun since. It is `now` if there is nothing to restore.
//
// If kubectl has restored the intent already, this only gives the
// fields back to their managers, and restores kLastApplied.
Tree RestoreIntent(const Tree& past, const Tree& now);

// `later` without the change from `before` to `after`. Nullopt if both have
// touched the same part. The parts are those that are valid in any combination:
// each label, annotation and entry of data, each annotation of a template for
// Pods, a few switches such as the number of replicas, and all the rest as one.
std::optional<Tree> TakeBackIntent(const Tree& before, const Tree& after,
                                   const Tree& later);

// Who has changed an object that has a controlling owner, by its managedFields.
// The owner's program is taken to be each earlier manager other than kubectl.
enum class Editor { kOwner, kOther, kBothOrUnknown };
Editor EditorOf(const Tree& past, const Tree& now);

// The rest accept null.

// Whether it has a controlling owner, or is the endpoints of a selector.
bool IsControlled(const Tree& object);
// Whether nothing is lost with it, because its controller makes an equal one
// when it needs one. That holds only for kDerivedKinds, and for the state that
// agents keep about a Pod or a Node. Any other object is data, even if it has
// an owner: an operator can make a new key, but not the same one.
bool IsDerived(const Tree& object);
// Whether it is a Pod, or has a template for Pods.
bool RunsPods(const Tree& object);
// Whether it is derived, or a workload that an operator keeps in line with its
// owner.
inline bool FollowsOwner(const Tree& object) {
  return IsDerived(object) || (IsControlled(object) && RunsPods(object));
}
// Whether only Kubernetes' own components have written it.
bool IsSystemMade(const Tree& object);

}  // namespace strata::readable
