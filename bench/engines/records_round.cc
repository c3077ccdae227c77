#include "bench/engines/records_round.h"

#include <malloc.h>

#include <algorithm>
#include <sstream>

#include "bench/engines/suite_rows.h"
#include "bench/measure/child_process.h"
#include "bench/measure/memory_limit.h"
#include "bench/measure/process_stat.h"

namespace strata::bench {

bool RecordsRound::Wants(const std::string& row) const {
  return std::ranges::count(rows, row) > 0 ||
         std::ranges::count(rows, "all") > 0;
}

Status RowValues::SetInChild(const std::function<Status()>& work,
                             const Monitor& monitor, const std::string& cgroup,
                             uint64_t limit_bytes) {
  const auto child = [&]() -> StatusOr<std::string> {
    RETURN_IF_ERROR(work());
    std::ostringstream out;
    for (const auto& [row, value] : values_) out << row << ' ' << value << '\n';
    return out.str();
  };
  malloc_trim(0);  // or the child copies each free page that it reuses
  ASSIGN_OR_RETURN(
      const std::string lines,
      cgroup.empty() ? RunInChild(child, monitor)
                     : RunWithMemoryLimit(cgroup, limit_bytes, child, monitor));
  std::istringstream in(lines);
  for (std::string row; in >> row;) in >> values_[row];
  return monitor.CheckInterrupt();
}

std::vector<Metric> RowValues::Metrics(std::span<const RecordsRow> rows) const {
  std::vector<Metric> metrics;
  for (const auto& [name, unit, better] : rows) {
    const auto found = values_.find(name);
    if (found == values_.end()) continue;
    metrics.push_back({name, unit, InUnit(found->second, unit), better});
  }
  return metrics;
}

double BytesReadFromDisk() {
  return static_cast<double>(ProcNumber(kThisProcess, "io", "read_bytes:"));
}

}  // namespace strata::bench
