#ifndef STRATA_ENGINE_KEYSPACE_KEPT_TRIMS_H_
#define STRATA_ENGINE_KEYSPACE_KEPT_TRIMS_H_

#include <cstdint>
#include <optional>

#include "engine/keyspace/kept_state.h"

// Where a rule's floor should be. Both return nothing if it can stay, and read
// up to the whole journal. Any thread.
namespace strata::engine {

// A floor lags by up to this much, because each move rewrites blocks.
Duration TrimInterval(const KeepRule& rule);

// `now` is in nanoseconds since 1970.
StatusOr<std::optional<keep::Trim>> TrimByAge(const Keyspace& keyspace,
                                              const KeepRule& rule,
                                              const keep::Floor& floor,
                                              int64_t now);

// Drops the oldest versions of a region that has more than `max_bytes`, down to
// about nine tenths of that. REQUIRES: no sweep is unfinished
StatusOr<std::optional<keep::Trim>> TrimBySize(const KeptState& kept,
                                               const keep::Region& region,
                                               uint64_t max_bytes);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEYSPACE_KEPT_TRIMS_H_
