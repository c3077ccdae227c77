#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/limits.h"
#include "base/status.h"
#include "library/db/undo/change.h"
#include "strata/db.h"

// Finds out whether a transaction fits into one write, without sending it.
namespace strata::undo {

struct TxnSize {
  void AddWrite(const ChangeView& change);
  void AddCompare(const KeyRange& keys);

  size_t writes = 0;
  size_t compares = 0;
  uint64_t bytes = kAuthorBytesMax + 128;  // of the request, or a few more
  // The limit of a store that does not answer probes.
  uint64_t assumed_bytes_max = limits::kMaxRequestBytes;
};

inline bool IsTooLarge(const Status& error) {
  return error.reason() == Reason::kTooManyOps ||
         error.reason() == Reason::kRequestTooLarge;
}

// Asks the store whether a transaction of this size fits. If it does not, the
// error is one for which IsTooLarge is true. Otherwise the result says whether
// the store can compare the number of keys in a range
// (node/state/count_guard.h), which etcd and older members cannot. `key` is
// any key that the user may read.
StatusOr<bool> ProbeLimits(Db* db, std::string_view key, const TxnSize& size,
                           std::span<const Compare> guards = {});

}  // namespace strata::undo
