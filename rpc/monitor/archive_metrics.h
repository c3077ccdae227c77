#ifndef STRATA_RPC_MONITOR_ARCHIVE_METRICS_H_
#define STRATA_RPC_MONITOR_ARCHIVE_METRICS_H_

#include <string>

#include "server/stats/archive_stats.h"

namespace strata::rpc {

// The strata_archive_* metrics, in Prometheus' text format. A member without an
// archive passes a default value, and reports zeros.
std::string ArchiveMetricsText(const server::ArchiveStats& stats);

}  // namespace strata::rpc

#endif  // STRATA_RPC_MONITOR_ARCHIVE_METRICS_H_
