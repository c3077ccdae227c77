#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "bench/measure/clock.h"
#include "bench/measure/histogram.h"

namespace strata::bench {

// The latencies of one kind of operation: a histogram, and a timeline of the
// completions. Its size is bounded: when the timeline is full, its intervals
// double in length. A value type; used by one thread, and merged afterwards.
class Recorder {
 public:
  // The operations that completed in one interval.
  class Interval {
   public:
    Interval() = default;
    // Restores an interval from the results of its accessors. `p99_ns` is 0 if
    // it is unknown.
    Interval(uint64_t operations, uint64_t slowest_ns, uint64_t p99_ns);

    void Add(uint64_t nanoseconds);
    void Merge(const Interval& other);

    uint64_t operations() const { return operations_; }
    uint64_t slowest_ns() const { return slowest_ns_; }
    uint64_t p99_ns() const;  // within 6 %

   private:
    void Count(size_t bucket, uint64_t count);

    uint64_t operations_ = 0;
    uint64_t slowest_ns_ = 0;
    // Eight buckets for each doubling, and only the range that is used, because
    // this counts as an embedded engine's memory.
    size_t first_bucket_ = 0;
    std::vector<uint32_t> counts_;
  };
  static constexpr size_t kMaxIntervals = 200;

  Recorder() = default;
  // Restores a recorder from the results of its accessors.
  Recorder(Histogram latency, std::vector<Interval> timeline, Duration step,
           uint64_t errors);

  // Records an operation that completed `at` this time after the measurement
  // began. At a fixed rate, `latency` counts from when the operation was due.
  // Negative times count as 0.
  void Add(Duration at, Duration latency);
  // REQUIRES: both measurements began at the same time
  void Merge(const Recorder& other);

  const Histogram& latency() const { return latency_; }
  const std::vector<Interval>& timeline() const { return timeline_; }
  Duration step() const { return step_; }  // the length of an interval
  uint64_t operations() const { return latency_.total(); }
  uint64_t errors() const { return errors_; }

 private:
  void DoubleStep();

  Histogram latency_;
  std::vector<Interval> timeline_;
  Duration step_ = std::chrono::microseconds(12'500);
  uint64_t errors_ = 0;
};

}  // namespace strata::bench
