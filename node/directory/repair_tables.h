#pragma once

#include <cstddef>

#include "base/status.h"
#include "engine/store/store.h"
#include "raft/types.h"
#include "snapshot/snap_file.h"

namespace strata::node {

// Makes the tables of `store` agree with the log on the members, the removed
// members, raft's configuration and the storage version. Returns how many
// records were wrong; the caller ends the entry if there were any.
//
// The tables are wrong in many real directories. Etcd 3.5.1 to 3.5.19 leave
// promoted learners as learners, and a directory restored by etcdctl 3.4 still
// lists the members of the backed-up cluster. Etcd 3.6 and later read their
// members from these tables.
StatusOr<size_t> RepairTables(const snapshot::Membership& membership,
                              const raft::ConfState& counted,
                              engine::Store* store);

}  // namespace strata::node
