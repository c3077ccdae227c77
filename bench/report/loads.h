#pragma once

#include <string>

#include "bench/measure/result.h"

namespace strata::bench {

// Describes how the loads of two reports on `workload` differ, such as `A has
// "100 keys", and B has "200 keys"`. Empty if they are the same.
//
// The load is what the targets are asked to do: the operations, data, pace,
// time, durability and memory. The targets, their options, the seed and the
// number of rounds are not part of it.
std::string LoadDifference(const Report& a, const Report& b,
                           const std::string& workload);

}  // namespace strata::bench
