#include "rpc/monitor/metric_families.h"

#include <gtest/gtest.h>

namespace strata::rpc {
namespace {

TEST(MetricFamiliesTest, WritesPrometheusText) {
  Families families;
  families.Counter("puts_total", "How many.", 1234567);
  families.Gauge("seconds", "A \\ and\na line.", 0.001);
  families.Family("calls", "By method.", MetricType::kCounter);
  families.Sample(2, {{"method", "Put"}, {"code", "OK"}});
  families.Sample(0, {{"method", "a\"b\\c\nd"}});
  EXPECT_EQ(families.Text(),
            "# HELP puts_total How many.\n"
            "# TYPE puts_total counter\n"
            "puts_total 1234567\n"
            "# HELP seconds A \\\\ and\\na line.\n"
            "# TYPE seconds gauge\n"
            "seconds 0.001\n"
            "# HELP calls By method.\n"
            "# TYPE calls counter\n"
            "calls{method=\"Put\",code=\"OK\"} 2\n"
            "calls{method=\"a\\\"b\\\\c\\nd\"} 0\n");
}

TEST(MetricFamiliesTest, BucketsAddUp) {
  constexpr double kBounds[] = {0.5, 1};
  Families families;
  families.Family("took", "Seconds.", MetricType::kHistogram);
  families.AddHistogram({.bounds = kBounds, .counts = {3, 0, 2}, .sum = 7.25},
                        {{"of", "a"}});
  EXPECT_EQ(families.Text(),
            "# HELP took Seconds.\n"
            "# TYPE took histogram\n"
            "took_bucket{of=\"a\",le=\"0.5\"} 3\n"
            "took_bucket{of=\"a\",le=\"1\"} 3\n"
            "took_bucket{of=\"a\",le=\"+Inf\"} 5\n"
            "took_sum{of=\"a\"} 7.25\n"
            "took_count{of=\"a\"} 5\n");
}

}  // namespace
}  // namespace strata::rpc
