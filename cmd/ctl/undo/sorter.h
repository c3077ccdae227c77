#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "cmd/ctl/undo/change_file.h"
#include "extras/kubernetes/write_order.h"

namespace strata::ctl::undo {

// Sorts changes, with their values on disk, into the order of a plan: those
// that write nothing, the puts of ordinary keys, Kubernetes' objects in their
// WriteOrder, and the deletions of ordinary keys. The methods are called in
// their order here. Used by one thread.
class Sorter {
 public:
  // Spools are created at `spool_path`.
  Sorter(Env* env, std::string spool_path, kubernetes::WriteOrder order)
      : env_(env),
        spool_path_(std::move(spool_path)),
        order_(std::move(order)) {}

  Status Add(const Change& change);
  // As WriteOrder::Settle.
  std::string Settle() { return order_.Settle(); }
  Status WriteTo(ChangeWriter* out);

 private:
  enum Group : uint8_t { kLeftOut, kPuts, kObjects, kDeletions, kGroups };

  Env* const env_;
  const std::string spool_path_;
  std::array<std::unique_ptr<Spool>, kGroups> spools_;
  kubernetes::WriteOrder order_;
  std::vector<uint64_t> offsets_ = {0};  // of the objects, and of their end
};

}  // namespace strata::ctl::undo
