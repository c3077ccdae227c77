#pragma once

#include <functional>
#include <memory>

#include "base/status.h"
#include "library/db/changes.h"
#include "library/db/reads.h"

namespace strata::api {

// Reads forwards, and obeys only the keys, `after`, `until` and `prev_kv`.
using PlainChanges = std::function<ChangeIterator(const ChangesOptions&)>;

// Db::Changes for a store that cannot select: etcd, an archive, or a program's
// own Db. `plain` is called only while `db` exists.
StatusOr<std::unique_ptr<SelectedChanges>> EmulateChanges(
    WeakDb db, PlainChanges plain, StatusOr<ChangeQuery> query);

}  // namespace strata::api
