#pragma once

#include <string>

#include "bench/measure/result.h"

namespace strata::bench {

// One page without scripts or external files. Each workload has a ranking,
// latency curves, timelines and a table.
std::string HtmlReport(const Report& report);

}  // namespace strata::bench
