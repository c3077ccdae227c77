#pragma once

#include <cstdint>
#include <optional>

#include "engine/history/state/kept_state.h"

// Chooses a rule's floor, the oldest revision that stays readable, from the
// rule's age or its size budget. Only the member that proposes a new floor
// calls these functions, and the log entry carries their result. So all members
// apply the same floor, whatever their clocks and releases are. TrimByAge and
// CutBySize return nothing if the floor can stay. They may read all rows of the
// rule. Any thread may call them.
namespace strata::engine {

// Returns how much longer than its age a rule may keep versions. They are
// discarded in batches, because each keep::Trim takes a log entry.
Duration TrimInterval(const KeepRule& rule);

// Returns a Trim that discards the versions which are certainly older than the
// rule's age. `floor` is the oldest readable revision of any of the rule's
// keys, and `now` is in nanoseconds since 1970.
StatusOr<std::optional<keep::Trim>> TrimByAge(const Keyspace& keyspace,
                                              const KeepRule& rule,
                                              const keep::Floor& floor,
                                              int64_t now);

// If a rule's history takes more than `max_bytes`, returns a Cut that discards
// its oldest versions, down to about nine tenths of that size. The cut applies
// to the longest key or folder that has most of the bytes. If there is none, it
// applies to the rule's whole prefix.
// REQUIRES: kept.sweeps() is empty, so no removal of rows is pending
StatusOr<std::optional<keep::Cut>> CutBySize(const KeptState& kept,
                                             const keep::Region& region,
                                             uint64_t max_bytes);

}  // namespace strata::engine
