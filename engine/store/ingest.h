#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/arena.h"
#include "engine/backend.h"
#include "engine/index/memtable.h"
#include "engine/index/merge_cursor.h"
#include "engine/index/run_writer.h"
#include "engine/stamp.h"
#include "engine/store/index_keeper.h"
#include "engine/store/sorted_puts.h"

namespace strata::engine {

// Turns sorted puts into rows of the key table and one run of the index, in one
// pass and without a memtable or a delta. Both are what ordinary writes of the
// same batches would give. See Store::Ingest. Unusable after an error.
class Ingestion {
 public:
  // The first batch becomes the revision `first`. `puts` and `stamp` are
  // borrowed.
  Ingestion(const SortedPuts& puts, const Stamp& stamp, Revision first,
            IndexKeeper::NewRun run);

  // Adds some rows to `part`, which borrows them until the next call. Returns
  // whether more follow.
  StatusOr<bool> AddRows(Batch* part);

  // The rest REQUIRES that all rows were added.
  StatusOr<SortedRun::Pointer> FinishRun() { return writer_.Finish(last()); }
  Revision last() const { return id_.main; }
  // Has what FlushTimes reads: the stamps, and the last revision's first row.
  const Memtable& times() const { return times_; }
  // The overwritten keys that may have had a lease.
  const std::vector<std::string>& leased() const { return leased_; }
  uint64_t put_bytes() const { return put_bytes_; }

 private:
  Status Begin(std::string_view first_key);
  // Null if the key does not exist. REQUIRES: the keys ascend
  StatusOr<const KeyRecord*> FindPrevious(std::string_view key);
  // Returns the row.
  StatusOr<std::string_view> AddRow(std::string_view key,
                                    std::string_view value, Batch* part);

  const SortedPuts& puts_;
  const Stamp& stamp_;
  const Layers below_;
  const std::shared_ptr<const Layer> joined_;
  const size_t value_bytes_;

  MergeCursor previous_;  // in below_
  RunWriter writer_;
  Memtable times_;
  size_t next_batch_ = 0;
  std::string_view rest_;  // of the open batch
  ChangeId id_;            // of its next put
  std::string key_;        // with the prefix
  Arena rows_;             // of one part
  std::vector<std::string> leased_;
  uint64_t put_bytes_ = 0;
};

}  // namespace strata::engine
