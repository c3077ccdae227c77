#include "extras/console/plots.h"

#include <algorithm>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include "base/posix/process_stats.h"
#include "node/quota_room.h"
#include "node/stats/request_times.h"
#include "rpc/monitor/peer_metrics.h"

namespace strata::console {
namespace {

constexpr double kUnknown = std::numeric_limits<double>::quiet_NaN();

// REQUIRES: `sum` is empty, or has the same bounds
void AddHistogram(const HistogramValue& value, HistogramValue* sum) {
  sum->bounds = value.bounds;
  sum->counts.resize(value.counts.size());
  for (size_t i = 0; i < value.counts.size(); ++i) {
    sum->counts[i] += value.counts[i];
  }
}

// The quantile of the values counted between two readings. Interpolates within
// a bucket, as Prometheus does.
double Quantile(const HistogramValue& before, const HistogramValue& now,
                double part) {
  std::vector<double> grown;
  double total = 0;
  for (size_t i = 0; i < now.counts.size(); ++i) {
    const uint64_t old = i < before.counts.size() ? before.counts[i] : 0;
    // A count falls when a peer is removed.
    total += grown.emplace_back(now.counts[i] - std::min(old, now.counts[i]));
  }
  if (total == 0) return kUnknown;
  double rank = part * total;
  double lower = 0;
  for (size_t i = 0; i < now.bounds.size(); ++i) {
    if (grown[i] >= rank) {
      return lower + (now.bounds[i] - lower) * rank / grown[i];
    }
    rank -= grown[i];
    lower = now.bounds[i];
  }
  return lower;
}

bool IsWrite(std::string_view kind) {
  return kind == "Put" || kind == "Txn" || kind == "DeleteRange";
}

void ReadCalls(const rpc::CallObserver* calls, PlotReading* reading) {
  double reads = 0, writes = 0, failed = 0, received = 0, sent = 0;
  for (size_t i = 0; calls != nullptr && i < calls->stats().size(); ++i) {
    const rpc::CallStats& call = *calls->stats()[i];
    received += call.received_bytes;
    sent += call.sent_bytes;
    if (call.type != "unary") continue;
    for (size_t code = 0; code < rpc::CallStats::kCodes; ++code) {
      const uint64_t handled = call.handled[code];
      if (call.method == "Range") reads += handled;
      if (IsWrite(call.method)) writes += handled;
      if (code != static_cast<size_t>(Code::kOk)) failed += handled;
    }
  }
  reading->counters = {{"reads", reads},
                       {"writes", writes},
                       {"failed", failed},
                       {"received", received},
                       {"sent", sent}};
}

void ReadRequestTimes(const node::RequestTimes& times,
                      const rpc::CallObserver* calls, PlotReading* reading) {
  const rpc::CallStats* const ranges =
      calls == nullptr ? nullptr : calls->Find("etcdserverpb.KV", "Range");
  HistogramValue reads, writes;
  for (const bool ok : {false, true}) {
    AddHistogram(times.ReadTxns(ok), &reads);
    if (ranges != nullptr) AddHistogram(ranges->took(ok), &reads);
  }
  for (const node::RequestTimes::Value& value : times.Proposed()) {
    if (IsWrite(value.kind)) AddHistogram(value.took, &writes);
  }
  reading->latencies = {{"read", reads}, {"write", writes}};
}

}  // namespace

PlotReading ReadPlotted(Time now, node::Node* node,
                        const rpc::CallObserver* calls,
                        const std::vector<rpc::peer::PeerStats>& peers) {
  const node::NodeStats stats = node->stats();
  const engine::BackendSizes sizes = node->store()->Sizes();
  const engine::WatchCounters watches = node->watch_hub()->counters();
  const ProcessStats process = ReadProcessStats();
  PlotReading reading = {.time = now};
  const auto gauge = [&](const char* name, double value) {
    reading.gauges.push_back({name, value});
  };
  gauge("in_use", sizes.in_use_bytes);
  gauge("file", sizes.file_bytes);
  gauge("quota",
        stats.quota_bytes > 0
            ? static_cast<double>(node::QuotaRoom::Used(*node->store())) /
                  stats.quota_bytes
            : kUnknown);
  gauge("keys", stats.store.keys);
  gauge("watchers", watches.watcher_total);
  gauge("slow_watchers", watches.slow_watcher_total);
  gauge("memory", process.resident_bytes);
  ReadCalls(calls, &reading);
  reading.counters.push_back({"cpu", process.cpu_seconds});
  ReadRequestTimes(*node->request_times(), calls, &reading);
  HistogramValue round_trips;
  for (const rpc::peer::PeerStats& peer : peers) {
    AddHistogram(rpc::RoundTrips(peer), &round_trips);
  }
  reading.latencies.push_back({"log", stats.log_sync});
  reading.latencies.push_back({"commit", stats.store.commit});
  reading.latencies.push_back({"peers", round_trips});
  return reading;
}

void PlotHistory::Add(PlotReading reading) {
  if (last_.has_value()) {
    const double seconds = Seconds(reading.time - last_->time);
    std::vector<double> values = {seconds};
    for (const PlotReading::Number& gauge : reading.gauges) {
      values.push_back(gauge.value);
    }
    for (size_t i = 0; i < reading.counters.size(); ++i) {
      values.push_back((reading.counters[i].value - last_->counters[i].value) /
                       seconds);
    }
    for (size_t i = 0; i < reading.latencies.size(); ++i) {
      for (const double part : {0.5, 0.99}) {
        values.push_back(Quantile(last_->latencies[i].value,
                                  reading.latencies[i].value, part));
      }
    }
    values.shrink_to_fit();
    if (points_.size() == kMaxPoints) points_.pop_front();
    points_.push_back({reading.time, std::move(values)});
    ++next_;
  }
  last_ = std::move(reading);
}

Json PlotHistory::Describe(uint64_t from, Time now) const {
  std::vector<std::string> series = {"age", "seconds"};
  if (last_.has_value()) {
    for (const auto& each : last_->gauges) series.emplace_back(each.name);
    for (const auto& each : last_->counters) series.emplace_back(each.name);
    for (const auto& each : last_->latencies) {
      series.push_back(std::string(each.name) + ".p50");
      series.push_back(std::string(each.name) + ".p99");
    }
  }
  Json points = Json::array();
  uint64_t number = next_ - points_.size();
  for (const Point& point : points_) {
    if (number++ < from) continue;
    Json& row = points.emplace_back(Json::array({Seconds(now - point.time)}));
    // The library writes NaN as null.
    for (const double value : point.values) row.push_back(value);
  }
  return {{"next", next_}, {"series", series}, {"points", std::move(points)}};
}

}  // namespace strata::console
