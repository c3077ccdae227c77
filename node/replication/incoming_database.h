#pragma once

#include "base/env.h"
#include "raft/shell/incoming_snapshot.h"
#include "strata/storage_options.h"

namespace strata::node {

// Returns options that convert the database of a received snapshot to
// `compression` as it arrives (engine::btree::ImageWriter). `env` outlives the
// files.
raft::IncomingOptions StoreDatabaseWith(Compression compression, Env* env);

}  // namespace strata::node
