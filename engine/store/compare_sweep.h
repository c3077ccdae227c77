#pragma once

#include <unordered_map>

#include "base/status.h"
#include "engine/read/keyspace.h"
#include "engine/requests.h"

namespace strata::engine {

using CompareResults = std::unordered_map<const Compare*, bool>;

// Whether `range` ends before any key of it.
inline bool IsReversed(const KeyRange& range) {
  return !range.single() && !range.open_ended() && range.end <= range.key;
}

// Evaluates every compare of `txn` whose range is not reversed, in both
// branches and at any depth, at the keyspace's revision. It reads each key at
// most once, however many ranges contain it: O((keys + compares) log compares)
// time, and memory for the compares only. For the apply thread.
StatusOr<CompareResults> SweepCompares(const Keyspace& keyspace,
                                       const TxnRequest& txn);

}  // namespace strata::engine
