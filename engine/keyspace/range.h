#ifndef STRATA_ENGINE_KEYSPACE_RANGE_H_
#define STRATA_ENGINE_KEYSPACE_RANGE_H_

#include <optional>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "engine/keyspace/keyspace.h"
#include "engine/requests.h"

namespace strata {

// Answers a range as etcd does. Any thread; never waits for the disk's writes.
// `current` is what counts as the newest revision: readers pass nullopt; the
// apply thread sets it, because its own changes are not published yet.
//
// OutOfRange if the revision has been compacted or is yet to come, DataLoss if
// the backend lacks or has damaged what the index names.
StatusOr<RangeResult> ReadRange(const Keyspace& keyspace,
                                const RangeRequest& request,
                                std::optional<Revision> current);

// The keys of the range that exist, the open transaction's changes included.
// For the apply thread. The views stay valid until the transaction ends: a
// compaction keeps every key that exists, or has a tombstone, at a later
// revision.
std::vector<std::string_view> LiveKeys(const Keyspace& keyspace,
                                       const KeyRange& range);

}  // namespace strata

#endif  // STRATA_ENGINE_KEYSPACE_RANGE_H_
