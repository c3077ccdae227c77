#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/status.h"
#include "engine/store/diff_reader.h"
#include "engine/store/store.h"

namespace strata::node {

struct DiffPage {
  Revision to{};
  std::vector<engine::DiffRow> rows = {};
  std::string resume = {};  // the first key of the next page; empty: none
};

// One page of a diff, read in steps as TxnReads is. A page ends when it is full
// or has taken much work, so it may have no rows. Used by one thread at a
// time, and destroyed before the store.
class DiffReads {
 public:
  static StatusOr<std::unique_ptr<DiffReads>> New(
      const engine::Store& store, const engine::DiffRequest& request);

  StatusOr<bool> Step(size_t work);
  uint64_t response_bytes() const { return diff_->row_bytes(); }
  uint64_t response_keys() const { return 2 * diff_->rows(); }
  uint64_t memory_bytes() const { return diff_->memory_bytes(); }
  // REQUIRES: Step has returned true
  DiffPage Take();

 private:
  DiffReads() = default;

  std::shared_ptr<const engine::PinnedReader> reader_;
  std::unique_ptr<engine::DiffReader> diff_;
  size_t worked_ = 0;
};

}  // namespace strata::node
