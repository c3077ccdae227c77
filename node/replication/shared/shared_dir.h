#pragma once

#include <cstdint>
#include <functional>

#include "base/status.h"
#include "node/common/options.h"
#include "node/directory/data_dir.h"

namespace strata::node {

// Opens or creates the directory of an instance of world.replication. It has a
// database and no log of its own. An existing copy is opened without a call of
// the plug-in; SharedReplicator verifies it. A new one starts from the log's
// snapshot or first entry, and begins the log if that is empty.
//
// A standalone store seeds an empty log, and then is a copy like any other.
// `flush_standalone` must first bring its whole log into its database. The next
// call resumes after a crash or an error.
//
// Stops the plug-in if a call hangs.
StatusOr<DataDir> OpenSharedDir(
    const NodeOptions& options, const NodeDeps& world,
    const std::function<Status()>& flush_standalone);

// A random number that is not 0, from world.secrets.
uint64_t RandomId(const NodeDeps& world);

}  // namespace strata::node
