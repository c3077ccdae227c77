#pragma once

#include <optional>
#include <span>
#include <vector>

namespace strata::bench {

// The accepted probability of taking noise for a difference.
inline constexpr double kSignificance = 0.05;

// REQUIRES: `values` is not empty
double Mean(std::span<const double> values);
// The arithmetic mean if a value is not positive.
double GeometricMean(std::vector<double> values);
double Median(std::vector<double> values);

// The probability that Student's t is at least as far from 0 as `t`.
double StudentTail(double t, double degrees_of_freedom);

// The result of Welch's t-test, which does not assume equal variances.
struct Difference {
  double mean = 0;    // of the second sample, less that of the first
  double margin = 0;  // half the width of its 95 % confidence interval
  double p = 1;       // two-sided
};

// A standard deviation counts as at least 0.5 % of its mean, because histograms
// make nearby values equal. REQUIRES: each sample has two values or more
Difference WelchTest(std::span<const double> first,
                     std::span<const double> second);

// The same test on the logarithms. It finds a large ratio although the larger
// values also vary more. If a value is not positive, it tests the values
// themselves, and returns arithmetic means and no interval.
struct Ratio {
  double first = 0;  // geometric means
  double second = 0;
  // second / first is within this factor of the truth, with 95 % confidence.
  std::optional<double> uncertainty = {};
  double p = 1;
};
Ratio RatioTest(std::vector<double> first, std::vector<double> second);

// Holm's correction. If a difference is accepted where the corrected p-value is
// below x, the probability of accepting any false one is at most x.
std::vector<double> HolmCorrected(const std::vector<double>& p_values);

}  // namespace strata::bench
