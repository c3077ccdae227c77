#include "rpc/monitor/rejoin_metrics.h"

#include <cstddef>

#include "rpc/monitor/metric_families.h"

namespace strata::rpc {

std::string RejoinMetricsText(const node::rejoin::Progress* progress) {
  using node::rejoin::kStepNames;
  const node::rejoin::Progress idle;
  if (progress == nullptr) progress = &idle;
  Families out;
  out.Gauge("strata_rejoin_in_progress",
            "Whether --auto-rejoin has found this member damaged or empty, and "
            "it has not yet caught up.",
            progress->rejoining());
  out.Family("strata_rejoin_steps_total",
             "Number of steps of --auto-rejoin that this process has taken.",
             MetricType::kCounter);
  for (size_t i = 0; i < kStepNames.size(); ++i) {
    const auto step = static_cast<node::rejoin::Step>(i);
    out.Sample(static_cast<double>(progress->Count(step)),
               {{"step", std::string(kStepNames[i])}});
  }
  return out.Text();
}

}  // namespace strata::rpc
