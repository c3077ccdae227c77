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
// the index or the backend is damaged (see DamageHandler).
StatusOr<RangeResult> ReadRange(const Keyspace& keyspace,
                                const RangeRequest& request,
                                std::optional<Revision> current);

// The keys of the range that exist, the open transaction's changes included.
// For the apply thread. The keys are stored in `copies`.
StatusOr<std::vector<std::string_view>> LiveKeys(const Keyspace& keyspace,
                                                 const KeyRange& range,
                                                 Arena* copies);

}  // namespace strata

#endif  // STRATA_ENGINE_KEYSPACE_RANGE_H_
