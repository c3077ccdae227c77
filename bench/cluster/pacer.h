#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/measure/result.h"

namespace strata::bench {

class Pacer;

// The requests of a workload, in the order in which they are due. All methods
// and callbacks run on one thread.
class Traffic {
 public:
  // Results of NextDue.
  static constexpr Duration kClosedLoop = Duration::min();
  static constexpr Duration kAfterResponse = Duration::max() - Duration(1);
  static constexpr Duration kEnded = Duration::max();

  virtual ~Traffic() = default;

  virtual void Begin(Pacer*) {}
  // When the next request is due, counted from the start of the warm-up.
  virtual Duration NextDue() = 0;
  virtual void SendNext(Pacer* pacer, Clock::time_point due) = 0;
  // Polled after the last response, until it returns true or calls Fail.
  virtual bool Settled(Pacer*) { return true; }
  // The share that is done, or 0 if it is unknown. Called on another thread.
  virtual double Progress() const { return 0; }
};

struct PaceOptions {
  std::string activity = {};  // for the progress line
  Duration warm_up = {};
  Duration duration = {};  // 0: until the traffic ends
  uint32_t in_flight = 64;
  // Names for the `series` of Send and Record.
  std::vector<std::string> series = {};
  // Repeat a request that the server refuses as one of too many, as long as it
  // accepts others within the timeout. For loading data as fast as it can.
  bool repeat_refused = false;
  // The run is cut short once more than `slow_max` requests took `slow`.
  Duration slow = Duration::max();
  uint64_t slow_max = 0;
  // And once a time in `fatal_series` reaches `fatal`.
  int fatal_series = 0;
  Duration fatal = Duration::max();
  // If set, the use of resources includes the commit of the last writes, which
  // makes the database at least this large. The time does not include it.
  std::optional<uint64_t> committed_bytes = {};
};

struct PaceResult {
  // Without its target and workload. It has a failed check if `overload` is
  // set.
  Measurement measurement = {};
  // Why the run was cut short: the cluster did not keep up, or was unavailable.
  Status overload = {};
  // Seconds since the warm-up ended, and the database's size in bytes.
  std::vector<std::pair<double, double>> sizes = {};
  double generator_cores = 0;
  double server_cores = 0;  // 0: unknown
  // The 99th percentile of the time by which the generator itself was late.
  Duration send_delay = {};
};

// Runs traffic against a cluster and measures it. A request's latency counts
// from when it was due, so a stall is charged to every request that it delays.
// The caller's thread samples the servers; another one sends the requests.
class Pacer {
 public:
  // Verifies a response.
  using Verify = std::function<Status(std::string_view response)>;
  // As a `series`: the request is not measured, or has no series of its own.
  static constexpr int kUntimed = -2, kNoSeries = -1;

  // Returns when no request is in flight any more. Fails on a wrong response,
  // on an error other than overload, and on an interrupt.
  static StatusOr<PaceResult> Run(Cluster* cluster, Caller* caller,
                                  Traffic* traffic, PaceOptions options);

  // For the traffic.

  // `method` must outlive the call.
  void Send(int series, Clock::time_point due, std::string_view method,
            std::string request, Verify verify);
  // Counts a response that did not come through Send, as a stream's messages.
  void Complete(int series, Clock::time_point due);
  // Adds the time since `due` to a series, without counting it as a request.
  void Record(int series, Clock::time_point due, Clock::time_point now);
  // Counts requests that the traffic holds back as being in flight.
  void Hold(int requests) { held_ += requests; }
  // Ends the run, unless `status` is OK. Aborted means overload.
  void Fail(const Status& status);
  bool failed() const { return !error_.ok() || !result_.overload.ok(); }
  Caller* caller() const { return caller_; }
  Duration timeout() const { return cluster_->timeout(); }

 private:
  struct Sample {
    Clock::time_point at = {};
    uint64_t completed = 0;
    Duration generator_cpu = {};
    Usage usage = {};
  };

  Pacer(Cluster* cluster, Caller* caller, Traffic* traffic,
        PaceOptions options);
  Clock::time_point SendDue();
  bool IsOver();
  void Call(int series, Clock::time_point due, std::string_view method,
            std::string request, Verify verify);

  Sample TakeSample(bool scrape);
  Sample SampleUntilEnd(const std::future<void>& load);
  void AddUsageMetrics(const Sample& first, const Sample& last);

  Cluster* const cluster_;
  Caller* const caller_;
  Traffic* const traffic_;
  const PaceOptions options_;
  // The start of the warm-up, and the measured time.
  Clock::time_point start_, begin_, end_;
  std::atomic<uint64_t> completed_ = 0;

  // Owned by the sending thread until it ends; but `sizes` is the sampler's.
  PaceResult result_;
  Status error_;
  bool begun_ = false;
  bool sent_all_ = false;
  int64_t in_flight_ = 0, held_ = 0;
  uint64_t slow_ = 0;
  Clock::time_point last_response_;
  // Until then, a delay in sending was the cluster's fault.
  Clock::time_point blocked_until_;
  bool blocked_ = false;
  Histogram send_delay_;

  // Owned by the sampling thread.
  Usage peak_;
};

// ", 25%, about 90 s left", or nothing unless `share` is between 0 and 1.
std::string ProgressText(double share, Duration elapsed);

// Raises the memory and size in `peak` to those in `usage`.
void KeepPeak(const Usage& usage, Usage* peak);
// Appends the metrics for memory and size that `usage` has.
void AddSpaceMetrics(const Usage& usage, Measurement* measurement);

}  // namespace strata::bench
