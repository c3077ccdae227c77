#ifndef STRATA_ENGINE_STORE_RESTORE_H_
#define STRATA_ENGINE_STORE_RESTORE_H_

#include <algorithm>
#include <optional>
#include <vector>

#include "base/logger.h"
#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/keyspace/keyspace.h"
#include "engine/store/index_notes.h"
#include "engine/store/lease_table.h"
#include "engine/store_options.h"

namespace strata::engine {

// What else the backend says when a store is opened.
struct Restored {
  LogIndex applied;  // the last log entry that it has
  // The last compaction that finished, and the last that was asked for; -1:
  // there was none.
  Revision finished_compaction;
  Revision scheduled_compaction;
  Revision compacted() const {
    return std::max(finished_compaction, scheduled_compaction);
  }
  // Tombstones in the key table that no index entry leads to.
  std::vector<RemovedChange> orphans;
  // The file that the index came from; nullopt if the index was made in memory.
  std::optional<IndexFileRecord> index_file;
  bool index_file_is_named = false;  // by the backend; else it was just made
};

// The index file that the backend names, if any.
StatusOr<std::optional<IndexFileRecord>> ReadIndexFileRecord(const View& view);

enum class NamedIndexFile { kUse, kIgnore };

// Rebuilds the index, revisions and leases from the tables. With a usable index
// file, loads it and reads only the later changes. A stretch of the key table
// is read and sorted while the stretch before it goes into the index, on two
// threads if there is a helper. If there is no usable file and `stored_bytes`,
// the size of the tables, is above IndexFileOptions::resident_bytes, it makes a
// file first. Returns DataLoss for invalid data; `keyspace` and `leases` are
// then unusable.
StatusOr<Restored> Restore(const View& view, uint64_t stored_bytes,
                           const StoreOptions& options, Keyspace* keyspace,
                           LeaseTable* leases, Logger* logger,
                           NamedIndexFile named = NamedIndexFile::kUse);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_RESTORE_H_
