#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/histogram.h"
#include "base/loop.h"
#include "extras/console/answer.h"
#include "node/node.h"
#include "rpc/monitor/call_stats.h"
#include "rpc/peer/stats.h"

namespace strata::console {

// The plotted metrics at one instant. A value; the names are string literals.
struct PlotReading {
  struct Number {
    const char* name = "";
    double value = 0;
  };
  struct Latency {
    const char* name = "";
    HistogramValue value = {};
  };

  Time time = {};
  std::vector<Number> gauges = {};
  std::vector<Number> counters = {};
  std::vector<Latency> latencies = {};
};

// Reads the sources of /metrics. `calls` may be null. Any thread.
PlotReading ReadPlotted(Time now, node::Node* node,
                        const rpc::CallObserver* calls,
                        const std::vector<rpc::peer::PeerStats>& peers);

// The last hour of a member's plots. Not thread-safe.
class PlotHistory {
 public:
  static constexpr Duration kPeriod = std::chrono::seconds(5);
  static constexpr size_t kMaxPoints = std::chrono::hours(1) / kPeriod;

  // Every reading but the first adds a point: each gauge, each counter's rate,
  // and the median and p99 of each latency since the previous reading.
  // REQUIRES: all readings have the same names
  void Add(PlotReading reading);

  // The points from number `from` on, the oldest first:
  //
  //   {"next":2,"series":["age","seconds","keys","reads","log.p50",...],
  //    "points":[[7.1,5.0,12,0.2,null,...],[2.1,5.0,12,0,0.0005,...]]}
  //
  // "next" is the number of the next point, "age" the seconds since a point,
  // and "seconds" the time that it covers. null: nothing was measured.
  Json Describe(uint64_t from, Time now) const;

 private:
  struct Point {
    Time time = {};
    std::vector<double> values = {};  // NaN: unknown
  };

  std::optional<PlotReading> last_;
  std::deque<Point> points_;
  uint64_t next_ = 0;
};

}  // namespace strata::console
