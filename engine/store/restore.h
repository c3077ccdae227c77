#pragma once

#include <algorithm>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/read/keyspace.h"
#include "engine/store/index_files.h"
#include "engine/store/lease_table.h"
#include "engine/store_options.h"

namespace strata::engine {

// The other state that is read from the backend when a store is opened.
struct Restored {
  LogIndex applied;  // the last log entry that it has
  // The last compaction that finished, and the last that was requested; -1 if
  // there was none.
  Revision finished_compaction;
  Revision scheduled_compaction;
  Revision compacted() const {
    return std::max(finished_compaction, scheduled_compaction);
  }
  // The named files that the index came from, if any.
  IndexManifest index_files;
  uint64_t read_bytes = 0;  // of the rows that were read in addition
};

// The revision in a compaction's record of the meta table; -1 if there is none.
StatusOr<Revision> ReadCompaction(const View& view, std::string_view name);

enum class NamedIndexFile { kUse, kIgnore };

// Rebuilds the index, revisions and leases from the tables; see IndexBuilder.
// Returns DataLoss for invalid data; `keyspace` and `leases` are then unusable.
StatusOr<Restored> Restore(const View& view, const StoreOptions& options,
                           Keyspace* keyspace, LeaseTable* leases,
                           Logger* logger,
                           NamedIndexFile named = NamedIndexFile::kUse);

}  // namespace strata::engine
