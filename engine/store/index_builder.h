#pragma once

#include "base/logger.h"
#include "base/status.h"
#include "engine/backend.h"
#include "engine/index/key_index.h"
#include "engine/store/index_files.h"
#include "engine/store/lease_table.h"
#include "engine/store/restore_batch.h"
#include "engine/store_options.h"

namespace strata::engine {

// Builds a key index from index files, if any, and the rows of the key table
// after them, and attaches the keys to their leases. A stretch of the table is
// read and sorted while the one before goes into the index, on two threads if
// there is a helper. Memory is bounded: a full delta is written as a run.
//
// Used by one thread. The pointers and `options` must outlive it.
class IndexBuilder {
 public:
  IndexBuilder(const StoreOptions& options, KeyIndex* index, LeaseTable* leases,
               Logger* logger);

  // Returns the manifest of the files that it has used. Unusable ones are
  // logged and ignored, so DataLoss means that the backend is damaged. `files`
  // may be null. `compacted` is the backend's last compaction.
  StatusOr<IndexManifest> Build(const View& view, const IndexFileOpener* files,
                                Revision compacted);
  // The size of the rows that Build has read and not written to a run.
  uint64_t read_bytes() const { return read_bytes_; }

 private:
  Status Load(const View& view, const IndexFileOpener& files,
              Revision compacted);
  Status AddRowsAfter(const View& view, Revision revision);
  Status AddBatch(const RestoreBatch& batch);
  Status AddRows(const RestoreBatch& batch);
  // Adds the rows as a DeletionLayer. False if they are not such a one's.
  StatusOr<bool> AddRangeDelete(const RestoreBatch& batch);
  Status WriteDelta();
  Status Merge(LayerSpan layers);

  const StoreOptions& options_;
  KeyIndex* const index_;
  LeaseTable* const leases_;
  Logger* const logger_;
  IndexDirectory directory_;

  bool to_files_;             // else runs stay in memory
  bool has_written_ = false;  // a run
  bool write_failed_ = false;
  bool in_revision_ = false;  // the last run ends inside a revision
  uint64_t read_bytes_ = 0;
};

}  // namespace strata::engine
