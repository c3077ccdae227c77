#include "server/standby_service.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <string_view>
#include <utility>

#include "base/format.h"
#include "base/text.h"
#include "node/limits/load/budget.h"
#include "rpc/monitor/metric_families.h"
#include "server/status_errors.h"

namespace strata::server {
namespace {

std::string LagText(const StandbyService& standby) {
  const std::optional<Duration> lag = standby.Lag();
  if (!lag.has_value()) return "lag unknown";
  return Format(
      "lag {}",
      DurationText(std::chrono::round<std::chrono::milliseconds>(*lag)));
}

std::string StatusLine(const StandbyService& standby) {
  const Status error = standby.source->progress().error;
  const bool away = error.code() == Code::kUnavailable;
  return Format("read-only standby: {}{}{}", LagText(standby),
                away ? "; cannot reach its archive" : "",
                error.ok() ? "" : "; " + ToUtf8(error.message()));
}

}  // namespace

void StandbyService::Configure(node::NodeOptions* node,
                               node::NodeDeps* world) const {
  if (!active()) return;
  node->data_dir = node_dir;
  node->wal_dir.clear();
  // The primary enforces its quota, and its alarms arrive as entries.
  node->quota_backend_bytes = -1;
  // The primary's settings apply: see node::ReadApplicable.
  node->min_lease_ttl_seconds = 0;
  node->persist_lease_checkpoints = true;
  world->source = source;
  world->log = reader;
}

void StandbyService::Extend(node::Node* node,
                            std::vector<rpc::UnaryMethod>* methods) const {
  if (promote == nullptr) return;
  if (active()) AddStatusError([this] { return StatusLine(*this); }, methods);
  const auto call = [this, node](const node::Credentials& credentials,
                                 std::string_view bytes,
                                 google::protobuf::Arena*, rpc::Reply reply) {
    Status allowed = node->auth()->CheckRoot(credentials);
    if (!allowed.ok()) return reply(std::move(allowed));
    auto request = node::PromoteRequest::Decode(bytes);
    if (!request.ok()) return reply(request.status());
    request->abandoned = [budget = credentials.budget] {
      return budget != nullptr && budget->cancelled();
    };
    promote(*request, std::move(reply));
  };
  methods->push_back({.path = node::kPromoteMethod, .call = call});
}

// Under constant load no read may come back empty. The time of the last entry
// then bounds the lag, though by the primary's clock.
std::optional<Duration> StandbyService::Lag() const {
  const node::StandbyProgress progress = source->progress();
  std::optional<Duration> lag;
  if (progress.caught_up.has_value()) lag = reader->Now() - *progress.caught_up;
  if (progress.entry_wall_nanos == 0) return lag;
  const Duration age(reader->WallNow() - progress.entry_wall_nanos);
  return std::clamp(age, Duration::zero(), lag.value_or(Duration::max()));
}

// An outage of the archive is tolerated until the lag is too large.
Status StandbyService::CheckReady() const {
  const Status error = source->progress().error;
  const bool stuck = !error.ok() && error.code() != Code::kUnavailable;
  const std::optional<Duration> lag = Lag();
  if (!stuck && lag.has_value() && *lag <= options.max_lag) return Status::Ok();
  return UnavailableError(Format("{}, --standby-max-lag {}{}", LagText(*this),
                                 DurationText(options.max_lag),
                                 error.ok() ? "" : "; " + error.message()));
}

std::function<Status()> StandbyService::StandbyCheck() const {
  if (!active()) return nullptr;
  return [this] { return CheckReady(); };
}

std::string StandbyService::MetricsText() const {
  using Seconds = std::chrono::duration<double>;
  const node::StandbyProgress progress =
      active() ? source->progress() : node::StandbyProgress();
  const std::optional<Duration> lag =
      active() ? Lag() : std::optional(Duration::zero());
  rpc::Families out;
  out.Gauge("strata_standby_active",
            "Whether this member is a standby that has not been promoted.",
            active());
  out.Gauge("strata_standby_failing",
            "Whether the standby's latest attempt to read the archive failed.",
            !progress.error.ok());
  out.Gauge("strata_standby_lag_seconds",
            "Time since the standby last had all archived changes; +Inf until "
            "it has read the archive.",
            lag.has_value() ? Seconds(*lag).count()
                            : std::numeric_limits<double>::infinity());
  out.Gauge("strata_standby_last_entry_timestamp_seconds",
            "When the primary applied the last entry that the standby has "
            "applied since its start; 0 if there is none.",
            Seconds(Duration(progress.entry_wall_nanos)).count());
  out.Counter("strata_standby_bases_installed_total",
              "Number of times that the standby skipped ahead to a later base.",
              progress.databases_installed);
  return out.Text();
}

}  // namespace strata::server
