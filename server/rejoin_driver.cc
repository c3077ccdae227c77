#include "server/rejoin_driver.h"

#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "base/loop/run_and_wait.h"
#include "base/random.h"
#include "node/directory/data_dir.h"
#include "rpc/members/rejoin_routes.h"
#include "rpc/monitor/rejoin_metrics.h"
#include "server/first_data.h"
#include "server/waiting_ports.h"

namespace strata::server {
namespace {

constexpr Duration kPreparePoll = std::chrono::milliseconds(20);

node::rejoin::Restore RestoreOf(const ServerOptions& options) {
  using node::rejoin::Restore;
  if (options.restore.any()) return Restore::kNamedBackup;
  return options.archive_bootstrap == ArchiveBootstrap::kRestore &&
                 !options.archive.url.empty()
             ? Restore::kOwnArchive
             : Restore::kNothing;
}

}  // namespace

RejoinDriver::~RejoinDriver() {
  RunAndWait(loop_.get(), [this] { rejoin_ = nullptr; });
}

Status RejoinDriver::Prepare(PeerPort* port, rpc::TlsContext* client_tls,
                             node::NodeOptions* node) {
  network_ = rpc::peer::NewRejoinNetwork(port->transport()->client());
  node::rejoin::Start start = link_->start;
  start.restore = RestoreOf(*options_);
  std::unique_ptr<FirstData> first_data;
  if (!Wal::Exists(options_->env, node::DataPaths(*node).wal)) {
    ASSIGN_OR_RETURN(first_data,
                     FirstData::New(*options_, *node, hooks_->logger));
  }
  if (first_data != nullptr) {
    start.check_founding = std::bind_front(&FirstData::Check, first_data.get());
  }
  using Result = StatusOr<node::NodeOptions>;
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> result = promise->get_future();
  const auto is_done = [&] {
    return result.wait_for(Duration::zero()) == std::future_status::ready;
  };
  RunAndWait(loop_.get(), [&] {
    rejoin_ = std::make_unique<node::rejoin::Rejoin>(
        *node, node::rejoin::Deps{.env = options_->env,
                                  .loop = loop_.get(),
                                  .network = network_.get(),
                                  .logger = hooks_->logger,
                                  .progress = link_->progress,
                                  .random_seed = Random::SeedFromSystem()});
    rejoin_->Prepare(start, [promise](Result prepared) {
      promise->set_value(std::move(prepared));
    });
  });
  if (!is_done()) {
    WaitingPorts metrics(
        options_, [] { return "waiting for the cluster"; },
        [this] { return rpc::RejoinMetricsText(link_->progress); });
    Status waited = metrics.Listen(options_->metrics_urls,
                                   WaitingPorts::Grpc::kNoConnection,
                                   client_tls, hooks_->logger);
    if (waited.ok()) {
      waited = port->Listen(options_->peer_urls,
                            rpc::peer::WaitingRoutes(rejoin_.get()));
    }
    while (waited.ok() && !is_done()) {
      if (hooks_->pause(kPreparePoll)) {
        waited = Status(Code::kCanceled, "stopped while waiting for peers");
      }
    }
    port->Shutdown();
    if (!waited.ok()) {
      RunAndWait(loop_.get(), [this] { rejoin_ = nullptr; });
      return waited;
    }
  }
  ASSIGN_OR_RETURN(*node, result.get());
  // No other member can heal the one that the cluster is recovered from.
  link_->prepared = !node->recovering;
  return Status::Ok();
}

rpc::HttpRoute RejoinDriver::Attach(PeerPort* port, node::Node* node,
                                    Loop* hasher) {
  RunAndWait(loop_.get(), [&] {
    rejoin_->Attach({.node = node,
                     .transport = port->transport(),
                     .client = port->leader_client(),
                     .worker = hasher},
                    hooks_->on_fatal);
  });
  const rpc::TlsOptions& tls = options_->peer_tls.options;
  return rpc::peer::RejoinRoute(
      rejoin_.get(), tls.client_cert_auth || !tls.trusted_ca_file.empty());
}

void RejoinDriver::Detach() {
  RunAndWait(loop_.get(), [this] { rejoin_->Detach(); });
}

}  // namespace strata::server
