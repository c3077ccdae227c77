#include "bench/measure/row_runner.h"

#include <malloc.h>

#include <iomanip>
#include <sstream>
#include <string_view>
#include <utility>

#include "bench/measure/child_process.h"
#include "bench/measure/format.h"
#include "bench/measure/memory_limit.h"
#include "bench/measure/statistics.h"

namespace strata::bench {
namespace {

double InUnit(double value, std::string_view unit) {
  if (unit == "µs") return value * 1e6;
  if (unit == "ms") return value * 1e3;
  if (unit == "KiB") return value / 1024;
  return unit == "MiB" ? value / kMebibyte : value;
}

}  // namespace

TimedPass Timed(uint64_t operations, std::function<Status()> work) {
  return [operations, work = std::move(work)]() -> StatusOr<MeanCost> {
    const CostMeter meter;
    RETURN_IF_ERROR(work());
    return meter.Per(operations);
  };
}

StatusOr<MeanCost> MedianCost(const TimedRow& row, const Monitor& monitor) {
  if (row.warm_up) RETURN_IF_ERROR(row.warm_up());
  std::vector<double> wall, cpu;
  do {
    if (row.prepare) RETURN_IF_ERROR(row.prepare());
    ASSIGN_OR_RETURN(const MeanCost cost, row.pass());
    wall.push_back(cost.seconds);
    cpu.push_back(cost.cpu_seconds);
    RETURN_IF_ERROR(monitor.CheckInterrupt());
  } while (wall.size() < row.passes && (!row.has_time || row.has_time()));
  return MeanCost{Median(wall), Median(cpu)};
}

Status RowRunner::Run(const TimedRow& row) {
  monitor_->Show(row.name);
  ASSIGN_OR_RETURN(const MeanCost cost, MedianCost(row, *monitor_));
  Set(row.name, cost.*row.clock, row.unit);
  values_[row.name + "-cpu"] = cost.cpu_seconds;
  return Status::Ok();
}

Status RowRunner::RunAll(const std::vector<TimedRow>& rows) {
  for (const TimedRow& row : rows) RETURN_IF_ERROR(Run(row));
  return Status::Ok();
}

void RowRunner::Set(const std::string& row, double value, const char* unit,
                    Better better) {
  values_[row] = value;
  recorded_.push_back({row, unit, InUnit(value, unit), better});
}

Status RowRunner::SetInChild(const std::function<Status()>& work,
                             const std::string& cgroup, uint64_t limit_bytes) {
  const size_t known = recorded_.size();
  const auto child = [&]() -> StatusOr<std::string> {
    RETURN_IF_ERROR(work());
    std::ostringstream out;
    out << recorded_.size() - known << '\n';
    for (const Metric& row : std::span(recorded_).subspan(known)) {
      out << row.name << ' ' << std::quoted(row.unit) << ' ' << row.value << ' '
          << static_cast<int>(row.better) << '\n';
    }
    for (const auto& [row, value] : values_) out << row << ' ' << value << '\n';
    return out.str();
  };
  malloc_trim(0);  // or the child copies each free page that it reuses
  ASSIGN_OR_RETURN(const std::string lines,
                   cgroup.empty() ? RunInChild(child, *monitor_)
                                  : RunWithMemoryLimit(cgroup, limit_bytes,
                                                       child, *monitor_));
  std::istringstream in(lines);
  size_t added = 0;
  for (in >> added; added > 0; --added) {
    Metric& row = recorded_.emplace_back();
    int better = 0;
    in >> row.name >> std::quoted(row.unit) >> row.value >> better;
    row.better = static_cast<Better>(better);
  }
  for (std::string row; in >> row;) in >> values_[row];
  return monitor_->CheckInterrupt();
}

std::vector<Metric> RowRunner::Metrics() const { return recorded_; }

std::vector<Metric> RowRunner::ListedMetrics(std::span<const ListedRow> rows,
                                             const std::string& suffix) const {
  std::vector<Metric> metrics;
  for (const auto& [name, unit, better] : rows) {
    const auto found = values_.find(name + suffix);
    if (found == values_.end()) continue;
    metrics.push_back(
        {found->first, unit, InUnit(found->second, unit), better});
  }
  return metrics;
}

}  // namespace strata::bench
