#include "server/log_opener.h"

#include <chrono>
#include <cstdint>
#include <future>
#include <utility>

#include "base/format.h"
#include "node/common/log_services.h"
#include "node/directory/data_dir.h"
#include "rpc/monitor/metric_families.h"
#include "server/client_ports.h"
#include "server/first_data.h"
#include "strata/replication.h"

namespace strata::server {
namespace {

constexpr Duration kOpenPoll = std::chrono::milliseconds(10);
constexpr Duration kOpenRetry = std::chrono::seconds(1);
// Clients wait this long in the listeners' backlog for a start to finish.
constexpr Duration kSilentStart = std::chrono::seconds(1);
constexpr Duration kReportInterval = std::chrono::seconds(30);

constexpr char kWaitingMetrics[] =
    "# HELP etcd_server_has_leader 1 if this member has a leader, otherwise "
    "0.\n# TYPE etcd_server_has_leader gauge\netcd_server_has_leader 0\n";

bool IsWorthWaitingFor(const Status& failure) {
  return failure.code() == Code::kUnavailable ||
         failure.code() == Code::kUnauthenticated;
}

Status ExplainClusterDirectory(const Status& failure) {
  if (failure.reason() != Reason::kClusterDirectory) return failure;
  return failure.WithMessage(
      "the data directory belongs to a cluster of several members, so it may "
      "lack their latest writes, and cannot seed the replication log. Save a "
      "snapshot of the cluster, restore it with `stratautl snapshot restore`, "
      "and start with that directory");
}

// A database that was recreated empty would look like a store whose keys were
// all deleted.
Status CheckStoreIsNotLost(const ServerOptions& options,
                           const node::NodeOptions& node,
                           const node::NodeDeps& world) {
  if (options.archive.url.empty() ||
      options.archive_bootstrap == ArchiveBootstrap::kIgnore ||
      world.env->Exists(node::DataPaths(node).database)) {
    return Status::Ok();
  }
  ASSIGN_OR_RETURN(uint64_t last, world.replication->LastIndex());
  if (last > 0) return Status::Ok();
  ASSIGN_OR_RETURN(const auto first,
                   FirstData::New(options, node, world.logger));
  Status checked = first->Prepare([](Duration) { return false; });
  if (checked.code() != Code::kAlreadyExists) return checked;
  // Another instance may have just begun both the log and the archive.
  ASSIGN_OR_RETURN(last, world.replication->LastIndex());
  if (last > 0) return Status::Ok();
  return checked.WithMessage(Format(
      "refusing to begin an empty store: the replication log is empty, but the "
      "archive {} has data. Restore it with `stratautl archive restore` and "
      "`stratautl replication import` (docs/migrate.md). To start without that "
      "data, use another archive, or set --archive-bootstrap=ignore",
      options.archive.url));
}

}  // namespace

LogOpener::Opened LogOpener::Open(node::NodeOptions node,
                                  const node::NodeDeps& world,
                                  rpc::Listeners* listeners) {
  node.announce = true;
  thread_ = NewThreadedLoop("open");
  listeners_ = listeners;
  began_ = thread_->Now();
  Opened opened = OpenOnce(node, world);
  while (IsWorthWaitingFor(opened.status())) {
    Report(opened.status());
    const Status paused = Pause(kOpenRetry);
    opened = paused.ok() ? OpenOnce(node, world) : Opened(paused);
  }
  thread_.reset();
  const bool served = ports_.has_value();
  ports_.reset();
  if (!opened.ok()) return ExplainClusterDirectory(opened.status());
  if (!served) return opened;
  auto bound = ClientPorts::Listen(*options_, hooks_->logger);
  if (!bound.ok()) {
    (*opened)->Stop().IgnoreError();
    return bound.status();
  }
  *listeners = *std::move(bound);
  return opened;
}

// A failed open may have stopped its plug-in, so each gets a new one.
LogOpener::Opened LogOpener::OpenOnce(const node::NodeOptions& node,
                                      node::NodeDeps world) {
  plugin_ = options_->replication();
  world.replication = plugin_.get();
  const auto promise = std::make_shared<std::promise<Opened>>();
  std::future<Opened> result = promise->get_future();
  thread_->Post([this, &node, &world, promise, again = !failure().ok()] {
    promise->set_value(Attempt(node, world, again));
  });
  while (result.wait_for(kOpenPoll) != std::future_status::ready) {
    if (thread_->Now() - kSilentStart >= responded_.load()) {
      const MutexLock lock(&mutex_);
      failure_ = Status::Ok();
    }
    Status paused = Pause(Duration::zero());
    if (paused.ok()) continue;
    plugin_->Stop();
    const Opened opened = result.get();
    if (opened.ok()) (*opened)->Stop().IgnoreError();
    return paused;
  }
  responded_ = Time::max();
  return result.get();
}

LogOpener::Opened LogOpener::Attempt(const node::NodeOptions& node,
                                     const node::NodeDeps& world, bool again) {
  // Not the first time, because a directory with a copy opens without the log.
  if (again) {
    RETURN_IF_ERROR(world.replication->LastIndex().status());
    responded_ = thread_->Now();
  }
  RETURN_IF_ERROR(CheckStoreIsNotLost(*options_, node, world));
  return node::Node::Open(node, world);
}

Status LogOpener::Pause(Duration duration) {
  if (thread_->Now() + duration >= began_ + kSilentStart) {
    RETURN_IF_ERROR(ServeWaitingPorts());
  }
  if (!hooks_->pause(duration)) return Status::Ok();
  return Status(Code::kCanceled,
                "stopped while waiting for the replication log");
}

Status LogOpener::ServeWaitingPorts() {
  const auto grpc = failure().ok() ? WaitingPorts::Grpc::kNoConnection
                                   : WaitingPorts::Grpc::kUnavailable;
  if (std::exchange(grpc_, grpc) == grpc && ports_) return Status::Ok();
  *listeners_ = rpc::Listeners();
  ports_.emplace(
      options_,
      [this] {
        const Status why = failure();
        return Format("waiting for the replication log{}",
                      why.ok() ? "" : ": " + why.message());
      },
      [] { return kWaitingMetrics; });
  return ports_->Listen(AllClientUrls(*options_), grpc, tls_, hooks_->logger);
}

std::string LogOpener::MetricsText(const LogOpener* opener) {
  const auto* const services = dynamic_cast<const node::LogServices*>(
      opener == nullptr ? nullptr : opener->plugin_.get());
  const auto usage =
      services == nullptr ? node::LogServices::Usage() : services->usage();
  rpc::Families out;
  out.Gauge("strata_replication_log_bytes",
            "Size of the log's table in PostgreSQL, with its dead rows.",
            usage.log_bytes);
  out.Gauge(
      "strata_replication_snapshot_age_seconds",
      "Age of the snapshot in PostgreSQL, or of the log if there is none.",
      usage.snapshot_age / std::chrono::seconds(1));
  out.Gauge("strata_replication_snapshot_bytes",
            "Size of the snapshots' tables in PostgreSQL.",
            usage.snapshot_bytes);
  out.Counter("strata_replication_snapshot_failures_total",
              "Number of times that this instance could not store a snapshot "
              "or trim the log.",
              usage.snapshot_failures);
  return out.Text();
}

Status LogOpener::failure() const {
  const MutexLock lock(&mutex_);
  return failure_;
}

void LogOpener::Report(const Status& failure) {
  {
    const MutexLock lock(&mutex_);
    failure_ = failure;
  }
  const bool same = std::exchange(reported_, failure.code()) == failure.code();
  if (same && thread_->Now() < next_report_) return;
  next_report_ = thread_->Now() + kReportInterval;
  hooks_->logger->Error("cannot open the replication log; retrying",
                        {{"error", failure}});
}

}  // namespace strata::server
