#pragma once

#include <string>

#include "node/stats/archive_stats.h"

namespace strata::rpc {

// The strata_archive_* metrics, in Prometheus' text format. A member without an
// archive passes a default value, and reports zeros.
std::string ArchiveMetricsText(const node::ArchiveStats& stats);

}  // namespace strata::rpc
