#include "rpc/monitor/prefix_metrics.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/bytes.h"
#include "node/limits/tenants/tenants.h"
#include "rpc/monitor/metric_families.h"

namespace strata::rpc {
namespace {

using node::PrefixLimit;
using node::PrefixUsage;

constexpr size_t kLimitedSeries = 100;
constexpr size_t kLargestSeries = 20;

struct PrefixSeries {
  PrefixUsage usage;
  PrefixLimit limit;

  double fullness() const {
    const auto share = [](uint64_t used, uint64_t max) {
      return max == 0 ? 0
                      : static_cast<double>(used) / static_cast<double>(max);
    };
    return std::max(share(usage.used_bytes(), limit.bytes),
                    share(usage.keys, limit.keys));
  }
};

std::vector<PrefixSeries> ChooseSeries(node::UsageReport report,
                                       bool with_largest) {
  std::ranges::stable_sort(report.limited, std::greater<>(),
                           &PrefixUsage::used_bytes);
  std::ranges::stable_sort(report.largest, std::greater<>(),
                           &PrefixUsage::used_bytes);
  std::vector<PrefixSeries> series;
  series.reserve(report.limited.size());
  for (const PrefixUsage& usage : report.limited) {
    series.push_back({usage, report.limits.prefixes[usage.prefix]});
  }
  std::ranges::stable_sort(series, std::greater<>(), &PrefixSeries::fullness);
  series.resize(std::min(series.size(), kLimitedSeries));
  const size_t max = series.size() + (with_largest ? kLargestSeries : 0);
  for (const PrefixUsage& usage : report.largest) {
    if (series.size() < max && usage.prefix.ends_with('/') &&
        !report.limits.prefixes.contains(usage.prefix)) {
      series.push_back({usage, {}});
    }
  }
  return series;
}

}  // namespace

std::string PrefixMetricsText(node::Node* node) {
  const std::vector<PrefixSeries> series =
      ChooseSeries(node->tenants()->Glance(), !node->auth()->store().enabled());
  Families out;
  const auto add = [&](std::string_view name, std::string_view help,
                       bool needs_limit, const auto& value) {
    out.Family(
        name, help,
        name.ends_with("_total") ? MetricType::kCounter : MetricType::kGauge);
    for (const PrefixSeries& each : series) {
      if (needs_limit && each.limit.bytes == 0 && each.limit.keys == 0)
        continue;
      out.Sample(static_cast<double>(value(each)),
                 {{"prefix", Printable(each.usage.prefix, SIZE_MAX)}});
    }
  };
  add("strata_prefix_keys", "Number of keys with the prefix.", false,
      [](const PrefixSeries& each) { return each.usage.keys; });
  add("strata_prefix_live_bytes",
      "Size of the prefix's keys and their current values.", false,
      [](const PrefixSeries& each) { return each.usage.live_bytes; });
  add("strata_prefix_history_bytes",
      "Size of the prefix's history that is not compacted.", false,
      [](const PrefixSeries& each) { return each.usage.history_bytes; });
  add("strata_prefix_limit_used_ratio",
      "Share of the prefix's limit that is used, by bytes or keys, whichever "
      "is higher.",
      true, [](const PrefixSeries& each) { return each.fullness(); });
  add("strata_prefix_limit_exceeded_total",
      "Number of writes over the prefix's limit, refused or only reported.",
      true, [](const PrefixSeries& each) { return each.usage.exceeded; });
  return out.Text();
}

}  // namespace strata::rpc
