#include "cmd/daemon/serve.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/env.h"
#include "base/loop.h"
#include "base/loop/combining_loop.h"
#include "base/posix/cpu_quota.h"
#include "base/strings.h"
#include "cmd/daemon/client_ports.h"
#include "cmd/daemon/peer_port.h"
#include "cmd/daemon/readiness.h"
#include "rpc/monitor/certificate_monitor.h"
#include "rpc/net/tls.h"
#include "rpc/services.h"
#include "server/node/node.h"
#include "strata/version.h"

namespace strata::daemon {
namespace {

// Calls that have not ended this long after the signal are cut off.
constexpr Duration kGrace = std::chrono::seconds(10);

void LogStart(const StratadOptions& options, Logger* logger) {
  for (const std::string& warning : options.warnings) logger->Warn(warning);
  logger->Info("starting strata",
               {{"version", kVersion},
                {"name", options.node.name},
                {"data-dir", options.node.data_dir},
                {"listen-client-urls", JoinCommas(options.listen_client_urls)},
                {"advertise-client-urls",
                 JoinCommas(options.node.advertise_client_urls)}});
  if (!options.node.fsync) {
    logger->Warn("--unsafe-no-fsync: a power loss will lose data");
  }
}

// Runs before the data directory is opened, so a bad TLS file changes nothing.
StatusOr<std::unique_ptr<rpc::TlsContext>> OpenClientTls(
    const StratadOptions& options, int64_t wall_now, Logger* logger) {
  std::vector<ListenUrl> urls = options.client_urls;
  urls.insert(urls.end(), options.client_http_urls.begin(),
              options.client_http_urls.end());
  urls.insert(urls.end(), options.metrics_urls.begin(),
              options.metrics_urls.end());
  return OpenTls(options.client_tls, options.tls, urls,
                 JoinPath(options.node.data_dir, "fixtures/client"),
                 Env::Posix(), wall_now, logger);
}

// Starts serving the other members, if there are any.
Status ServePeers(const StratadOptions& options, PeerPort* peers,
                  server::Node* node, Loop* hasher) {
  if (peers == nullptr) return Status::Ok();
  if (options.initial_corrupt_check) {
    RETURN_IF_ERROR(peers->CheckHashes(node));
  }
  return peers->Serve(options.peer_urls, node, hasher);
}

// Implements --bootstrap-defrag-threshold-megabytes, in the background.
void ShrinkAtStart(const StratadOptions& options, server::Node* node,
                   Logger* logger) {
  const engine::BackendSizes sizes = node->store()->Sizes();
  const uint64_t least = options.defrag_at_start_megabytes << 20;
  if (least == 0) return;
  const bool skip = sizes.file_bytes < sizes.in_use_bytes + least;
  logger->Info(skip ? "Skipping defragmentation" : "defragmenting",
               {{"current-db-size-bytes", sizes.file_bytes},
                {"current-db-size-in-use-bytes", sizes.in_use_bytes}});
  if (skip) return;
  node->store()->Shrink(nullptr, [logger](const auto& progress) {
    if (progress.ok()) return;
    logger->Warn("failed to defragment", {{"error", progress.status()}});
  });
}

void TellReady(const std::string& notify_socket, const server::Node& node,
               Logger* logger) {
  logger->Info("published local member to cluster through raft",
               {{"local-member-id", HexId(node.member_id().value())},
                {"cluster-id", HexId(node.cluster_id().value())}});
  logger->Info("ready to serve client requests");
  if (const Status told = NotifyReady(notify_socket); !told.ok()) {
    logger->Warn("failed to notify systemd", {{"error", told}});
  }
}

std::unique_ptr<Loop> NewCompactor(BackendKind backend) {
  return backend == BackendKind::kLevelDb ? NewThreadedLoop("compactor")
                                          : nullptr;
}

// Password hashing is slow by design, so it may use every idle core.
std::vector<std::unique_ptr<Loop>> AddLoginThreads(server::NodeWorld* world) {
  std::vector<std::unique_ptr<Loop>> threads(
      static_cast<size_t>(UsableCores()));
  for (std::unique_ptr<Loop>& thread : threads) {
    thread = NewThreadedLoop("login", ThreadPriority::kLow);
    world->logins.push_back(thread.get());
  }
  return threads;
}

// Long reads get half of the cores that the process may use, so that they
// cannot exhaust its CPU quota. `loops` has one worker already.
std::vector<std::unique_ptr<Loop>> AddWorkerThreads(rpc::ServiceLoops* loops) {
  std::vector<std::unique_ptr<Loop>> threads;
  for (int more = UsableCores() / 2 - 1; more > 0; --more) {
    threads.push_back(NewThreadedLoop("worker", ThreadPriority::kLow));
    loops->more_workers.push_back(threads.back().get());
  }
  return threads;
}

// Serves an open node.
Status ServeNode(const StratadOptions& options, rpc::ServiceLoops loops,
                 PeerPort* peers, ClientPorts::Parts parts,
                 rpc::Listeners listeners, const std::function<void()>& wait) {
  const auto workers = AddWorkerThreads(&loops);
  rpc::Services services(parts.node, loops, options.kv,
                         {.max_request_bytes = options.grpc.max_request_bytes},
                         parts.logger);
  parts.services = &services;
  if (peers != nullptr) parts.peers = [peers] { return peers->Stats(); };
  const rpc::CertificateMonitor certificates(
      parts.worker, {parts.tls, peers == nullptr ? nullptr : peers->tls()},
      parts.logger);
  parts.certificates = &certificates;
  ASSIGN_OR_RETURN(const std::unique_ptr<ClientPorts> ports,
                   ClientPorts::Open(options, parts, std::move(listeners)));
  {
    const Readiness readiness(
        parts.node, options.node.advertise_client_urls, parts.timer,
        [&] { TellReady(options.notify_socket, *parts.node, parts.logger); });
    wait();
  }
  parts.logger->Info("stopping; waiting for requests in flight");
  ports->Shutdown(kGrace);
  return Status::Ok();
}

}  // namespace

Status Serve(const StratadOptions& options, Logger* logger,
             const std::function<bool(Duration)>& pause,
             const std::function<void()>& wait,
             const std::function<void(const Status&)>& on_fatal) {
  LogStart(options, logger);
  // Bind the ports first, so that a failure here leaves nothing behind.
  ASSIGN_OR_RETURN(rpc::Listeners listeners,
                   ClientPorts::Listen(options, logger));
  if (options.serve_peers) RETURN_IF_ERROR(PeerPort::CheckFree(options));
  CombiningLoop loop("node"), watch_feeder("watch-feeder");
  ASSIGN_OR_RETURN(const std::unique_ptr<rpc::TlsContext> tls,
                   OpenClientTls(options, loop.WallNow(), logger));
  server::NodeOptions node_options = options.node;
  std::unique_ptr<PeerPort> peers;
  if (options.serve_peers) {
    ASSIGN_OR_RETURN(
        peers, PeerPort::Prepare(options, pause, &loop, &node_options, logger));
  }
  const auto flusher = NewThreadedLoop("flusher");
  const auto background = NewThreadedLoop("background");
  // Long reads and hashes delay neither each other nor short calls.
  auto worker = NewThreadedLoop("worker", ThreadPriority::kLow);
  auto hasher = NewThreadedLoop("hasher", ThreadPriority::kLow);
  const auto compactor = NewCompactor(options.node.backend);
  server::NodeWorld world = {.env = Env::Posix(),
                             .loop = &loop,
                             .flusher = flusher.get(),
                             .background = background.get(),
                             .compactor = compactor.get(),
                             .helper = hasher.get(),
                             .watch_feeder = &watch_feeder,
                             .logger = logger,
                             .on_fatal = on_fatal};
  std::vector<std::unique_ptr<Loop>> logins = AddLoginThreads(&world);
  if (peers != nullptr) peers->AddTo(&world);
  ASSIGN_OR_RETURN(const std::unique_ptr<server::Node> node,
                   server::Node::Open(node_options, world));
  ShrinkAtStart(options, node.get(), logger);
  auto copier = NewThreadedLoop("copier", ThreadPriority::kLow);
  auto claims = NewThreadedLoop("claims");
  Status served = ServePeers(options, peers.get(), node.get(), hasher.get());
  if (served.ok()) {
    served =
        ServeNode(options,
                  {.worker = worker.get(),
                   .hasher = hasher.get(),
                   .copier = copier.get(),
                   .claims = claims.get()},
                  peers.get(),
                  {.node = node.get(),
                   .loops = {.node = &loop,
                             .log = peers == nullptr ? nullptr : peers->log(),
                             .feeder = &watch_feeder},
                   .timer = claims.get(),
                   .worker = worker.get(),
                   .tls = tls.get(),
                   .logger = logger},
                  std::move(listeners), wait);
  }
  const Status stopped = node->Stop();
  if (peers != nullptr) peers->Shutdown();
  // Tasks left on these loops call the stopped node, which rejects them.
  logins.clear();
  claims.reset();
  copier.reset();
  worker.reset();
  hasher.reset();
  logger->Info("stopped", {{"data-dir", options.node.data_dir}});
  return served.ok() ? stopped : served;
}

}  // namespace strata::daemon
