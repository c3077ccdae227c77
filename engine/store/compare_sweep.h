#ifndef STRATA_ENGINE_STORE_COMPARE_SWEEP_H_
#define STRATA_ENGINE_STORE_COMPARE_SWEEP_H_

#include <unordered_map>

#include "base/status.h"
#include "engine/keyspace/keyspace.h"
#include "engine/requests.h"

namespace strata::engine {

using CompareResults = std::unordered_map<const Compare*, bool>;

// Whether `compare` can concern more than one key.
bool SpansKeys(const Compare& compare);

// Evaluates every compare of `txn` that spans keys, in both branches and at any
// depth, at the keyspace's revision. It reads each key at most once, however
// many ranges contain it: O((keys + compares) log compares) time, and memory
// for the compares only. For the apply thread.
StatusOr<CompareResults> SweepCompares(const Keyspace& keyspace,
                                       const TxnRequest& txn);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_COMPARE_SWEEP_H_
