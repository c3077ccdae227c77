#include "server/client_ports.h"

#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include "base/env.h"
#include "base/limits.h"
#include "base/posix/cpu_quota.h"
#include "base/shortage.h"
#include "base/text.h"
#include "base/wire.h"
#include "extras/archive/writer/service.h"
#include "extras/console/console.h"
#include "node/common/errors.h"
#include "rpc/gateway/gateway.h"
#include "rpc/http/access.h"
#include "rpc/monitor/archive_metrics.h"
#include "rpc/monitor/metrics.h"
#include "rpc/monitor/prefix_metrics.h"
#include "rpc/monitor/rejoin_metrics.h"
#include "server/archive_methods.h"
#include "server/erase_method.h"
#include "server/log_opener.h"
#include "server/stuck_calls.h"
#include "server/tenant_methods.h"

namespace strata::server {
namespace {

uint64_t FileLimit() {
  rlimit limit = {};
  getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

// The number of threads for HTTP, and of those for TLS handshakes.
int PoolSize() { return rpc::IoPool::SizeFor(UsableCores()); }

// The plain HTTP routes, plus the gateway and the console if enabled.
std::vector<rpc::HttpRoute> ClientRoutes(
    const ServerOptions& options, const rpc::GatewayOptions& gateway,
    const console::ConsoleOptions& console,
    const std::vector<rpc::UnaryMethod>& methods,
    const std::vector<rpc::StreamMethod>& streams, rpc::PlainHttp* plain) {
  std::vector<rpc::HttpRoute> routes = plain->Routes();
  if (options.http.gateway) {
    std::ranges::move(rpc::GatewayRoutes(gateway, methods, streams),
                      std::back_inserter(routes));
    std::ranges::move(console::ConsoleRoutes(console, routes),
                      std::back_inserter(routes));
    routes.push_back(console::RootRoute());
  }
  return rpc::WithAccess(options.http.access, std::move(routes),
                         console::kConsolePath);
}

void LogUrl(const ListenUrl& url, std::string_view what, Logger* logger) {
  logger->Info(url.tls
                   ? "serving client traffic securely"
                   : "serving client traffic insecurely; it is not encrypted",
               {{"traffic", what}, {"address", url.address}});
}

rpc::ListenOptions ListenOptionsOf(const ServerOptions& options,
                                   Logger* logger) {
  return {
      .env = Env::Posix(), .logger = logger, .reuse_port = options.reuse_port};
}

}  // namespace

ClientPorts::ClientPorts(const ServerOptions& options, const Parts& parts)
    : parts_(parts),
      features_(parts.node->level() >= Level::V3_6()
                    ? options.features
                    : std::vector<rpc::FeatureGate>()),
      handling_times_(options.handling_times),
      http_threads_("http", PoolSize()),
      calls_(options.warning_unary_duration, parts.timer, parts.logger,
             parts.node->level()),
      gate_({.node = parts.node,
             .clock = parts.timer,
             .logger = parts.logger,
             .audit = parts.audit,
             .observer = &calls_,
             .max_memtable_bytes = options.node.max_memtable_bytes}),
      caller_metrics_(parts.node->callers(), parts.audit),
      plain_({.node = parts.node,
              .loop = parts.health_timer,
              .reader = monitor_reader_.get(),
              .logger = parts.logger,
              .metrics = [this] { return MetricsPage(); },
              .command_line = options.command_line,
              .file_descriptor_limit = FileLimit(),
              .progress = [this] { return CheckProgress(); },
              .standby = parts.extension == nullptr
                             ? nullptr
                             : parts.extension->StandbyCheck()}) {}

ClientPorts::~ClientPorts() = default;

StatusOr<rpc::Listeners> ClientPorts::Listen(const ServerOptions& options,
                                             Logger* logger) {
  std::vector<std::string> addresses;
  std::set<std::string> seen;
  for (const auto* urls : {&options.client_urls, &options.client_http_urls,
                           &options.metrics_urls}) {
    for (const ListenUrl& url : *urls) {
      if (seen.insert(url.address).second) addresses.push_back(url.address);
    }
  }
  return rpc::OpenListeners(addresses, ListenOptionsOf(options, logger));
}

StatusOr<std::unique_ptr<ClientPorts>> ClientPorts::Open(
    const ServerOptions& options, const Parts& parts,
    rpc::Listeners listeners) {
  std::unique_ptr<ClientPorts> ports(new ClientPorts(options, parts));
  Status started;
  try {
    started = ports->Start(options, std::move(listeners));
  } catch (const std::system_error& no_thread) {
    started = ExceptionError(no_thread);
  } catch (const std::bad_alloc&) {
    // Threads use the ports and the node, and stopping them takes memory.
    // In a FaultDomain, this stops only the thread.
    CHECK(false) << "out of memory";
  }
  if (!started.ok()) {
    ports->Shutdown(Duration::zero());
    return started;
  }
  return ports;
}

std::vector<rpc::UnaryMethod> ClientPorts::Methods(
    const ServerOptions& options) {
  std::vector<rpc::UnaryMethod> methods = parts_.services->Methods();
  RefuseCallsWhileStuck(parts_.stalls, parts_.node, &methods);
  methods = calls_.Observe(std::move(methods));
  if (parts_.archive != nullptr) {
    AddArchiveMethods(parts_.archive, parts_.node, &methods);
  }
  methods.insert(methods.end(), parts_.more_methods.begin(),
                 parts_.more_methods.end());
  if (parts_.extension != nullptr) {
    parts_.extension->Extend(parts_.node, &methods);
  }
  methods.push_back(
      EraseMethod(parts_.node, parts_.archive, options.archive, options.audit));
  AddTenantMethods(parts_.node, &methods);
  std::vector<rpc::UnaryMethod> own = parts_.services->OwnMethods();
  RefuseCallsWhileStuck(parts_.stalls, parts_.node, &own);
  std::ranges::move(own, std::back_inserter(methods));
  return methods;
}

std::vector<rpc::StreamMethod> ClientPorts::Streams() {
  std::vector<rpc::StreamMethod> streams = parts_.services->Streams();
  EndWatchesWhileStuck(parts_.stalls, parts_.node, parts_.health_timer,
                       &streams);
  return calls_.Observe(std::move(streams));
}

Status ClientPorts::Start(const ServerOptions& options,
                          rpc::Listeners listeners) {
  node::Node* const node = parts_.node;
  const std::vector<rpc::UnaryMethod> methods = gate_.Wrap(Methods(options));
  const std::vector<rpc::StreamMethod> streams = gate_.Wrap(Streams());
  parts_.recorder->SetCalls(&calls_);
  rpc::GrpcServerOptions grpc = options.grpc;
  grpc.budget = std::make_shared<node::Budget>(grpc.memory_bytes);
  // We drop a leader as soon as its port refuses connections. etcd keeps it for
  // up to two election timeouts, so its clients do not notice the election.
  const auto has_leader = [node, peers = parts_.peers,
                           grace = 2 * options.node.election_timeout] {
    if (node->replication().leader != MemberId()) return true;
    return peers != nullptr && std::ranges::any_of(peers(), [&](auto& peer) {
             return peer.gone_for < grace;
           });
  };
  // etcd serves no client until it has found a leader, so a request that
  // requires a leader must not get "no leader" right after we start.
  Loop* const timer = parts_.timer;
  const Time found_until = timer->Now() + rpc::LeaderMonitor::kTimeouts *
                                              options.node.election_timeout;
  const auto found = std::make_shared<std::atomic<bool>>(false);
  const auto finds_leader = [has_leader, timer, found_until, found] {
    const bool has = has_leader();
    if (has) *found = true;
    return has || (!*found && timer->Now() < found_until);
  };
  grpc.admit = [this, finds_leader](const rpc::CallMetadata& call) {
    RETURN_IF_ERROR(client_requests_.Add(call.is_stream, call.client_version));
    return call.asks_for_leader && !finds_leader() ? errors::NoLeader()
                                                   : Status::Ok();
  };
  grpc.refused = std::bind_front(&rpc::CallerGate::Refused, &gate_);
  const rpc::GatewayOptions gateway = {
      .level = node->level(),
      .loop = timer,
      .max_request_bytes = grpc.max_request_bytes,
      .max_concurrent_streams = grpc.max_concurrent_streams,
      .admit = grpc.admit,
      .refused = grpc.refused,
      .leader_streams = &leader_streams_,
      .node_loop = parts_.loops.node,
      .http_threads = &http_threads_};
  ASSIGN_OR_RETURN(
      grpc_, rpc::GrpcServer::Start(grpc, methods, streams, parts_.loops));
  monitor_ = std::make_unique<rpc::LeaderMonitor>(
      parts_.timer, options.node.election_timeout, has_leader, [this] {
        grpc_->FinishStreamsForLeader();
        leader_streams_.Finish(errors::NoLeader());
      });
  http_ = rpc::HttpServer::New(
      http_threads_.threads(),
      ClientRoutes(options, gateway, Console(options), methods, streams,
                   &plain_),
      {.write_buffer_bytes = limits::kStreamQueueBytes, .budget = grpc.budget});
  // Metrics are served on thread_, and not on the HTTP threads, where a
  // client's read may wait for the disk.
  metrics_ = rpc::HttpServer::New(
      &thread_, rpc::WithAccess(options.http.access, plain_.MetricsRoutes()));
  ASSIGN_OR_RETURN(mux_, rpc::PortMux::Start(
                             &thread_,
                             {.listen = ListenOptionsOf(options, parts_.logger),
                              .handshake_threads = PoolSize()},
                             Addresses(options), std::move(listeners)));
  LogServing(options);
  return Status::Ok();
}

void ClientPorts::LogServing(const ServerOptions& options) const {
  const bool split = !options.client_http_urls.empty();
  for (const ListenUrl& url : options.client_urls) {
    LogUrl(url, split ? "grpc" : "grpc+http", parts_.logger);
  }
  for (const ListenUrl& url : options.client_http_urls) {
    LogUrl(url, "http", parts_.logger);
  }
  for (const ListenUrl& url : options.metrics_urls) {
    parts_.logger->Info("serving metrics", {{"address", url.url}});
  }
}

std::vector<rpc::PortMuxAddress> ClientPorts::Addresses(
    const ServerOptions& options) const {
  std::vector<rpc::PortMuxAddress> addresses;
  const auto add = [&](const ListenUrl& url, rpc::GrpcServer* grpc,
                       rpc::HttpServer* http) {
    // As in etcd, http and https URLs with one address share a listener.
    for (rpc::PortMuxAddress& address : addresses) {
      if (address.address != url.address) continue;
      address.plain = address.plain || !url.tls;
      if (url.tls) address.tls = parts_.tls;
      return;
    }
    addresses.push_back({.address = url.address,
                         .grpc = grpc,
                         .http = http,
                         .plain = !url.tls,
                         .tls = url.tls ? parts_.tls : nullptr});
  };
  const bool split = !options.client_http_urls.empty();
  for (const ListenUrl& url : options.client_urls) {
    add(url, grpc_.get(), split ? nullptr : http_.get());
  }
  for (const ListenUrl& url : options.client_http_urls) {
    add(url, nullptr, http_.get());
  }
  for (const ListenUrl& url : options.metrics_urls) {
    add(url, nullptr, metrics_.get());
  }
  return addresses;
}

console::ConsoleOptions ClientPorts::Console(const ServerOptions& options) {
  return {.node = parts_.node,
          .worker = parts_.worker,
          .recorder = parts_.recorder,
          .peer_client = parts_.peer_client,
          .peers = parts_.peers,
          .writes = options.http.console_writes,
          .meter = [this](rpc::HttpRoute route) {
            return gate_.Wrap(std::move(route));
          }};
}

std::string ClientPorts::MetricsPage() {
  return rpc::MetricsText({.node = parts_.node,
                           .calls = &calls_,
                           .client_requests = &client_requests_,
                           .health = [this] { return plain_.counts(); },
                           .peers = parts_.peers,
                           .certificates = parts_.certificates,
                           .features = features_,
                           .handling_times = handling_times_}) +
         caller_metrics_.Text() + rpc::RejoinMetricsText(parts_.rejoin) +
         rpc::PrefixMetricsText(parts_.node) +
         LogOpener::MetricsText(parts_.log_opener) +
         (parts_.extension == nullptr ? "" : parts_.extension->MetricsText()) +
         rpc::ArchiveMetricsText(parts_.archive != nullptr
                                     ? parts_.archive->Stats()
                                     : node::ArchiveStats());
}

// This may still be called after Shutdown, because the checks of a health probe
// can continue until the timers have stopped.
Status ClientPorts::CheckProgress() const {
  RETURN_IF_ERROR(parts_.stalls->Check());
  if (parts_.tls != nullptr) RETURN_IF_ERROR(parts_.tls->CheckNotStalled());
  return parts_.peer_tls == nullptr ? Status::Ok()
                                    : parts_.peer_tls->CheckNotStalled();
}

void ClientPorts::Shutdown(Duration grace) {
  // The servers stop one after another, and share most of the grace period.
  const auto left = [&, end = thread_.Now() + grace] {
    return std::max<Duration>(end - thread_.Now(), grace / 10);
  };
  monitor_.reset();
  gate_.StopDelaying();
  if (mux_ != nullptr) mux_->Shutdown();
  if (grpc_ != nullptr) grpc_->Shutdown(grace);
  if (http_ != nullptr) http_->Shutdown(left());
  if (metrics_ != nullptr) metrics_->Shutdown(left());
  plain_.StopReading();
  monitor_reader_.reset();
  parts_.recorder->Stop();  // it reads calls_
  // The routes hold scans of the store, which must end before the node stops.
  mux_.reset();
  metrics_.reset();
  http_.reset();
  grpc_.reset();
}

}  // namespace strata::server
