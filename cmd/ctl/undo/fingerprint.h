#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "cmd/ctl/undo/selection.h"

// Tells apart histories with the same cluster ID.
namespace strata::ctl::undo {

// Clusters that were created with the same flags have the same ID. Their
// fingerprints differ: the first few keys and their revisions, without values.
// It covers only the prefix `any_key` if the user may not read all keys, and is
// empty if the user may not read that either.
StatusOr<std::string> TakeFingerprint(const Db& cluster, int64_t revision,
                                      const std::string& any_key);

// Compares `fingerprint` with the cluster at the revision that it was taken
// at. If that is compacted, compares the keys that still exist. Returns
// FailedPrecondition if the histories differ, and false if it cannot tell.
StatusOr<bool> MatchFingerprint(const std::string& fingerprint,
                                const Db& cluster, int64_t revision);

// Whether both exist, and one put has created them.
inline bool IsSameLife(const KeyValue* archived, const KeyValue* live) {
  return archived != nullptr && live != nullptr &&
         archived->create_revision == live->create_revision;
}

// A key that has existed since `revision` must be in the archive, and the same
// unless it has changed; otherwise Reason::kForeignHistory. Either may be null.
Status CheckSameHistory(const KeyValue* archived, const KeyValue* live,
                        Revision revision);
// The same for the first keys of the cluster, if the user may read them.
// Returns whether IsSameLife holds for one of them.
StatusOr<bool> CheckSampleOfHistory(State archived, State live);

}  // namespace strata::ctl::undo
