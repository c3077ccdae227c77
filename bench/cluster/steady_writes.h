#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>

#include "base/mutex.h"
#include "base/status.h"
#include "bench/cluster/cluster.h"
#include "bench/measure/result.h"

namespace strata::bench {

// Sends puts at a fixed rate in the background, and measures them in windows.
// Used by one thread.
//
// The puts are numbered, and each has a due time from which its latency counts.
// A window has the puts that are due between Begin and End, however late they
// complete: a stall that lasts until End would otherwise go unseen. A put that
// cannot be sent within the cluster's timeout fails, so End never waits longer
// than twice that.
class SteadyWrites {
 public:
  struct Window {
    Recorder latency = {};  // also of those that failed
    uint64_t failed = 0;
    Status first_error = {};
    int64_t elections = 0;  // the growth of the Raft term
  };

  // `put` returns the next PutRequest, on another thread. REQUIRES: rate > 0
  SteadyWrites(Cluster* cluster, std::unique_ptr<Caller> caller, uint64_t rate,
               std::function<std::string()> put);
  // Waits for the puts in flight.
  ~SteadyWrites() = default;

  void Begin();
  // Fails on an interrupt, or if the quota has stopped the puts.
  StatusOr<Window> End();
  // The highest that was acknowledged.
  int64_t revision();

 private:
  Clock::time_point DueTime(uint64_t number) const;
  uint64_t FirstDueAfter(Clock::time_point time) const;
  Clock::time_point SendDue(const std::stop_token& stop);
  void Complete(uint64_t number, const Status& status,
                std::string_view response);

  Cluster* const cluster_;
  const std::function<std::string()> put_;
  const double rate_;
  const Clock::time_point start_ = Clock::now();

  Mutex mutex_;
  uint64_t next_ GUARDED_BY(mutex_) = 0;
  std::set<uint64_t> in_flight_ GUARDED_BY(mutex_);
  uint64_t begin_ GUARDED_BY(mutex_) = 0, end_ GUARDED_BY(mutex_) = 0;
  Window window_ GUARDED_BY(mutex_);
  int64_t revision_ GUARDED_BY(mutex_) = 0;
  int64_t term_ GUARDED_BY(mutex_) = 0;
  Status stopped_ GUARDED_BY(mutex_);

  const std::unique_ptr<Caller> caller_;
  std::jthread thread_;  // destroyed first
};

// Adds the window's metrics, and the checks of its p99 and of elections.
void AddWriteResults(const SteadyWrites::Window& window,
                     Measurement* measurement);

}  // namespace strata::bench
