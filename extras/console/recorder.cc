#include "extras/console/recorder.h"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "extras/console/answer.h"
#include "extras/console/plots.h"
#include "extras/console/timeline.h"
#include "node/limits/callers/ledger.h"
#include "node/quota_room.h"
#include "node/stats/status_extension.h"
#include "rpc/http/text.h"
#include "strata/version.h"

namespace strata::console {
namespace {

constexpr Duration kTick = std::chrono::seconds(1);
constexpr uint64_t kTicksPerPoint = PlotHistory::kPeriod / kTick;
constexpr size_t kMaxClients = 50;

Json DescribeCaller(const node::CallerUsage& usage) {
  return {{"caller", usage.caller},
          {"address", usage.address},
          {"requests", usage.requests},
          {"received_bytes", usage.received_bytes},
          {"written_bytes", usage.written_bytes},
          {"sent_bytes", usage.sent_bytes},
          {"seconds", Seconds(usage.time)},
          {"refused", usage.refused},
          {"over_limit", usage.over_limit},
          {"delayed", usage.delayed},
          {"requests_per_second", usage.requests_per_second},
          {"written_bytes_per_second", usage.written_bytes_per_second},
          {"sent_bytes_per_second", usage.sent_bytes_per_second},
          {"seconds_per_second", usage.seconds_per_second},
          {"watchers", usage.watchers},
          {"leases", usage.leases}};
}

// Like /metrics, this omits the URL and the error: the peer port needs no
// login.
Json DescribeArchive(const node::ArchiveStats& stats, int64_t wall_now) {
  const auto age = [&](int64_t time) {
    return time == 0 ? Json() : Json(Seconds(Duration(wall_now - time)));
  };
  return {{"uploading", stats.uploading},
          {"failing", stats.failing},
          {"broken", stats.broken},
          {"verify_failed", stats.verify_failed},
          {"replaced", !stats.replaced.ok()},
          {"revision", stats.revision.value()},
          {"lag", Seconds(stats.lag)},
          {"gaps", stats.gaps},
          {"entry_age", age(stats.last_entry_time)},
          {"base_age", age(stats.last_base_time)},
          {"verified_age", age(stats.last_verified_time)}};
}

}  // namespace

Recorder::Recorder(RecorderOptions options)
    : options_(std::move(options)),
      run_(options_.loop->WallNow()),
      plots_(std::make_unique<PlotHistory>()),
      timeline_(std::make_unique<Timeline>(options_.node->member_id())),
      tasks_(options_.loop) {
  timeline_->Add(options_.loop->Now(), "started", options_.node->member_id(),
                 kVersion);
  tasks_.Post([this] { Tick(); });
}

Recorder::~Recorder() = default;

std::vector<rpc::peer::PeerStats> Recorder::PeerStats() const {
  if (options_.peers == nullptr) return {};
  return options_.peers();
}

void Recorder::Tick() {
  ObserveCluster();
  const Time now = options_.loop->Now();
  // The first point comes after one tick, so that there is something to see.
  if (ticks_ == 0 || ticks_ % kTicksPerPoint == 1) {
    plots_->Add(ReadPlotted(now, options_.node, calls_, PeerStats()));
  }
  ++ticks_;
  options_.node->callers()->Tick();
  tasks_.After(kTick, [this] { Tick(); });
}

void Recorder::ObserveCluster() {
  const node::ReplicatorStatus raft = options_.node->replication();
  ClusterState state = {.term = raft.term,
                        .leader = raft.leader,
                        .membership = options_.node->membership(),
                        .alarms = options_.node->alarms()};
  for (const rpc::peer::PeerStats& peer : PeerStats()) {
    if (peer.active) state.connected.insert(peer.member);
  }
  timeline_->Observe(std::move(state), options_.loop->Now());
  if (options_.rejoin != nullptr) ObserveRejoin();
}

// Like /metrics, this omits the steps' details, which name files.
void Recorder::ObserveRejoin() {
  for (const auto& event : options_.rejoin->Events()) {
    if (event.wall_time <= last_step_.wall_time) continue;
    if (std::exchange(last_step_, event).step == event.step) continue;
    const Duration age(options_.loop->WallNow() - event.wall_time);
    timeline_->Add(
        options_.loop->Now() - age, "step", options_.node->member_id(),
        std::string(node::rejoin::kStepNames[static_cast<size_t>(event.step)]));
  }
}

void Recorder::Describe(Report report, uint64_t from,
                        const rpc::HttpReply& reply) {
  const bool posted = tasks_.Post([this, report, from, reply] {
    switch (report) {
      case Report::kStatus:
        return DescribeStatus(reply);
      case Report::kPlots: {
        Json plots = plots_->Describe(from, options_.loop->Now());
        plots["run"] = std::to_string(run_);
        return reply(JsonAnswer(plots));
      }
      case Report::kTimeline:
        ObserveCluster();
        return reply(JsonAnswer(timeline_->Describe(options_.loop->Now())));
      case Report::kClients:
        return reply(DescribeClients());
    }
  });
  if (!posted) reply(rpc::TextError(503, "the member is stopping"));
}

// A member whose node's loop hangs does not respond, and so is not healthy.
void Recorder::DescribeStatus(const rpc::HttpReply& reply) {
  ObserveCluster();
  node::Node* const node = options_.node;
  const engine::Store& store = *node->store();
  const node::NodeStats stats = node->stats();
  Json status = {
      {"strata", kVersion},
      {"git_sha", SourceCommit()},
      {"version", node->level().ServerVersion()},
      {"run", std::to_string(run_)},
      {"events", timeline_->count()},
      {"revision", store.revision().value()},
      {"compacted", store.compact_revision().value()},
      {"keys", stats.store.keys},
      {"in_use", store.Sizes().in_use_bytes},
      {"saved", store.Sizes().saved_bytes},
      {"quota_used", node::QuotaRoom::Used(store)},
      {"quota", stats.quota_bytes},
      {"watchers", node->watch_hub()->counters().watcher_total},
      {"disk_full", node::IsLocalDiskFull(node->CheckDiskSpace())},
      {"damaged", store.scrub_stats().faults > 0 || !node->CheckDamage().ok()},
      {"installing", stats.installing},
      {"rejoining",
       options_.rejoin != nullptr && options_.rejoin->rejoining()}};
  if (options_.archive != nullptr) {
    status["archive"] =
        DescribeArchive(options_.archive(), options_.loop->WallNow());
  }
  if (options_.steps != nullptr) {
    for (const LongStep::Report& step : options_.steps->Running()) {
      status["steps"].push_back(Json{
          {"text", step.Text()}, {"done", step.done}, {"total", step.total}});
    }
  }
  node->DescribeFollowers(
      [node, reply, status = std::move(status)](
          const std::vector<node::FollowerState>& followers) mutable {
        // Read together with the followers' indexes, so that the differences
        // hold.
        const node::ReplicatorStatus raft = node->replication();
        status["leader"] = IdText(raft.leader);
        status["term"] = raft.term.value();
        status["last"] = raft.last_index.value();
        status["committed"] = raft.committed.value();
        status["applied"] = node->store()->applied().value();
        Json& match = status["match"] = Json::object();
        for (const node::FollowerState& follower : followers) {
          match[IdText(follower.id)] = follower.match.value();
        }
        reply(JsonAnswer(status));
      });
}

rpc::HttpResponse Recorder::DescribeClients() const {
  Json callers = Json::array();
  for (const auto& usage : options_.node->callers()->Usage(kMaxClients)) {
    callers.push_back(DescribeCaller(usage));
  }
  return JsonAnswer({{"callers", std::move(callers)}});
}

}  // namespace strata::console
