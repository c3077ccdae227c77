#pragma once

#include "tests/correctness/whole/follower.h"

namespace strata::whole {

// Several threads move money between a few accounts and increment a counter, so
// that their transactions conflict. Others get and watch those keys. All stop
// at their first error, which a fault must explain.
//
// Each new revision must then be one whole transfer or increment. And the store
// must still have every write that any thread was told of or has seen: also in
// a transaction that only reads, or whose function fails.
//
// With `exclusive`, half of the transactions are exclusive.
// REQUIRES: the site's Db is from Db::Open, and runs on the simulated host
void RunBank(const Scene& scene, bool exclusive);

}  // namespace strata::whole
