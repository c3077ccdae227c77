#ifndef STRATA_ENGINE_STORE_INDEX_BUILDER_H_
#define STRATA_ENGINE_STORE_INDEX_BUILDER_H_

#include <cstdint>
#include <functional>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/backend.h"
#include "engine/index/key_index.h"
#include "engine/store/index_notes.h"
#include "engine/store/lease_table.h"
#include "engine/store/restore_batch.h"
#include "engine/store_options.h"

// Making a key index from the rows of the key table.
namespace strata::engine {

// Adds a row to the index, or to `orphans` if it is a tombstone to which no
// entry can lead. REQUIRES: the key's earlier rows were added
Status AddToIndex(const RestoreBatch::Row& row, KeyIndex* index,
                  std::vector<RemovedChange>* orphans);

// Changes of the key table: all are read before the first is written.
struct IndexBuildProgress {
  uint64_t read = 0;
  uint64_t written = 0;
};
using TellProgress = std::function<void(const IndexBuildProgress&)>;

// Writes the index file of all of the key table without having the index in
// memory: it sorts the rows on the disk, and needs about one byte of memory for
// each. Removes all other files of the directory first, and attaches keys to
// `leases` on its way. The file's revision is at least `compacted`. On OK the
// file is durable; else the directory may hold a part of it. Calls `tell` after
// every few thousand changes.
StatusOr<IndexFileRecord> BuildIndexFile(const View& view,
                                         const IndexFileOptions& options,
                                         uint64_t id, Revision compacted,
                                         LeaseTable* leases,
                                         const TellProgress& tell);

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_INDEX_BUILDER_H_
