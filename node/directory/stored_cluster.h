#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/backend.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"

// Reads the cluster state from a database, as of its last applied entry.
namespace strata::node {

using TableRows = std::vector<std::pair<std::string, std::string>>;
// Returns all rows of a small table.
using TableLister = std::function<StatusOr<TableRows>(engine::Table)>;

StatusOr<TableRows> ListTable(const engine::View& view, engine::Table table);

// A number in the meta table; 0 if the record is missing.
StatusOr<uint64_t> MetaNumber(const engine::View& view, std::string_view key);

// The index of the last applied entry; 0 if there is none.
StatusOr<LogIndex> StoredAppliedIndex(const engine::View& view);

// The members, the removed members and the cluster version.
StatusOr<snapshot::Membership> StoredMembership(const TableLister& list);
StatusOr<snapshot::Membership> StoredMembership(const engine::View& view);

// Raft's configuration. It is derived from `membership` if the database has no
// valid one: etcd 3.4 stores none.
StatusOr<raft::ConfState> StoredConfState(
    const engine::View& view, const snapshot::Membership& membership);

// The cluster version; empty if the database has none.
StatusOr<std::string> StoredClusterVersion(const TableLister& list);
StatusOr<std::string> StoredClusterVersion(const engine::View& view);

// DataLoss unless `membership` has exactly the members of `conf_state`, and
// marks no voter as a learner. etcd 3.4 and 3.5 can leave such tables behind.
Status CheckMembersMatch(const snapshot::Membership& membership,
                         const raft::ConfState& conf_state);

}  // namespace strata::node
