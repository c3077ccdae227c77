#pragma once

#include <initializer_list>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "bench/measure/result.h"

namespace strata::bench {

// Converts seconds or bytes to a row's unit.
double InUnit(double value, std::string_view unit);

// The table of the workload "embedded": which rows are selected, and their
// results. Used by one thread.
class SuiteRows {
 public:
  // The names that stand for several rows, including "all".
  static std::vector<std::string> Groups();
  // Returns InvalidArgument unless there is a name, and each is that of a row
  // or a group.
  static Status Validate(const std::vector<std::string>& names);

  explicit SuiteRows(const std::vector<std::string>& names);

  // Whether this row is selected, or any row of this group.
  bool Wants(const std::string& name) const { return wanted_.contains(name); }
  bool WantsAny(std::initializer_list<const char*> names) const;

  // A time is in seconds, and a size in bytes. "ROW-cpu" is the CPU time of
  // ROW.
  void Set(const std::string& row, double value) { values_[row] = value; }
  // The selected rows that were set, in their units; then their CPU times.
  std::vector<Metric> Metrics() const;

 private:
  std::set<std::string> wanted_;
  std::map<std::string, double> values_;
};

}  // namespace strata::bench
