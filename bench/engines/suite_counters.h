#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/engines/store.h"
#include "bench/measure/monitor.h"

namespace strata::bench {

// Transactions on numbers, whose results are known in advance. With one number,
// each increments it. With more, each moves a unit between two random accounts.
class SuiteCounters {
 public:
  SuiteCounters(uint64_t numbers, uint64_t transactions, uint64_t seed);

  // Writes each number as 0.
  Status Fill(Store* store) const;
  // Commits each transaction once. The threads have equal shares.
  Status Run(Store* store, size_t threads, const Monitor& monitor) const;
  // Returns DataLoss unless each number is the sum of its changes.
  Status Verify(StoreReader* reader) const;

 private:
  Status RunShare(Store* store, size_t first, size_t step,
                  const Monitor& monitor) const;

  struct Transfer {
    uint32_t from = 0;
    uint32_t to = 0;  // the same as `from` in an increment
  };

  std::vector<std::string> keys_;
  std::vector<int64_t> sums_;  // by key
  std::vector<Transfer> transfers_;
};

}  // namespace strata::bench
