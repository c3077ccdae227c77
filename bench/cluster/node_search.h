#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <optional>

namespace strata::bench {

inline constexpr uint32_t kMaxNodes = 10'000'000;

// Chooses the node counts with which to find the largest that passes. It
// multiplies or divides until it has both a pass and a failure, then bisects
// until they are within 15% of each other. A value.
class NodeSearch {
 public:
  explicit NodeSearch(uint32_t first) : next_(first) {}

  // Nothing when the search is over.
  std::optional<uint32_t> next() const { return next_; }
  uint32_t passed() const { return passed_; }  // the largest; 0: none did
  uint32_t failed() const { return failed_; }  // the smallest; 0: none did

  // Takes the outcome of next(). `headroom` estimates how many times that load
  // the CPUs could serve; 0: unknown.
  void Take(bool pass, double headroom) {
    (pass ? passed_ : failed_) = next_.value_or(0);
    const double wanted =
        failed_ == 0
            ? passed_ * (headroom > 0 ? std::clamp(headroom, 1.5, 4.0) : 2)
        : passed_ == 0 ? failed_ / 2.0
                       : std::sqrt(1.0 * passed_ * failed_);
    // Two significant digits.
    const double unit =
        std::pow(10, std::max(0.0, std::floor(std::log10(wanted)) - 1));
    const auto nodes = static_cast<uint32_t>(
        std::min<double>(kMaxNodes, std::round(wanted / unit) * unit));
    const bool over =
        nodes <= passed_ ||
        (failed_ != 0 && (nodes >= failed_ || failed_ <= 1.15 * passed_));
    next_ = over ? std::nullopt : std::optional(nodes);
  }

 private:
  std::optional<uint32_t> next_;
  uint32_t passed_ = 0;
  uint32_t failed_ = 0;
};

}  // namespace strata::bench
