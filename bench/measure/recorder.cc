#include "bench/measure/recorder.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace strata::bench {
namespace {

// As in Histogram, but the top four bits name a bucket.
size_t CoarseBucket(uint64_t value) {
  if (value < 16) return value;
  const auto shift = static_cast<size_t>(std::bit_width(value)) - 4;
  return 8 * shift + (value >> shift);
}

uint64_t CoarseMiddle(size_t bucket) {
  if (bucket < 16) return bucket;
  return (2 * (bucket % 8 + 8) + 1) << (bucket / 8 - 2);
}

}  // namespace

Recorder::Interval::Interval(uint64_t operations, uint64_t slowest_ns,
                             uint64_t p99_ns)
    : operations_(operations), slowest_ns_(slowest_ns) {
  if (p99_ns > 0) Count(CoarseBucket(p99_ns), operations);
}

void Recorder::Interval::Count(size_t bucket, uint64_t count) {
  if (counts_.empty()) first_bucket_ = bucket;
  if (bucket < first_bucket_) {
    counts_.insert(counts_.begin(), first_bucket_ - bucket, 0);
    first_bucket_ = bucket;
  }
  const size_t index = bucket - first_bucket_;
  if (index >= counts_.size()) counts_.resize(index + 1);
  counts_[index] = static_cast<uint32_t>(
      std::min<uint64_t>(counts_[index] + count, UINT32_MAX));
}

void Recorder::Interval::Add(uint64_t nanoseconds) {
  ++operations_;
  slowest_ns_ = std::max(slowest_ns_, nanoseconds);
  Count(CoarseBucket(nanoseconds), 1);
}

void Recorder::Interval::Merge(const Interval& other) {
  operations_ += other.operations_;
  slowest_ns_ = std::max(slowest_ns_, other.slowest_ns_);
  for (size_t i = 0; i < other.counts_.size(); ++i)
    Count(other.first_bucket_ + i, other.counts_[i]);
}

// From the top, so that a count that has reached its limit does not matter.
uint64_t Recorder::Interval::p99_ns() const {
  uint64_t slower = 0;
  for (size_t i = counts_.size(); i-- > 0;) {
    slower += counts_[i];
    if (100 * slower >= operations_)
      return std::min(CoarseMiddle(first_bucket_ + i), slowest_ns_);
  }
  return 0;
}

Recorder::Recorder(Histogram latency, std::vector<Interval> timeline,
                   Duration step, uint64_t errors)
    : latency_(std::move(latency)),
      timeline_(std::move(timeline)),
      step_(step),
      errors_(errors) {}

void Recorder::Add(Duration at, Duration latency) {
  const auto nanoseconds =
      static_cast<uint64_t>(std::max(latency, Duration::zero()).count());
  latency_.Add(nanoseconds);
  while (at >= step_ * int64_t{kMaxIntervals}) DoubleStep();
  const auto index =
      static_cast<size_t>(std::max(at, Duration::zero()) / step_);
  if (index >= timeline_.size()) timeline_.resize(index + 1);
  timeline_[index].Add(nanoseconds);
}

void Recorder::Merge(const Recorder& other) {
  latency_.Merge(other.latency_);
  errors_ += other.errors_;
  while (step_ < other.step_) DoubleStep();
  const auto ratio = static_cast<size_t>(step_ / other.step_);
  for (size_t i = 0; i < other.timeline_.size(); ++i) {
    if (i / ratio >= timeline_.size()) timeline_.resize(i / ratio + 1);
    timeline_[i / ratio].Merge(other.timeline_[i]);
  }
}

void Recorder::DoubleStep() {
  std::vector<Interval> merged((timeline_.size() + 1) / 2);
  for (size_t i = 0; i < timeline_.size(); ++i) {
    merged[i / 2].Merge(timeline_[i]);
  }
  timeline_ = std::move(merged);
  step_ *= 2;
}

}  // namespace strata::bench
