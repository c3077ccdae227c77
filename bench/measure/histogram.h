#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace strata::bench {

// Counts latencies in nanoseconds, in 64 buckets for each doubling, so a
// quantile is within 0.8 % of the truth. A value type; used by one thread, and
// merged afterwards.
class Histogram {
 public:
  struct Bin {
    uint64_t nanoseconds = 0;  // the middle of the bucket, at most max()
    uint64_t count = 0;
  };

  void Add(uint64_t nanoseconds, uint64_t count = 1) {
    const size_t bucket = Bucket(nanoseconds);
    if (bucket >= counts_.size()) counts_.resize(bucket + 1);
    counts_[bucket] += count;
    total_ += count;
    max_ = std::max(max_, nanoseconds);
  }
  void Merge(const Histogram& other) {
    counts_.resize(std::max(counts_.size(), other.counts_.size()));
    for (size_t i = 0; i < other.counts_.size(); ++i) {
      counts_[i] += other.counts_[i];
    }
    total_ += other.total_;
    max_ = std::max(max_, other.max_);
  }
  uint64_t total() const { return total_; }
  uint64_t max() const { return max_; }

  // The latency below which `fraction` of the samples are; 0 without samples.
  uint64_t Quantile(double fraction) const {
    const auto rank = static_cast<uint64_t>(fraction * total_);
    uint64_t seen = 0;
    for (size_t i = 0; i < counts_.size(); ++i) {
      seen += counts_[i];
      if (seen > rank) return std::min(Middle(i), max_);
    }
    return max_;
  }

  // The buckets that are not empty, in ascending order.
  std::vector<Bin> Bins() const {
    std::vector<Bin> bins;
    for (size_t i = 0; i < counts_.size(); ++i) {
      if (counts_[i] > 0)
        bins.push_back({std::min(Middle(i), max_), counts_[i]});
    }
    return bins;
  }

 private:
  static constexpr int kStepBits = 6;
  static constexpr size_t kSteps = size_t{1} << kStepBits;

  // Below 64 each value has its own; above, the top seven bits name it.
  static size_t Bucket(uint64_t value) {
    if (value < kSteps) return value;
    const int shift = std::bit_width(value) - kStepBits - 1;
    return (static_cast<size_t>(shift) << kStepBits) + (value >> shift);
  }
  static uint64_t Middle(size_t bucket) {
    if (bucket < 2 * kSteps) return bucket;
    const size_t shift = (bucket >> kStepBits) - 1;
    const uint64_t low = (bucket - (shift << kStepBits)) << shift;
    return low + (uint64_t{1} << shift) / 2;
  }

  std::vector<uint64_t> counts_;
  uint64_t total_ = 0;
  uint64_t max_ = 0;
};

}  // namespace strata::bench
