#pragma once

#include <initializer_list>
#include <set>
#include <string>
#include <vector>

#include "base/status.h"
#include "bench/measure/result.h"
#include "bench/measure/row_runner.h"

namespace strata::bench {

// The table of the workload "embedded": which rows are selected.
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

  // The results of the selected rows; then their CPU times, as "ROW-cpu".
  std::vector<Metric> Metrics(const RowRunner& runner) const;

 private:
  std::set<std::string> wanted_;
};

}  // namespace strata::bench
