#include "bench/measure/statistics.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>

namespace strata::bench {
namespace {

// The square of the standard error of the mean.
double SquaredError(std::span<const double> values, bool logarithms) {
  constexpr double kResolution = 0.005;
  const double mean = Mean(values);
  const auto count = static_cast<double>(values.size());
  double squares = 0;
  for (const double value : values) squares += std::pow(value - mean, 2);
  const double resolution = logarithms ? kResolution : mean * kResolution;
  return std::max(squares / (count - 1), resolution * resolution) / count;
}

// The t whose two-sided tail is kSignificance, by bisection.
double CriticalT(double degrees_of_freedom) {
  double low = 1;
  double high = 13;  // above that of one degree of freedom
  while (high - low > 1e-4) {
    const double middle = (low + high) / 2;
    (StudentTail(middle, degrees_of_freedom) > kSignificance ? low : high) =
        middle;
  }
  return high;
}

Difference Welch(std::span<const double> first, std::span<const double> second,
                 bool logarithms) {
  const double a = SquaredError(first, logarithms);
  const double b = SquaredError(second, logarithms);
  if (a + b == 0) return {};  // all values are 0
  const double freedom = (a + b) * (a + b) /
                         (a * a / static_cast<double>(first.size() - 1) +
                          b * b / static_cast<double>(second.size() - 1));
  const double mean = Mean(second) - Mean(first);
  const double error = std::sqrt(a + b);
  return {.mean = mean,
          .margin = CriticalT(freedom) * error,
          .p = StudentTail(mean / error, freedom)};
}

}  // namespace

double Mean(std::span<const double> values) {
  return std::accumulate(values.begin(), values.end(), 0.0) /
         static_cast<double>(values.size());
}

double GeometricMean(std::vector<double> values) {
  if (std::ranges::min(values) <= 0) return Mean(values);
  for (double& value : values) value = std::log(value);
  return std::exp(Mean(values));
}

double Median(std::vector<double> values) {
  std::ranges::sort(values);
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

// With t = sqrt(n) cot(x), the density is proportional to sin(x)^(n - 1), which
// the midpoint rule integrates.
double StudentTail(double t, double degrees_of_freedom) {
  constexpr int kSlices = 1000;
  const double n = degrees_of_freedom;
  const double width = std::atan2(std::sqrt(n), std::abs(t)) / kSlices;
  double sum = 0;
  for (int i = 0; i < kSlices; ++i) {
    sum += std::pow(std::sin((i + 0.5) * width), n - 1);
  }
  const double scale = 2 * std::numbers::inv_sqrtpi *
                       std::exp(std::lgamma((n + 1) / 2) - std::lgamma(n / 2));
  return std::min(1.0, scale * sum * width);
}

Difference WelchTest(std::span<const double> first,
                     std::span<const double> second) {
  return Welch(first, second, /*logarithms=*/false);
}

Ratio RatioTest(std::vector<double> first, std::vector<double> second) {
  if (std::ranges::min(first) <= 0 || std::ranges::min(second) <= 0) {
    return {Mean(first), Mean(second), {}, WelchTest(first, second).p};
  }
  for (double& value : first) value = std::log(value);
  for (double& value : second) value = std::log(value);
  const Difference difference = Welch(first, second, /*logarithms=*/true);
  return {std::exp(Mean(first)), std::exp(Mean(second)),
          std::exp(difference.margin), difference.p};
}

std::vector<double> HolmCorrected(const std::vector<double>& p_values) {
  std::vector<size_t> order(p_values.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::sort(order, {}, [&](size_t i) { return p_values[i]; });
  std::vector<double> corrected(order.size());
  auto remaining = static_cast<double>(order.size());
  double highest = 0;
  for (const size_t i : order) {
    highest = std::max(highest, std::min(1.0, p_values[i] * remaining--));
    corrected[i] = highest;
  }
  return corrected;
}

}  // namespace strata::bench
