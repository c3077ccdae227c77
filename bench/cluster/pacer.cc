#include "bench/cluster/pacer.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>

#include "base/format.h"
#include "base/text.h"
#include "bench/cluster/messages.h"
#include "bench/measure/format.h"
#include "rpc/channel/refusals.h"

namespace strata::bench {
namespace {

// Waking up for each request would cost more than sending it.
constexpr Duration kShortestSleep = std::chrono::microseconds(200);
constexpr Duration kLongestSleep = std::chrono::milliseconds(20);
constexpr Duration kSampleInterval = std::chrono::milliseconds(200);
// How long after the end the requests that were due before it are still sent.
constexpr Duration kCatchUpTime = std::chrono::seconds(2);
// Bounds the samples of a long run.
constexpr size_t kMaxSizes = 600;

bool IsOverload(const Status& status) {
  return client::IsOutage(status) || status.code() == Code::kAborted ||
         status.reason() == Reason::kTooManyRequests;
}

}  // namespace

Pacer::Pacer(Cluster* cluster, Caller* caller, Traffic* traffic,
             PaceOptions options)
    : cluster_(cluster),
      caller_(caller),
      traffic_(traffic),
      options_(std::move(options)) {
  for (const std::string& name : options_.series) {
    result_.measurement.series.push_back({.name = name});
  }
}

StatusOr<PaceResult> Pacer::Run(Cluster* cluster, Caller* caller,
                                Traffic* traffic, PaceOptions options) {
  Pacer pacer(cluster, caller, traffic, std::move(options));
  const Duration warm_up = pacer.options_.warm_up;
  const Duration duration = pacer.options_.duration;
  Sample first = pacer.TakeSample(/*scrape=*/true);
  pacer.start_ = Clock::now();
  pacer.begin_ = pacer.last_response_ = pacer.start_ + warm_up;
  pacer.end_ = duration == Duration::zero()
                   ? pacer.begin_ + std::chrono::years(100)
                   : pacer.begin_ + duration;
  const std::future<void> load = std::async(std::launch::async, [&] {
    caller->Run({.begin = [&] { return pacer.SendDue(); },
                 .over = [&] { return pacer.IsOver(); }});
  });
  if (warm_up > Duration::zero()) {
    while (load.wait_until(
               std::min(pacer.begin_, Clock::now() + kSampleInterval)) !=
               std::future_status::ready &&
           Clock::now() < pacer.begin_) {
      cluster->monitor()->Show("warming up");
      pacer.TakeSample(/*scrape=*/false);
    }
    first = pacer.TakeSample(/*scrape=*/true);
  }
  Sample last = pacer.SampleUntilEnd(load);
  load.wait();
  RETURN_IF_ERROR(pacer.error_);
  if (const auto bytes = pacer.options_.committed_bytes) {
    RETURN_IF_ERROR(cluster->AwaitStableSize(*bytes));
    last = pacer.TakeSample(/*scrape=*/true);
    if (const auto size = last.usage.disk_bytes) {
      pacer.result_.sizes.emplace_back(Seconds(last.at - pacer.begin_),
                                       static_cast<double>(*size));
    }
  }

  PaceResult& result = pacer.result_;
  Measurement& measurement = result.measurement;
  const bool ran_to_end = duration > Duration::zero() && result.overload.ok();
  measurement.seconds = Seconds(std::max(pacer.last_response_ - pacer.begin_,
                                         ran_to_end ? duration : Duration(1)));
  result.send_delay = Duration(pacer.send_delay_.Quantile(0.99));
  AddLatencyMetrics(&measurement);
  pacer.AddUsageMetrics(first, last);
  if (!result.sizes.empty()) {
    Curve curve{"database", "MiB", result.sizes};
    for (auto& [seconds, size] : curve.points) size /= kMebibyte;
    measurement.curves.push_back(std::move(curve));
  }
  if (!result.overload.ok()) {
    measurement.checks.push_back({.name = "the cluster keeps up",
                                  .observed = result.overload.message()});
  }
  return std::move(result);
}

Clock::time_point Pacer::SendDue() {
  if (!std::exchange(begun_, true)) traffic_->Begin(this);
  Fail(cluster_->monitor()->CheckInterrupt());
  const Clock::time_point now = Clock::now();
  if (std::exchange(blocked_, false)) blocked_until_ = now;
  while (!failed() && !sent_all_) {
    const Duration next = traffic_->NextDue();
    if (next == Traffic::kAfterResponse) {
      blocked_ = true;
      break;
    }
    const Clock::time_point due = next == Traffic::kClosedLoop ? now
                                  : next == Traffic::kEnded    ? end_
                                                               : start_ + next;
    if (due >= end_) {
      sent_all_ = true;
    } else if (due > now) {
      return std::clamp(due, now + kShortestSleep, now + kLongestSleep);
    } else if (now > end_ + kCatchUpTime) {
      Fail(Status(Code::kAborted,
                  Format("the load ended {} behind its schedule",
                         FormatLatency(Seconds(now - due) * 1e9))));
    } else if (in_flight_ + held_ >= options_.in_flight) {
      blocked_ = true;
      break;
    } else {
      if (due >= begin_) {
        send_delay_.Add(static_cast<uint64_t>(
            (now - std::max(due, blocked_until_)).count()));
      }
      traffic_->SendNext(this, due);
    }
  }
  return now + kLongestSleep;
}

bool Pacer::IsOver() {
  if (in_flight_ > 0) return false;
  return failed() || (sent_all_ && traffic_->Settled(this));
}

void Pacer::Send(int series, Clock::time_point due, std::string_view method,
                 std::string request, Verify verify) {
  if (method == kPutMethod || method == kTxnMethod || method == kDeleteMethod) {
    Fail(cluster_->Charge(request.size()));
  }
  if (failed()) return;
  Call(series, due, method, std::move(request), std::move(verify));
}

void Pacer::Call(int series, Clock::time_point due, std::string_view method,
                 std::string request, Verify verify) {
  ++in_flight_;
  std::string copy = options_.repeat_refused ? request : std::string();
  caller_->Call(
      method, std::move(request),
      [this, series, due, method, copy = std::move(copy),
       verify = std::move(verify)](const Status& status,
                                   std::string_view response) {
        --in_flight_;
        if (options_.repeat_refused && !failed() &&
            status.reason() == Reason::kTooManyRequests &&
            Clock::now() < last_response_ + cluster_->timeout()) {
          return Call(series, due, method, copy, verify);
        }
        // A later compaction, perhaps another client's, came first.
        if (method == kCompactMethod && status.code() == Code::kOutOfRange)
          return;
        if (method == kRangeMethod && status.code() == Code::kOutOfRange)
          return Fail(ListCompactedError());
        if (status.ok()) Complete(series, due);
        Fail(status.ok() ? verify(response) : status);
      });
}

void Pacer::Complete(int series, Clock::time_point due) {
  if (series == kUntimed) return;
  completed_.fetch_add(1, std::memory_order_relaxed);
  if (due < begin_) return;
  const Clock::time_point now = last_response_ = Clock::now();
  result_.measurement.all.Add(now - begin_, now - due);
  if (series != kNoSeries) Record(series, due, now);
  if (now - due >= options_.slow && ++slow_ > options_.slow_max) {
    Fail(Status(Code::kAborted, Format("too many requests took {} or more",
                                       DurationText(options_.slow))));
  }
}

void Pacer::Record(int series, Clock::time_point due, Clock::time_point now) {
  if (due < begin_) return;
  result_.measurement.series[static_cast<size_t>(series)].recorder.Add(
      now - begin_, now - due);
  if (series == options_.fatal_series && now - due >= options_.fatal) {
    Fail(Status(
        Code::kAborted,
        Format("{} reached {}", options_.series[static_cast<size_t>(series)],
               DurationText(options_.fatal))));
  }
}

void Pacer::Fail(const Status& status) {
  if (status.ok()) return;
  Status& first = IsOverload(status) ? result_.overload : error_;
  if (first.ok()) first = status;
}

Pacer::Sample Pacer::TakeSample(bool scrape) {
  const Sample sample{.at = Clock::now(),
                      .completed = completed_,
                      .generator_cpu = CpuTime(getpid()).value(),
                      .usage = cluster_->ReadUsage(scrape)};
  KeepPeak(sample.usage, &peak_);
  return sample;
}

Pacer::Sample Pacer::SampleUntilEnd(const std::future<void>& load) {
  auto& sizes = result_.sizes;
  size_t stride = 1;
  for (size_t count = 0;; ++count) {
    const bool last =
        load.wait_until(std::min(end_, Clock::now() + kSampleInterval)) ==
            std::future_status::ready ||
        Clock::now() >= end_;
    const Sample sample = TakeSample(/*scrape=*/last);
    const double seconds = std::max(0.0, Seconds(sample.at - begin_));
    std::string state =
        Format("{} {} s, {} requests", options_.activity,
               FormatNumber(std::floor(seconds)), sample.completed);
    if (sample.usage.disk_bytes) {
      const auto bytes = static_cast<double>(*sample.usage.disk_bytes);
      if (last || count % stride == 0) sizes.emplace_back(seconds, bytes);
      state += Format(", database {}", FormatBytes(*sample.usage.disk_bytes));
    }
    if (last) return sample;
    const double share = options_.duration > Duration::zero()
                             ? seconds / Seconds(options_.duration)
                             : traffic_->Progress();
    cluster_->monitor()->Show(state + ProgressText(share, sample.at - begin_));
    if (sizes.size() == kMaxSizes) {
      for (size_t i = 0; i < kMaxSizes / 2; ++i) sizes[i] = sizes[2 * i];
      sizes.resize(kMaxSizes / 2);
      stride *= 2;
    }
  }
}

void Pacer::AddUsageMetrics(const Sample& first, const Sample& last) {
  std::vector<Metric>& metrics = result_.measurement.metrics;
  const auto requests = static_cast<double>(
      std::max<uint64_t>(1, last.completed - first.completed));
  const double seconds = std::max(1e-9, Seconds(last.at - first.at));
  const Usage &before = first.usage, &after = last.usage;
  if (before.cpu_seconds && after.cpu_seconds) {
    const double used = *after.cpu_seconds - *before.cpu_seconds;
    result_.server_cores = used / seconds;
    metrics.push_back({"CPU time", "µs/op", used * 1e6 / requests});
  }
  const double generator = Seconds(last.generator_cpu - first.generator_cpu);
  result_.generator_cores = generator / seconds;
  metrics.push_back({"client CPU time", "µs/op", generator * 1e6 / requests,
                     Better::kNeither});
  if (before.written_bytes && after.written_bytes) {
    metrics.push_back({"written", "B/op",
                       (static_cast<double>(*after.written_bytes) -
                        static_cast<double>(*before.written_bytes)) /
                           requests});
    if (!after.written_by_device) LeaveWritesUnjudged(&result_.measurement);
  }
  AddSpaceMetrics(peak_, &result_.measurement);
}

std::string ProgressText(double share, Duration elapsed) {
  if (!(share > 0 && share < 1)) return "";
  const double left = Seconds(elapsed) * (1 - share) / share;
  return Format(", {}%, about {} left", FormatNumber(std::floor(100 * share)),
                left < 120
                    ? FormatNumber(std::ceil(left)) + " s"
                    : Format("{} min", FormatNumber(std::round(left / 60))));
}

void KeepPeak(const Usage& usage, Usage* peak) {
  peak->memory_bytes = std::max(peak->memory_bytes, usage.memory_bytes);
  peak->mapped_bytes = std::max(peak->mapped_bytes, usage.mapped_bytes);
  peak->disk_bytes = std::max(peak->disk_bytes, usage.disk_bytes);
}

void AddSpaceMetrics(const Usage& usage, Measurement* measurement) {
  const auto add = [&](const char* name, const std::optional<uint64_t>& bytes,
                       Better better) {
    if (!bytes) return;
    measurement->metrics.push_back(
        {name, "MiB", static_cast<double>(*bytes) / kMebibyte, better});
  };
  add("peak memory", usage.memory_bytes, Better::kLower);
  add("mapped", usage.mapped_bytes, Better::kNeither);
  add("database", usage.disk_bytes, Better::kNeither);
}

}  // namespace strata::bench
