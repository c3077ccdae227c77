#pragma once

#include "engine/requests.h"

namespace strata::engine {

// Whether a compare of a transaction holds for one key-value. Enum values out
// of range are treated as in etcd: an unknown target compares as equal, an
// unknown result holds.
bool HoldsFor(const Compare& compare, const KeyValue& kv);
// Whether it holds if its range has no key.
bool HoldsForNoKey(const Compare& compare);

// The field of `kv` that `target` names; 0 if that is not a number.
int64_t ComparedNumber(CompareTarget target, const KeyValue& kv);

}  // namespace strata::engine
