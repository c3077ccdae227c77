#include "bench/measure/recorder.h"

#include <algorithm>
#include <utility>

namespace strata::bench {
namespace {

void MergeInterval(const Recorder::Interval& from, Recorder::Interval* to) {
  to->operations += from.operations;
  to->slowest_ns = std::max(to->slowest_ns, from.slowest_ns);
}

}  // namespace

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
  MergeInterval({1, nanoseconds}, &timeline_[index]);
}

void Recorder::Merge(const Recorder& other) {
  latency_.Merge(other.latency_);
  errors_ += other.errors_;
  while (step_ < other.step_) DoubleStep();
  const auto ratio = static_cast<size_t>(step_ / other.step_);
  for (size_t i = 0; i < other.timeline_.size(); ++i) {
    if (i / ratio >= timeline_.size()) timeline_.resize(i / ratio + 1);
    MergeInterval(other.timeline_[i], &timeline_[i / ratio]);
  }
}

void Recorder::DoubleStep() {
  std::vector<Interval> merged((timeline_.size() + 1) / 2);
  for (size_t i = 0; i < timeline_.size(); ++i) {
    MergeInterval(timeline_[i], &merged[i / 2]);
  }
  timeline_ = std::move(merged);
  step_ *= 2;
}

}  // namespace strata::bench
