#include "bench/engines/records_round.h"

#include <algorithm>

#include "bench/measure/process_stat.h"

namespace strata::bench {

bool RecordsRound::Wants(const std::string& row) const {
  return std::ranges::count(rows, row) > 0 ||
         std::ranges::count(rows, "all") > 0;
}

double BytesReadFromDisk() {
  return static_cast<double>(ProcNumber(kThisProcess, "io", "read_bytes:"));
}

}  // namespace strata::bench
