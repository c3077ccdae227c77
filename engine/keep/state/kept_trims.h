#ifndef STRATA_ENGINE_KEEP_STATE_KEPT_TRIMS_H_
#define STRATA_ENGINE_KEEP_STATE_KEPT_TRIMS_H_

#include <cstdint>
#include <optional>

#include "engine/keep/state/kept_state.h"

// Where a rule's floor should be. Both return nothing if it can stay, and read
// up to all rows of the rule. Any thread.
namespace strata::engine {

// A floor lags by up to this much, because each move takes a log entry.
Duration TrimInterval(const KeepRule& rule);

// `now` is in nanoseconds since 1970.
StatusOr<std::optional<keep::Trim>> TrimByAge(const Keyspace& keyspace,
                                              const KeepRule& rule,
                                              const keep::Floor& floor,
                                              int64_t now);

// Drops the oldest versions of a region that has more than `max_bytes`, down to
// about nine tenths of that. They are of the longest key or folder that has
// most of the bytes, or else of the rule's prefix. REQUIRES: no sweep is
// unfinished
StatusOr<std::optional<keep::Cut>> CutBySize(const KeptState& kept,
                                             const keep::Region& region,
                                             uint64_t max_bytes);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_KEEP_STATE_KEPT_TRIMS_H_
