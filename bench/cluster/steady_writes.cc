#include "bench/cluster/steady_writes.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/format.h"
#include "bench/cluster/messages.h"
#include "bench/measure/format.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr size_t kSteadyInFlight = 1024;
constexpr Duration kSteadyPoll = std::chrono::milliseconds(5);
constexpr double kSteadyP99LimitNs = 50e6;

}  // namespace

SteadyWrites::SteadyWrites(Cluster* cluster, std::unique_ptr<Caller> caller,
                           uint64_t rate, std::function<std::string()> put)
    : cluster_(cluster),
      put_(std::move(put)),
      rate_(static_cast<double>(rate)),
      caller_(std::move(caller)),
      thread_([this](const std::stop_token& stop) {
        const auto over = [&] {
          const MutexLock lock(&mutex_);
          return stop.stop_requested() && in_flight_.empty();
        };
        caller_->Run({.begin = [&] { return SendDue(stop); }, .over = over});
      }) {}

Clock::time_point SteadyWrites::DueTime(uint64_t number) const {
  return start_ + FromSeconds(static_cast<double>(number) / rate_);
}

uint64_t SteadyWrites::FirstDueAfter(Clock::time_point time) const {
  return static_cast<uint64_t>(Seconds(time - start_) * rate_) + 1;
}

Clock::time_point SteadyWrites::SendDue(const std::stop_token& stop) {
  const Clock::time_point now = Clock::now();
  while (!stop.stop_requested()) {
    uint64_t number = 0;
    {
      const MutexLock lock(&mutex_);
      if (DueTime(next_) > now)
        return std::min(DueTime(next_), now + kSteadyPoll);
      if (in_flight_.size() == kSteadyInFlight || !stopped_.ok()) break;
      number = next_++;
      in_flight_.insert(number);
    }
    if (now > DueTime(number) + cluster_->timeout()) {
      Complete(number, UnavailableError("the cluster does not keep up"), {});
      continue;
    }
    std::string request = put_();
    if (Status fits = cluster_->Charge(request.size()); !fits.ok()) {
      const MutexLock lock(&mutex_);
      in_flight_.erase(number);
      stopped_ = std::move(fits);
      break;
    }
    caller_->Call(kPutMethod, std::move(request),
                  [this, number](const Status& status, std::string_view bytes) {
                    Complete(number, status, bytes);
                  });
  }
  return now + kSteadyPoll;
}

void SteadyWrites::Complete(uint64_t number, const Status& status,
                            std::string_view response) {
  constexpr uint32_t kHeader = 1, kRaftTerm = 4;
  const int64_t term =
      client::NumberIn(client::BytesIn(response, kHeader), kRaftTerm);
  const MutexLock lock(&mutex_);
  in_flight_.erase(number);
  revision_ = std::max(revision_, RevisionOf(response));
  if (term_ != 0 && term > term_) window_.elections += term - term_;
  term_ = std::max(term_, term);
  if (number < begin_ || number >= end_) return;
  const Clock::time_point now = Clock::now();
  window_.latency.Add(now - DueTime(begin_), now - DueTime(number));
  if (!status.ok() && window_.failed++ == 0) window_.first_error = status;
}

void SteadyWrites::Begin() {
  const MutexLock lock(&mutex_);
  window_ = {};
  begin_ = std::max(next_, FirstDueAfter(Clock::now()));
  end_ = std::numeric_limits<uint64_t>::max();
}

StatusOr<SteadyWrites::Window> SteadyWrites::End() {
  {
    const MutexLock lock(&mutex_);
    // With one more, so that no window is empty and the last term is seen.
    end_ = std::max(begin_, FirstDueAfter(Clock::now())) + 1;
  }
  for (;; std::this_thread::sleep_for(kSteadyPoll)) {
    RETURN_IF_ERROR(cluster_->monitor()->CheckInterrupt());
    const MutexLock lock(&mutex_);
    RETURN_IF_ERROR(stopped_);
    if ((in_flight_.empty() ? next_ : *in_flight_.begin()) >= end_)
      return window_;
  }
}

int64_t SteadyWrites::revision() {
  const MutexLock lock(&mutex_);
  return revision_;
}

void AddWriteResults(const SteadyWrites::Window& window,
                     Measurement* measurement) {
  const Histogram& latency = window.latency.latency();
  const auto p99 = static_cast<double>(latency.Quantile(0.99));
  const auto elections = static_cast<double>(window.elections);
  measurement->metrics.insert(
      measurement->metrics.end(),
      {{"writes", "", static_cast<double>(latency.total()), Better::kNeither},
       {"write p99", "ms", p99 / 1e6},
       {"write max", "ms", static_cast<double>(latency.max()) / 1e6},
       {"failed writes", "", static_cast<double>(window.failed)},
       {"elections", "", elections}});
  std::string observed = FormatLatency(p99);
  if (window.failed != 0) {
    observed += Format(", and {} failed: {}", window.failed,
                       window.first_error.message());
  }
  measurement->checks.push_back(
      {.name = "writes succeed, with p99 under 50 ms",
       .observed = observed,
       .passed = p99 < kSteadyP99LimitNs && window.failed == 0,
       .badness = p99});
  measurement->checks.push_back({.name = "no election",
                                 .observed = FormatNumber(elections),
                                 .passed = window.elections == 0,
                                 .badness = elections});
}

}  // namespace strata::bench
