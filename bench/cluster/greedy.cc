#include "bench/cluster/greedy.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/wire.h"
#include "bench/cluster/messages.h"
#include "bench/measure/histogram.h"
#include "rpc/api/history_call.h"
#include "rpc/api/keep_call.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr Duration kLightInterval = std::chrono::milliseconds(10);
constexpr size_t kGreedyValueBytes = 100;
constexpr uint64_t kOpsPerTxn = 127;

// A request that the greedy client repeats.
struct GreedyLoad {
  std::string name = {};
  std::string_view method = {};
  std::string request = {};
  uint32_t in_flight = 0;
};

// Each compare has another range, and holds for all of its keys.
std::string EncodeRangeCompares(const std::string& begin,
                                const std::string& end) {
  constexpr uint32_t kCompare = 1, kResult = 1, kKey = 3, kRangeEnd = 64;
  constexpr uint64_t kVersionIsGreater = 1;
  std::string txn;
  for (uint64_t i = 0; i < kOpsPerTxn; ++i) {
    std::string compare;
    wire::AppendUint(&compare, kResult, kVersionIsGreater);
    wire::AppendBytes(&compare, kKey, begin);
    wire::AppendBytes(&compare, kRangeEnd, end + std::to_string(i));
    wire::AppendBytes(&txn, kCompare, compare);
  }
  AppendTxnPut({.key = begin}, &txn);
  return txn;
}

GreedyLoad LoadOf(Greed greed, const std::string& prefix, Revision past = {}) {
  const std::string end = prefix + "~";
  const std::string put =
      EncodePut({.key = prefix, .value_bytes = kGreedyValueBytes});
  switch (greed) {
    case Greed::kNone:
      break;
    case Greed::kPuts:
      return {"beside puts", kPutMethod, put, 512};
    case Greed::kLists:
      return {"beside lists", kRangeMethod, EncodeRange(prefix, end), 8};
    case Greed::kCompares:
      return {"beside compares", kTxnMethod, EncodeRangeCompares(prefix, end),
              1};
    case Greed::kWatchers:
      return {"beside watchers", kPutMethod, put, 1};
    case Greed::kPastLists:
      return {
          "beside past lists", rpc::kKeptRangeMethod,
          client::Encode(RangeRequest{.range = {prefix, end}, .revision = past},
                         /*serializable=*/false),
          8};
    case Greed::kChanges:
      // No change has this author, so the search examines all of them.
      return {"beside history", rpc::kChangesMethod,
              rpc::HistoryCall{.key = prefix,
                               .range_end = end,
                               .reverse = true,
                               .selection = {.skip_gaps = true, .by = "none"}}
                  .Encode(),
              8};
  }
  return {.name = "alone"};
}

Status FillForGreed(Cluster* cluster, const std::string& prefix,
                    uint64_t keys) {
  for (uint64_t first = 0; first < keys; first += kOpsPerTxn) {
    RETURN_IF_ERROR(cluster->monitor()->CheckInterrupt());
    std::string txn;
    for (uint64_t i = first; i < std::min(keys, first + kOpsPerTxn); ++i) {
      AppendTxnPut(
          {.key = NumberedKey(prefix, i), .value_bytes = kGreedyValueBytes},
          &txn);
    }
    RETURN_IF_ERROR(cluster->Call(kTxnMethod, std::move(txn)).status());
  }
  return Status::Ok();
}

// Returns a revision whose values have all moved into kept history.
StatusOr<Revision> FillKeptHistory(Cluster* cluster, const std::string& prefix,
                                   uint64_t keys) {
  constexpr uint32_t kRevision = 1, kPhysical = 2;
  RETURN_IF_ERROR(cluster
                      ->Call(rpc::kSetKeepRuleMethod,
                             rpc::EncodeKeepRule({prefix, Duration::max()}))
                      .status());
  std::array<int64_t, 2> filled = {};
  for (int64_t& revision : filled) {
    RETURN_IF_ERROR(FillForGreed(cluster, prefix, keys));
    ASSIGN_OR_RETURN(const std::string now,
                     cluster->Call(kRangeMethod, EncodeRange(prefix)));
    revision = RevisionOf(now);
  }
  std::string compaction;
  wire::AppendInt(&compaction, kRevision, filled[1]);
  wire::AppendUint(&compaction, kPhysical, 1);
  RETURN_IF_ERROR(
      cluster->Call("/etcdserverpb.KV/Compact", compaction).status());
  return Revision(filled[0]);
}

// Watchers of one prefix, whose responses are counted and dropped.
class Crowd {
 public:
  // Returns once all of them are created.
  Status Gather(Cluster* cluster, const std::string& prefix, uint64_t count) {
    constexpr uint64_t kWatchersPerStream = 1000;
    const std::string request = EncodeWatch(prefix, 0, false);
    for (uint64_t first = 0; first < count; first += kWatchersPerStream) {
      const uint64_t end = std::min(count, first + kWatchersPerStream);
      streams_.push_back(cluster->channel()->Open(kWatchMethod, {}, counter_));
      for (uint64_t i = first; i < end; ++i) streams_.back()->Write(request);
      while (counter_->responses < end) {
        RETURN_IF_ERROR(cluster->monitor()->CheckInterrupt());
        if (counter_->ended) return UnavailableError("a watch stream ended");
        std::this_thread::sleep_for(kLightInterval);
      }
    }
    return Status::Ok();
  }

 private:
  struct Counter : client::StreamReader {
    bool OnMessage(std::string_view) override {
      ++responses;
      return true;
    }
    void OnEnd(const Status&) override { ended = true; }

    std::atomic<uint64_t> responses = 0;
    std::atomic<bool> ended = false;
  };

  const std::shared_ptr<Counter> counter_ = std::make_shared<Counter>();
  std::vector<std::unique_ptr<client::Stream>> streams_;
};

// The responses may arrive until the caller is destroyed, so the counts are
// shared with the callbacks.
struct GreedyCounts {
  std::atomic<uint32_t> in_flight = 0;
  std::atomic<uint64_t> served = 0;
};

void SendGreedily(const GreedyLoad& load, const std::stop_token& stop,
                  const std::shared_ptr<GreedyCounts>& counts, Caller* caller) {
  const auto begin = [&] {
    for (; counts->in_flight < load.in_flight; ++counts->in_flight) {
      caller->Call(load.method, load.request,
                   [counts](const Status& status, std::string_view) {
                     --counts->in_flight;
                     if (status.ok()) ++counts->served;
                   });
    }
    return Clock::now() + kLightInterval;
  };
  caller->Run(
      {.begin = begin, .over = [&stop] { return stop.stop_requested(); }});
}

// Used by the caller's thread. Must outlive the caller.
class LightClient {
 public:
  LightClient(const Cluster& cluster, Duration duration)
      : key_(cluster.prefix() + "light"),
        monitor_(*cluster.monitor()),
        timeout_(cluster.timeout()),
        count_(std::max<int64_t>(1, duration / kLightInterval)) {}

  // `revision` is before the first put.
  void Run(Caller* caller, int64_t revision) {
    start_ = Clock::now();
    const auto begin = [&] {
      if (sent_ == 0) Watch(caller, revision + 1);
      while (sent_ < count_ && Due(sent_) <= Clock::now()) Put(caller, sent_++);
      return Clock::now() + kLightInterval / 10;
    };
    const auto over = [this] {
      over_ = !monitor_.CheckInterrupt().ok() ||
              Clock::now() > Due(count_) + timeout_ ||
              (puts_.total() + failed_ == count_ &&
               events_.total() >= puts_.total());
      return over_;
    };
    caller->Run({.begin = begin, .over = over});
  }

  // REQUIRES: Run has returned
  std::vector<Metric> Metrics() const {
    const auto p99 = [this](Histogram times) {
      const uint64_t missing = count_ - times.total();
      if (missing > 0) times.Add(timeout_.count(), missing);
      return static_cast<double>(times.Quantile(0.99)) / 1e6;
    };
    return {{"put p99", "ms", p99(puts_)},
            {"event p99", "ms", p99(events_)},
            {"lost puts", "", static_cast<double>(count_ - puts_.total())}};
  }

 private:
  Clock::time_point Due(uint64_t number) const {
    return start_ + static_cast<int64_t>(number) * kLightInterval;
  }
  void Record(uint64_t number, Histogram* times) {
    times->Add(Duration(Clock::now() - Due(number)).count());
  }

  void Put(Caller* caller, uint64_t number) {
    caller->Call(
        kPutMethod,
        EncodePut(
            {.key = key_, .value_bytes = kGreedyValueBytes, .stamp = number}),
        [this, number](const Status& status, std::string_view) {
          if (over_) return;
          status.ok() ? Record(number, &puts_) : static_cast<void>(++failed_);
        });
  }

  void Watch(Caller* caller, int64_t from) {
    constexpr uint32_t kKeyValue = 2;
    const auto take = [this](std::string_view event) {
      Record(DecodeRow(client::BytesIn(event, kKeyValue)).stamp(), &events_);
      return Status::Ok();
    };
    caller->Subscribe(
        kWatchMethod, EncodeWatch(key_, from, false),
        [this, take](const Status&, std::string_view response) {
          if (over_) return;
          // A bad response shows as missing events.
          ForEachField(response, kEventsField, take).IgnoreError();
        });
  }

  const std::string key_;
  const Monitor& monitor_;
  const Duration timeout_;
  const uint64_t count_;
  Clock::time_point start_;
  uint64_t sent_ = 0, failed_ = 0;
  bool over_ = false;
  Histogram puts_, events_;
};

}  // namespace

StatusOr<Measurement> RunGreedy(Cluster* cluster,
                                const GreedyOptions& options) {
  const std::string prefix = cluster->prefix() + "greedy/";
  GreedyLoad load = LoadOf(options.greed, prefix);
  cluster->monitor()->Show(Format("preparing: {}", load.name));
  Crowd crowd;
  if (options.greed == Greed::kWatchers) {
    RETURN_IF_ERROR(crowd.Gather(cluster, prefix, options.keys));
  } else if (options.greed == Greed::kLists ||
             options.greed == Greed::kCompares) {
    RETURN_IF_ERROR(FillForGreed(cluster, prefix, options.keys));
  } else if (options.greed == Greed::kPastLists ||
             options.greed == Greed::kChanges) {
    ASSIGN_OR_RETURN(const Revision past,
                     FillKeptHistory(cluster, prefix, options.keys));
    load = LoadOf(options.greed, prefix, past);
    // A refused request would be no load.
    RETURN_IF_ERROR(cluster->Call(load.method, load.request).status());
  }
  ASSIGN_OR_RETURN(const std::string before,
                   cluster->Call(kRangeMethod, EncodeRange(prefix)));
  cluster->monitor()->Show(load.name);
  LightClient light(*cluster, options.duration);
  const auto counts = std::make_shared<GreedyCounts>();
  ASSIGN_OR_RETURN(const auto light_caller, cluster->NewCaller(1));
  ASSIGN_OR_RETURN(const auto greedy_caller,
                   cluster->NewCaller(std::max(1u, load.in_flight)));
  const Clock::time_point began = Clock::now();
  const std::jthread greedy([&](const std::stop_token& stop) {
    SendGreedily(load, stop, counts, greedy_caller.get());
  });
  light.Run(light_caller.get(), RevisionOf(before));
  RETURN_IF_ERROR(cluster->monitor()->CheckInterrupt());
  Measurement result = {.workload = load.name, .metrics = light.Metrics()};
  result.metrics.push_back(
      {"greedy requests", "ops/s",
       static_cast<double>(counts->served) / Seconds(Clock::now() - began),
       Better::kNeither});
  return result;
}

}  // namespace strata::bench
