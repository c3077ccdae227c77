#ifndef STRATA_ENGINE_STORE_SORTED_RUNS_H_
#define STRATA_ENGINE_STORE_SORTED_RUNS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "engine/store/restore_batch.h"

namespace strata::engine {

// Sorts more rows by key than memory holds: a merge sort in a scratch file.
// Each batch becomes a run of blocks, and the merge keeps one block of each run
// in memory. Nothing of the file is meant to outlast this object, so it is
// never synced. Used by one thread.
class SortedRuns {
 public:
  using Row = RestoreBatch::Row;

  // `scratch` is empty. A block ends with the row that passes `block_bytes`.
  explicit SortedRuns(std::unique_ptr<File> scratch,
                      size_t block_bytes = 64 << 10)
      : file_(std::move(scratch)), block_bytes_(block_bytes) {}

  // REQUIRES: the batch's rows are newer than those added before
  Status Add(const RestoreBatch& batch);
  // Calls `visit` for all rows as RestoreBatch::ForEach does, until it fails. A
  // row's key is valid during the call. DataLoss if the file has changed.
  Status Merge(const std::function<Status(const Row&)>& visit) const;

 private:
  struct Block {
    uint64_t place;
    uint32_t bytes;
    uint32_t checksum;
  };
  class Reader;

  const std::unique_ptr<File> file_;
  const size_t block_bytes_;
  uint64_t end_ = 0;  // of the file
  std::vector<std::vector<Block>> runs_;
  std::string bytes_;  // of the run being added; reused
};

}  // namespace strata::engine

#endif  // STRATA_ENGINE_STORE_SORTED_RUNS_H_
