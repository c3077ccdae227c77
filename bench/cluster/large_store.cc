#include "bench/cluster/large_store.h"

#include <algorithm>
#include <array>
#include <functional>
#include <future>
#include <thread>
#include <utility>

#include "base/strings.h"
#include "base/text.h"
#include "bench/cluster/lister.h"
#include "bench/cluster/messages.h"
#include "bench/cluster/pacer.h"
#include "client/store/codec.h"

namespace strata::bench {
namespace {

// One key in this many gets a second revision, for the compaction to remove.
constexpr uint64_t kUpdatedOneIn = 10;
constexpr Duration kStepTimeout = std::chrono::hours(1);

// Puts the keys 0 to count - 1. A `stamp` of 0 creates them.
class Filler : public Traffic {
 public:
  Filler(Cluster* cluster, uint64_t count, size_t value_bytes, uint64_t stamp)
      : cluster_(cluster),
        count_(count),
        value_bytes_(value_bytes),
        stamp_(stamp) {}

  Duration NextDue() override { return next_ < count_ ? kClosedLoop : kEnded; }
  void SendNext(Pacer* pacer, Clock::time_point due) override {
    const std::string key = NumberedKey(cluster_->prefix(), next_++);
    if (stamp_ == 0) cluster_->CountKeys(1, key.size());
    pacer->Send(
        Pacer::kNoSeries, due, kPutMethod,
        EncodePut({.key = key, .value_bytes = value_bytes_, .stamp = stamp_}),
        [this](std::string_view response) {
          revision = std::max(revision, RevisionOf(response));
          return Status::Ok();
        });
  }

  int64_t revision = 0;  // the highest that was acknowledged

 private:
  Cluster* const cluster_;
  const uint64_t count_;
  const size_t value_bytes_;
  const uint64_t stamp_;
  uint64_t next_ = 0;
};

class LargeStore {
 public:
  LargeStore(Cluster* cluster, const LargeStoreOptions& options)
      : cluster_(cluster), options_(options) {}

  StatusOr<Measurement> Fill() { return Put("filling", options_.keys); }

  StatusOr<Measurement> List() {
    const size_t bytes = options_.value_bytes;
    Lister lister(cluster_->prefix(), bytes, Pacer::kNoSeries,
                  [bytes](const Row& row) { return VerifyRow(row, bytes); });
    ASSIGN_OR_RETURN(Measurement measurement,
                     Pace({.activity = "listing"}, &lister));
    if (lister.rows() == options_.keys) return measurement;
    return DataLossError("a list returned " + std::to_string(lister.rows()) +
                         " of " + std::to_string(options_.keys) + " keys");
  }

  StatusOr<Measurement> Compact() {
    const uint64_t updated = (options_.keys - 1) / kUpdatedOneIn + 1;
    RETURN_IF_ERROR(Put("updating", updated).status());
    return AwaitCall("compacting", kCompactMethod,
                     EncodeCompact(revision_, /*physical=*/true));
  }

  StatusOr<Measurement> Count() {
    constexpr uint32_t kCountOnly = 9, kCount = 4;
    std::string request =
        EncodeRange(cluster_->prefix(), PrefixEnd(cluster_->prefix()));
    wire::AppendUint(&request, kCountOnly, 1);
    StatusOr<std::string> response = std::string();
    ASSIGN_OR_RETURN(Measurement measurement, Await("counting", [&] {
                       response = cluster_->Call(kRangeMethod, request,
                                                 {.is_read = true});
                       return true;
                     }));
    RETURN_IF_ERROR(response.status());
    const auto count =
        static_cast<uint64_t>(client::NumberIn(*response, kCount));
    if (count == options_.keys) return measurement;
    return DataLossError("a count returned " + std::to_string(count) + " for " +
                         std::to_string(options_.keys) + " keys");
  }

  StatusOr<Measurement> Defragment() {
    return AwaitCall("defragmenting", "/etcdserverpb.Maintenance/Defragment",
                     "");
  }

  StatusOr<Measurement> Restart() {
    LocalServers* const servers = cluster_->servers();
    RETURN_IF_ERROR(servers->Restart());
    return Await("restarting", [&] {
      return HasAllWrites(servers->endpoints().front(), /*serializable=*/false);
    });
  }

  StatusOr<Measurement> Join() {
    LocalServers* const servers = cluster_->servers();
    ASSIGN_OR_RETURN(const std::string peer_url, servers->Add());
    std::string request;
    wire::AppendBytes(&request, 1, peer_url);
    wire::AppendUint(&request, 2, 1);  // as a learner
    // A cluster accepts a member only when the others have been up for a while.
    Status added;
    RETURN_IF_ERROR(
        Await("announcing a member", [&] {
          added = cluster_->Call("/etcdserverpb.Cluster/MemberAdd", request)
                      .status();
          return added.code() != Code::kUnavailable;
        }).status());
    RETURN_IF_ERROR(added);
    RETURN_IF_ERROR(servers->StartAdded());
    return Await("adding a member", [&] {
      return HasAllWrites(servers->endpoints().back(), /*serializable=*/true);
    });
  }

 private:
  bool HasAllWrites(const std::string& endpoint, bool serializable) {
    const auto response = cluster_->Probe(endpoint, serializable);
    return response.ok() && RevisionOf(*response) >= revision_;
  }

  StatusOr<Measurement> Put(const std::string& activity, uint64_t keys) {
    Filler filler(cluster_, keys, options_.value_bytes,
                  static_cast<uint64_t>(revision_));
    ASSIGN_OR_RETURN(Measurement measurement,
                     Pace({.activity = activity,
                           .committed_bytes = keys * options_.value_bytes},
                          &filler));
    revision_ = filler.revision;
    return measurement;
  }

  StatusOr<Measurement> Pace(PaceOptions pace, Traffic* traffic) {
    pace.in_flight = options_.in_flight;
    pace.repeat_refused = true;
    ASSIGN_OR_RETURN(const auto caller,
                     cluster_->NewCaller(options_.in_flight));
    ASSIGN_OR_RETURN(PaceResult result, Pacer::Run(cluster_, caller.get(),
                                                   traffic, std::move(pace)));
    RETURN_IF_ERROR(result.overload);
    return std::move(result.measurement);
  }

  StatusOr<Measurement> AwaitCall(const std::string& activity,
                                  std::string_view method,
                                  std::string request) {
    const std::shared_future<Status> call =
        cluster_->StartCall(method, std::move(request));
    ASSIGN_OR_RETURN(Measurement measurement, Await(activity, [&] {
                       return call.wait_for(Duration::zero()) ==
                              std::future_status::ready;
                     }));
    RETURN_IF_ERROR(call.get());
    return measurement;
  }

  // Polls `done`, and samples the memory while it waits.
  StatusOr<Measurement> Await(const std::string& activity,
                              const std::function<bool()>& done) {
    const Clock::time_point start = Clock::now();
    LocalServers* const servers = cluster_->servers();
    Usage peak;
    while (!done()) {
      RETURN_IF_ERROR(cluster_->monitor()->CheckInterrupt());
      const Duration waited = Clock::now() - start;
      if (waited > kStepTimeout) {
        return Status(Code::kDeadlineExceeded,
                      "not done after " + DurationText(kStepTimeout));
      }
      cluster_->monitor()->Show(
          activity + " " + std::to_string(waited / std::chrono::seconds(1)) +
          " s");
      if (servers != nullptr) RETURN_IF_ERROR(servers->CheckRunning());
      KeepPeak(cluster_->ReadProcessUsage(/*scrape=*/false), &peak);
      std::this_thread::sleep_for(std::chrono::milliseconds(5) + waited / 200);
    }
    Measurement measurement{.seconds = Seconds(Clock::now() - start)};
    RETURN_IF_ERROR(cluster_->AwaitStableSize());
    KeepPeak(cluster_->ReadUsage(), &peak);
    AddSpaceMetrics(peak, &measurement);
    return measurement;
  }

  Cluster* const cluster_;
  const LargeStoreOptions options_;
  int64_t revision_ = 0;  // of the last write
};

struct LargeStep {
  std::string_view name;
  StatusOr<Measurement> (LargeStore::*run)();
  bool needs_local;
  bool by_default = true;  // on local servers
};
constexpr std::array<LargeStep, 7> kLargeSteps = {{
    {"fill", &LargeStore::Fill, false},
    {"list", &LargeStore::List, false},
    {"count", &LargeStore::Count, false, false},
    {"compact", &LargeStore::Compact, false},
    {"defragment", &LargeStore::Defragment, true, false},
    {"restart", &LargeStore::Restart, true},
    {"join", &LargeStore::Join, true},
}};

}  // namespace

Status CheckLargeStoreSteps(const std::vector<std::string>& steps, bool local) {
  for (const std::string& name : steps) {
    const auto step = std::ranges::find(kLargeSteps, name, &LargeStep::name);
    if (step == kLargeSteps.end()) {
      return InvalidArgumentError(
          "--steps: " + Quoted(name) +
          " is not fill, list, count, compact, defragment, restart or join");
    }
    if (step->needs_local && !local) {
      return InvalidArgumentError("--steps: " + name +
                                  " needs --server instead of --endpoints");
    }
  }
  return Status::Ok();
}

Status RunLargeStore(Cluster* cluster, const LargeStoreOptions& options,
                     std::vector<Measurement>* finished) {
  RETURN_IF_ERROR(cluster->CheckFits(options.keys * options.value_bytes,
                                     options.keys,
                                     NumberedKey(cluster->prefix(), 0).size()));
  LargeStore store(cluster, options);
  for (const LargeStep& step : kLargeSteps) {
    const bool wanted =
        options.steps.empty()
            ? (cluster->servers() != nullptr && step.by_default) ||
                  step.name == "list"
            : std::ranges::count(options.steps, step.name) > 0;
    if (!wanted && step.name != "fill") continue;
    auto measurement = (store.*step.run)();
    RETURN_IF_ERROR(measurement.status().WithContext(step.name));
    measurement->workload = step.name;
    measurement->metrics.insert(measurement->metrics.begin(),
                                {"time", "s", measurement->seconds});
    finished->push_back(std::move(*measurement));
  }
  return Status::Ok();
}

}  // namespace strata::bench
