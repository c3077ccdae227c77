#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "bench/measure/result.h"
#include "bench/report/verdicts.h"

namespace strata::bench {

// The report for a terminal: the method, a table for each workload with a
// column for each target, the checks and the conclusions.
std::string TextReport(const Report& report);

std::string TextComparison(const std::vector<Comparison>& rows);

// Replaces the control characters, which a terminal would obey.
std::string ForTerminal(std::string_view text);

}  // namespace strata::bench
