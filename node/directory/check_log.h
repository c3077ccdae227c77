#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "node/common/options.h"
#include "node/directory/data_dir.h"
#include "raft/types.h"
#include "wal/wal.h"

namespace strata::node {

// How a member leaves its cluster (--force-new-cluster): `entries` replace
// everything in the log after index `last`.
struct Departure {
  LogIndex last = {};
  std::vector<raft::Entry> entries = {};
};

// Omits the old entries whose whole effect is in the database. The membership
// and the cluster version are rebuilt from the others.
EntryFilter StartFilter(const NodeOptions& options);

// DataLoss if the log with this metadata record was begun by a restore, and the
// database at `path` is from before that restore. The log's indexes have begun
// again, so such a database could pass for an older state.
Status CheckNotBeforeRestore(std::string_view metadata,
                             const engine::View& database,
                             const std::string& path);

// Checks the whole log before any of it is applied or repaired, and rejects a
// log that this version does not support. Sets the ids, `alone` and `level` in
// *dir, which must already hold the state of the backend and the newest
// snapshot. Entries up to that snapshot are ignored. A restored directory takes
// its level, and from 3.6 on its cluster version, from the database. Sets
// *departure if the member is to leave its cluster.
Status CheckLog(const NodeOptions& options, const NodeDeps& world,
                const WalContent& log, DataDir* dir,
                std::optional<Departure>* departure);

}  // namespace strata::node
